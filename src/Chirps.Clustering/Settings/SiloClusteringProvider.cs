using Chirps.Clustering;
using Chirps.Grains.Settings;
using Microsoft.Extensions.Configuration;
using Orleans.Providers;

[assembly: RegisterProvider(ProviderSettings.Type, "Clustering", "Silo", typeof(SiloClusteringProvider))]

namespace Chirps.Clustering;

/// <summary>Applies <c>Orleans:Clustering</c> to a silo.</summary>
internal sealed class SiloClusteringProvider : IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        // By name, because a reference to Chirps.Grains would add its grain classes to silos that only use the membership table.
        var node = Type.GetType("Chirps.Grains.Settings.SiloNodeProvider, Chirps.Grains")
            ?? throw new OrleansConfigurationException($"{configurationSection.Path}:ProviderType is Chirps, so this silo also needs the package Chirps.Grains.");
        ((IProviderBuilder<ISiloBuilder>)Activator.CreateInstance(node)!).Configure(builder, name, configurationSection);
        builder.UseChirpsClustering();
    }
}
