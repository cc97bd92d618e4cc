using System.Net;
using Chirps.Clustering;
using Chirps.Grains.Settings;
using Microsoft.Extensions.Configuration;
using Orleans.Providers;

[assembly: RegisterProvider(ProviderSettings.Type, "Clustering", "Client", typeof(ClientClusteringProvider))]

namespace Chirps.Clustering;

/// <summary>Applies <c>Orleans:Clustering</c> to a client.</summary>
internal sealed class ClientClusteringProvider : IProviderBuilder<IClientBuilder>
{
    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection) => builder.UseGateways(() => Read(configurationSection.GetSection("Gateways")));

    /// <summary>Reads a list, or a text with commas.</summary>
    private static DnsEndPoint[] Read(IConfigurationSection gateways)
    {
        var values = gateways.GetChildren().Append(gateways).Select(static entry => entry.Value ?? "");
        try
        {
            return NamedGateways.Parse([.. values.SelectMany(static value => value.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))]);
        }
        catch (ArgumentException exception)
        {
            throw new OrleansConfigurationException($"{gateways.Path}: {exception.Message}", exception);
        }
    }
}
