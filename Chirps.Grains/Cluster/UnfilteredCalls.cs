using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Grains.Cluster;

/// <summary>Keeps the calls of <see cref="IClusterService"/> between silos away from the application's call filters, and so out of its traces.</summary>
/// <remarks>They have no user, so a filter that authorizes would refuse them, and each silo would act as if it were alone. Calls of clients are filtered as usual.</remarks>
internal sealed class UnfilteredCalls : IIncomingGrainCallFilter
{
    public static void AddTo(IServiceCollection services)
    {
        services.Insert(0, ServiceDescriptor.Singleton<IIncomingGrainCallFilter, UnfilteredCalls>()); // Orleans calls the filters in order
        FilteredReferences.AddTo(services, typeof(IClusterService), static _ => []);
    }

    public Task Invoke(IIncomingGrainCallContext context)
        => context.Grain is ClusterService && context.SourceId?.IsExternalClient() == false ? InvokeDirectlyAsync(context) : context.Invoke();

    private static async Task InvokeDirectlyAsync(IIncomingGrainCallContext context) => context.Response = await context.Request.Invoke();
}
