using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Metadata;
using Orleans.Streams.Core;

namespace Chirps.Grains.OrleansInternals;

/// <summary>Makes Orleans 10.2 call <see cref="IStreamSubscriptionObserver.OnSubscribed"/> of a grain that uses a stream before its first event.</summary>
/// <remarks>That use creates the grain's stream extension without the observer, and Orleans then drops the events. So the extension is created here first, as a delivery would create it.</remarks>
internal sealed class EarlyObservers(GrainClassMap classes) : IConfigureGrainTypeComponents
{
    /// <summary>Does nothing for later versions of Orleans, whose extension asks for the observer when it needs it.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (OrleansTypes.Find("Orleans.Streams.StreamConsumerExtension")?.GetField("streamSubscriptionObserver", BindingFlags.NonPublic | BindingFlags.Instance) is not null)
        {
            services.TryAddEnumerable(ServiceDescriptor.Singleton<IConfigureGrainTypeComponents, EarlyObservers>());
        }
    }

    public void Configure(GrainType grainType, GrainProperties properties, GrainTypeSharedContext shared)
    {
        if (classes.TryGetGrainClass(grainType, out var type) && type.IsAssignableTo(typeof(IStreamSubscriptionObserver)) && shared.GetComponent<IGrainActivator>() is { } inner)
        {
            shared.SetComponent<IGrainActivator>(new Activator(inner));
        }
    }

    private sealed class Activator(IGrainActivator inner) : IGrainActivator
    {
        private readonly MethodInfo _bind = typeof(IGrainExtensionBinder).GetMethod(nameof(IGrainExtensionBinder.GetExtension))!.MakeGenericMethod(OrleansTypes.Get(OrleansTypes.Consumer));

        public object CreateInstance(IGrainContext context)
        {
            // The context knows its instance only after this call.
            context.ObservableLifecycle.Subscribe<EarlyObservers>(GrainLifecycleStage.First, _ => Task.FromResult(_bind.Invoke(context.GetComponent<IGrainExtensionBinder>(), null)));
            return inner.CreateInstance(context);
        }

        public ValueTask DisposeInstance(IGrainContext context, object instance) => inner.DisposeInstance(context, instance);
    }
}
