using Orleans.Metadata;

namespace Chirps.Tests.Cluster;

/// <summary>An implicit subscription, in place of the attribute, which would apply to the silos of all tests.</summary>
internal sealed class ImplicitBinding<TGrain>(IServiceProvider services, string streamNamespace = ChirpsStreams.DurableNamespace) : IGrainPropertiesProvider
{
    public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        var binding = new ImplicitStreamSubscriptionAttribute(streamNamespace).GetBindings(services, grainClass, grainType).Single();
        foreach (var (key, value) in grainClass == typeof(TGrain) ? binding : [])
        {
            properties[$"{WellKnownGrainTypeProperties.BindingPrefix}.test.{key}"] = value!;
        }
    }
}
