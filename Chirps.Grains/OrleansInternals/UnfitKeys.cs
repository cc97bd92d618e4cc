using System.Collections.Concurrent;
using Chirps.Iggy.Backend;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Orleans.Metadata;
using Orleans.Streams;

namespace Chirps.Grains.OrleansInternals;

/// <summary>
/// Orleans delivers a stream to no subscriber if one class with an implicit subscription cannot have its key. The keys of Chirps' streams are names, which fit no class with Guid or integer keys.
/// So this maps them to a marker instead of throwing, and removes the marked subscriptions before a pulling agent gets them. Thread-safe.
/// </summary>
internal sealed partial class UnfitKeys(ILogger<UnfitKeys> log) : IStreamIdMapper, IOutgoingGrainCallFilter
{
    private static readonly IdSpan _marker = IdSpan.Create("\0chirps.unfit");

    private readonly DefaultStreamIdMapper _mapper = new();
    private readonly ConcurrentDictionary<GrainType, bool> _logged = new();

    /// <summary>Replaces Orleans' default mapper, unless the application has done so.</summary>
    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton<UnfitKeys>();
        var present = services.LastOrDefault(static one => one.ServiceType == typeof(IStreamIdMapper) && one.ServiceKey is DefaultStreamIdMapper.Name);
        if (present?.KeyedImplementationType == typeof(DefaultStreamIdMapper))
        {
            services.AddKeyedSingleton<IStreamIdMapper>(DefaultStreamIdMapper.Name, static (built, _) => built.GetRequiredService<UnfitKeys>());
        }
    }

    public static bool Fits(GrainId subscriber) => subscriber.Key != _marker;

    public IdSpan GetGrainKeyId(GrainBindings grainBindings, StreamId streamId)
    {
        try
        {
            return _mapper.GetGrainKeyId(grainBindings, streamId);
        }
        catch (ArgumentException) when (IsOfChirps(streamId))
        {
            var key = streamId.GetKeyAsString()!;
            if (streamId.GetNamespace() == ChirpsStreams.DurableNamespace && !DurableChannels.IsReserved(key) && _logged.TryAdd(grainBindings.GrainType, true))
            {
                LogUnfit(log, grainBindings.GrainType.ToString()!, key);
            }

            return _marker;
        }
    }

    /// <summary>An agent asks for the explicit subscriptions, and Orleans adds the implicit ones to the returned set.</summary>
    public async Task Invoke(IOutgoingGrainCallContext context)
    {
        var isRegistration = context.MethodName == "RegisterProducer" && IsOfChirps(context.Argument<QualifiedStreamId>().StreamId);
        await context.Invoke();
        if (isRegistration && context.Result is ISet<PubSubSubscriptionState> found)
        {
            context.Result = new FitSubscriptions(found);
        }
    }

    private static bool IsOfChirps(StreamId stream) => stream.GetNamespace() is { } name && (name == ChirpsStreams.DurableNamespace || DurableChannels.IsReserved(name));

    [LoggerMessage(4115, LogLevel.Warning, "Grain class {Class} does not get channel {Channel} and others like it from its implicit subscription, because that name cannot be its key")]
    private static partial void LogUnfit(ILogger logger, string @class, string channel);

    private sealed class FitSubscriptions(IEnumerable<PubSubSubscriptionState> found) : HashSet<PubSubSubscriptionState>(found), ISet<PubSubSubscriptionState>
    {
        void ISet<PubSubSubscriptionState>.UnionWith(IEnumerable<PubSubSubscriptionState> other) => UnionWith(other.Where(static one => Fits(one.Consumer)));
    }
}
