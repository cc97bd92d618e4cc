using Chirps.Grains.Settings;
using Microsoft.Extensions.Configuration;
using Orleans.Providers;

[assembly: RegisterProvider(ProviderSettings.Type, "Streaming", "Client", typeof(ClientStreamingProvider))]

namespace Chirps.Grains.Settings;

/// <summary>Applies <c>Orleans:Streaming:NAME</c> to a client. The options in that section concern only silos.</summary>
internal sealed class ClientStreamingProvider : IProviderBuilder<IClientBuilder>
{
    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        ArgumentNullException.ThrowIfNull(name);
        builder.AddChirpsStreams(name);
        ProviderSettings.MarkStreams(builder.Services, name);
    }
}
