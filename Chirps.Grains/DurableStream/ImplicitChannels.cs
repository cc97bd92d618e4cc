using Chirps.Grains.OrleansInternals;
using Chirps.Iggy.Backend;
using Microsoft.Extensions.Logging;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>
/// Decides which channels Orleans learns of. It activates a grain of each class with an implicit subscription for every stream that it knows, and fails again and again
/// if a key mapper of the application refuses the name of a channel. Any thread.
/// </summary>
internal sealed partial class ImplicitChannels(IServiceProvider services, ILogger log)
{
    private readonly Lazy<IStreamPubSub> _implicit = new(() => OrleansTypes.PubSub(services, StreamPubSubType.ImplicitOnly));
    private readonly Lazy<IStreamPubSub> _explicit = new(() => OrleansTypes.PubSub(services, StreamPubSubType.ExplicitGrainBasedOnly));
    private bool _hasWarned;

    public async Task<bool> MayAnnounceAsync(StreamId channel)
    {
        var stream = new QualifiedStreamId(ChirpsStreams.DurableProvider, channel);
        var isReserved = IsOfChirps(channel.GetKeyAsString()!);
        try
        {
            var subscribers = await _implicit.Value.GetAllSubscriptions(stream);
            return !isReserved || !subscribers.Exists(static one => UnfitKeys.Fits(one.GrainId)) || await _explicit.Value.ConsumerCount(stream) > 0;
        }
        catch (ArgumentException)
        {
            if (!isReserved && !Interlocked.Exchange(ref _hasWarned, true))
            {
                LogUnfitKey(log, channel.GetKeyAsString()!);
            }

            return false;
        }
        catch (Exception)
        {
            // The subscribers are unknown. The channel is announced again in a moment.
            return !isReserved;
        }
    }

    /// <summary>Returns whether a channel can have subscriptions that are older than all running silos.</summary>
    public async Task<bool> MayHaveOlderAsync(StreamId channel)
    {
        try
        {
            return ServicePosition.IsPersistent(services) || (await _implicit.Value.GetAllSubscriptions(new QualifiedStreamId(ChirpsStreams.DurableProvider, channel))).Count > 0;
        }
        catch (Exception)
        {
            // The subscribers are unknown. It is better to deliver too much.
            return true;
        }
    }

    /// <summary>Only the provider can read the events of <c>AddChirpsStreams</c>. An application may want to count their dead letters.</summary>
    private static bool IsOfChirps(string channel)
        => DurableChannels.IsReserved(channel) || (DurableChannels.IsOfProvider(channel) && !DurableChannels.HasDeadLetters(channel));

    [LoggerMessage(
        4113,
        LogLevel.Warning,
        "Provider chirps-durable does not deliver channel {Channel} and others like it: the key mapper of an implicit subscription to the namespace 'durable' refuses that name")]
    private static partial void LogUnfitKey(ILogger logger, string channel);
}
