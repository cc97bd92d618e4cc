using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Orleans.GrainReferences;
using Orleans.Metadata;

namespace Chirps.Grains.Nodes;

/// <summary>
/// Creates the references with a key of <see cref="IMeshGrain.KeyOf"/> as <see cref="IAddressedMeshGrain"/>. Silos up to 0.3.0 ignore the key, so during an upgrade
/// they would otherwise execute such a call on their own node.
/// </summary>
internal sealed class AddressedReferences(IServiceProvider services) : IGrainReferenceActivatorProvider
{
    /// <summary>Registers this provider directly before those of Orleans, which asks the providers in order.</summary>
    public static void AddTo(IServiceCollection services)
    {
        var provider = typeof(IGrainReferenceActivatorProvider);
        var before = services.TakeWhile(service => service.ServiceType != provider || service.ImplementationType?.Assembly != provider.Assembly).Count();
        services.Insert(before, ServiceDescriptor.Singleton<IGrainReferenceActivatorProvider, AddressedReferences>());
    }

    public bool TryGet(GrainType grainType, GrainInterfaceType interfaceType, [NotNullWhen(true)] out IGrainReferenceActivator? activator)
    {
        var interfaces = services.GetRequiredService<GrainInterfaceTypeResolver>();
        activator = interfaceType == interfaces.GetGrainInterfaceType(typeof(IMeshGrain))
            ? new Activator(FromOrleans(grainType, interfaceType), FromOrleans(grainType, interfaces.GetGrainInterfaceType(typeof(IAddressedMeshGrain))))
            : null;
        return activator is not null;
    }

    private IGrainReferenceActivator FromOrleans(GrainType grainType, GrainInterfaceType interfaceType)
    {
        foreach (var provider in services.GetServices<IGrainReferenceActivatorProvider>().SkipWhile(provider => provider != this).Skip(1))
        {
            if (provider.TryGet(grainType, interfaceType, out var activator))
            {
                return activator;
            }
        }

        throw new InvalidOperationException($"Orleans has no proxy for {interfaceType}.");
    }

    private sealed class Activator(IGrainReferenceActivator local, IGrainReferenceActivator addressed) : IGrainReferenceActivator
    {
        public GrainReference CreateReference(GrainId grainId) => (NodeKey.HasPrefix(grainId.Key) ? addressed : local).CreateReference(grainId);
    }
}
