using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.CodeGeneration;
using Orleans.GrainReferences;
using Orleans.Metadata;
using Orleans.Serialization.Cloning;
using Orleans.Serialization.Serializers;

namespace Chirps.Grains.OrleansInternals;

/// <summary>Gives the references of one interface their own outgoing call filters. Orleans has only one list for all calls of a silo.</summary>
internal sealed class FilteredReferences(IServiceProvider services, Type? grainInterface, Func<IServiceProvider, IOutgoingGrainCallFilter[]> filters) : IGrainReferenceActivatorProvider
{
    /// <summary>Registers the filters of an interface without versions, if this version of Orleans has it. Orleans asks the providers in order.</summary>
    public static void AddTo(IServiceCollection services, Type? grainInterface, Func<IServiceProvider, IOutgoingGrainCallFilter[]> filters)
        => services.Insert(0, ServiceDescriptor.Singleton<IGrainReferenceActivatorProvider>(provider => new FilteredReferences(provider, grainInterface, filters)));

    /// <summary>Returns the source of references whose calls pass through exactly these filters.</summary>
    public static IGrainReferenceActivator Create(IServiceProvider services, GrainType grainType, Type grainInterface, IOutgoingGrainCallFilter[] filters)
    {
        var interfaceType = TypeOf(services, grainInterface);
        var orleans = services.GetServices<IGrainReferenceActivatorProvider>()
            .Where(static provider => provider.GetType().Assembly == typeof(IGrainReferenceActivatorProvider).Assembly)
            .Select(provider => provider.TryGet(grainType, interfaceType, out var found) ? found : null)
            .First(static found => found is not null)!;
        var runtime = (IGrainReferenceRuntime)ActivatorUtilities.CreateInstance(services, services.GetRequiredService<IGrainReferenceRuntime>().GetType(), [filters]);
        var (codecs, copies) = (services.GetRequiredService<CodecProvider>(), services.GetRequiredService<CopyContextPool>());
        var shared = new GrainReferenceShared(grainType, interfaceType, interfaceVersion: 0, runtime, InvokeMethodOptions.None, codecs, copies, services);
        return new Activator(OrleansProxies.ConstructorOf(orleans.CreateReference(GrainId.Create(grainType, "example"))), shared);
    }

    public bool TryGet(GrainType grainType, GrainInterfaceType interfaceType, [NotNullWhen(true)] out IGrainReferenceActivator? activator)
    {
        activator = grainInterface is not null && interfaceType == TypeOf(services, grainInterface) ? Create(services, grainType, grainInterface, filters(services)) : null;
        return activator is not null;
    }

    private static GrainInterfaceType TypeOf(IServiceProvider services, Type grainInterface) => services.GetRequiredService<GrainInterfaceTypeResolver>().GetGrainInterfaceType(grainInterface);

    private sealed class Activator(ConstructorInvoker proxy, GrainReferenceShared shared) : IGrainReferenceActivator
    {
        public GrainReference CreateReference(GrainId grainId) => (GrainReference)proxy.Invoke(shared, grainId.Key);
    }
}
