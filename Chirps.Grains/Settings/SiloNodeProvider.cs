using Microsoft.Extensions.Configuration;
using Orleans.Providers;

namespace Chirps.Grains.Settings;

/// <summary>Adds the node that the providers in Orleans' settings share. <c>Chirps.Clustering</c> finds this class by its name.</summary>
internal sealed class SiloNodeProvider : IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        NodeRegistration.Of(builder.Services).DefaultTo(builder.Configuration);
        builder.HostNode();
    }
}
