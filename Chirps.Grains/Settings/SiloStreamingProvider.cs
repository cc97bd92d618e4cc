using Chirps.Grains.Settings;
using Chirps.Node;
using Microsoft.Extensions.Configuration;
using Orleans.Providers;

[assembly: RegisterProvider(ProviderSettings.Type, "Streaming", "Silo", typeof(SiloStreamingProvider))]

namespace Chirps.Grains.Settings;

/// <summary>Applies <c>Orleans:Streaming:NAME</c> to a silo.</summary>
internal sealed class SiloStreamingProvider : IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        ArgumentNullException.ThrowIfNull(name);
        new SiloNodeProvider().Configure(builder, name, configurationSection);
        builder.AddChirpsStreams(name, options => Read(configurationSection, options));
        ProviderSettings.MarkStreams(builder.Services, name);
    }

    private static void Read(IConfigurationSection section, ChirpsStreamProviderOptions options)
    {
        if (section.GetChildren().Any(static child => child.Key.Equals(nameof(options.Retry), StringComparison.OrdinalIgnoreCase)))
        {
            options.Retry = new RetryOptions();
        }

        // Aspire gives every provider a ServiceKey.
        OptionsReader.Read(section, options, static _ => [], "ProviderType", "ServiceKey");
    }
}
