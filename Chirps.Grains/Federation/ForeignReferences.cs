using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;
using Orleans.CodeGeneration;
using Orleans.GrainReferences;
using Orleans.Serialization.Cloning;
using Orleans.Serialization.Serializers;

namespace Chirps.Grains.Federation;

/// <summary>
/// Creates references to grains of other clusters. They are Orleans' generated proxies, but call through <see cref="ForeignCalls"/>. Orleans creates every reference of the process with this class,
/// including those that it deserializes.
/// </summary>
internal sealed class ForeignReferences(IServiceProvider services) : IGrainReferenceActivatorProvider
{
    private readonly IServiceProvider _services = services;

    // Resolved on first use, because these services depend on the creation of references.
    private IGrainFactory Grains => field ??= _services.GetRequiredService<IGrainFactory>();

    private ClusterDirectory Directory => field ??= _services.GetRequiredService<ClusterDirectory>();

    public bool TryGet(GrainType grainType, GrainInterfaceType interfaceType, [NotNullWhen(true)] out IGrainReferenceActivator? activator)
    {
        activator = _services.GetServices<IGrainReferenceActivatorProvider>().Where(other => other != this)
            .Select(other => other.TryGet(grainType, interfaceType, out var found) ? found : null)
            .FirstOrDefault(static found => found is not null);
        if (activator is null)
        {
            return false;
        }

        if (!ForeignGrainType.TryParse(grainType, out var foreign))
        {
            activator = new Own(this, activator, interfaceType);
            return true;
        }

        activator = foreign.Cluster == Directory.Self ? new Returned(this, foreign.RemoteType, interfaceType) : new Foreign(this, activator, grainType, foreign, interfaceType);
        return true;
    }

    /// <summary>Creates references whose grain type names no cluster. They belong to this cluster or, during deserialization, to the cluster that wrote them.</summary>
    private sealed class Own(ForeignReferences owner, IGrainReferenceActivator orleans, GrainInterfaceType grainInterface) : IGrainReferenceActivator
    {
        public GrainReference CreateReference(GrainId grainId)
        {
            if (ReferenceOrigin.Current is not { } cluster)
            {
                return orleans.CreateReference(grainId);
            }

            return (GrainReference)owner.Grains.GetGrain(GrainId.Create(new ForeignGrainType(cluster, grainId.Type).ToGrainType(), grainId.Key), grainInterface);
        }
    }

    /// <summary>Creates references whose grain type names this cluster. Such references come from other clusters.</summary>
    private sealed class Returned(ForeignReferences owner, GrainType home, GrainInterfaceType grainInterface) : IGrainReferenceActivator
    {
        public GrainReference CreateReference(GrainId grainId)
        {
            var type = ForeignGrainType.IsInterface(home)
                ? owner.Directory.ClassOf(ForeignGrainType.InterfaceOf(home))
                    ?? throw new ArgumentException($"No grain of cluster '{owner.Directory.Self}' implements {ForeignGrainType.InterfaceOf(home)}.")
                : home;
            using var _ = ReferenceOrigin.From(null);
            return (GrainReference)owner.Grains.GetGrain(GrainId.Create(type, grainId.Key), grainInterface);
        }
    }

    private sealed class Foreign : IGrainReferenceActivator
    {
        private readonly ForeignReferences _owner;
        private readonly ForeignGrainType _type;
        private readonly GrainInterfaceType _grainInterface;
        private readonly GrainReferenceShared _shared;
        private readonly ConstructorInvoker _create;

        public Foreign(ForeignReferences owner, IGrainReferenceActivator orleans, GrainType grainType, ForeignGrainType type, GrainInterfaceType grainInterface)
        {
            (_owner, _type, _grainInterface) = (owner, type, grainInterface);
            var services = owner._services;
            _shared = new GrainReferenceShared(
                grainType,
                grainInterface,
                interfaceVersion: 0,
                new ForeignGrains(services.GetRequiredService<ForeignCalls>(), type),
                InvokeMethodOptions.None,
                services.GetRequiredService<CodecProvider>(),
                services.GetRequiredService<CopyContextPool>(),
                services);

            _create = OrleansProxies.ConstructorOf(orleans.CreateReference(GrainId.Create(grainType, "example")));
        }

        public GrainReference CreateReference(GrainId grainId)
        {
            // Use the grain class as soon as it is known, so that all references to a grain are equal.
            if (_type.IsUnresolved && _owner.Directory.ClassOf(_type.Cluster, _type.Interface) is { } home)
            {
                return (GrainReference)_owner.Grains.GetGrain(GrainId.Create((_type with { RemoteType = home }).ToGrainType(), grainId.Key), _grainInterface);
            }

            return (GrainReference)_create.Invoke(_shared, grainId.Key)!;
        }
    }
}
