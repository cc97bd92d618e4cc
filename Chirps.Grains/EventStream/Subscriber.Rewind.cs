using Chirps.Iggy.Consumers;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Grains.EventStream;

/// <content>Delivers earlier messages to a subscriber that has asked for them with a token.</content>
internal sealed partial class Subscriber
{
    /// <summary>When an earlier message first failed, if none has succeeded since.</summary>
    private long? _failingSince;

    /// <summary>Delivers the messages from the subscriber's position up to an offset.</summary>
    /// <returns><see langword="false"/> if the subscriber has asked for another position in between.</returns>
    private async Task<bool> TryCatchUpAsync(ulong end, CancellationToken cancellationToken)
    {
        var start = _next.OffsetBefore(end);
        for (var from = start ?? 0; from < end;)
        {
            var (messages, gap, next) = await stream.History.ReadAsync(stream.Id.StreamId, from, end, cancellationToken);
            foreach (var message in messages)
            {
                if (await OfferWithRetriesAsync(message, cancellationToken) is { } handshake)
                {
                    Follow(handshake);
                    return false;
                }
            }

            from = next > from ? next : throw new ChannelException(ChannelFault.Unavailable, $"The server does not return offset {from} of stream {stream.Id}.");

            // A subscriber that asks for the oldest event misses nothing by what was removed before that.
            if (gap is not null && (start is not null || _next.OffsetBefore(end) is not null))
            {
                Services.Losses.Report(LossCause.Gap, Services.Channel, Losses.Between(gap.Wanted, gap.First));
                await ReportAsync(gap).WaitAsync(cancellationToken);
            }
        }

        return true;
    }

    /// <summary>The group must not retry an earlier message: it would give up the current one instead, which the subscriber has not seen.</summary>
    private async Task<object?> OfferWithRetriesAsync(StreamMessage message, CancellationToken cancellationToken)
    {
        for (var attempt = 1; ; attempt = RetryRule.Next(attempt))
        {
            try
            {
                var handshake = await OfferAsync(message, cancellationToken);
                if (handshake is null)
                {
                    _failingSince = null;
                }

                return handshake;
            }
            catch (Exception exception) when (!cancellationToken.IsCancellationRequested && !(exception is ClientNotAvailableException && Grain.IsClient()))
            {
                var choice = Services.Retry.Choose(exception);
                _failingSince ??= choice.IsFinal ? null : Services.Time.GetTimestamp();
                if (Services.Retry.PauseAfter(attempt, Services.Time.GetElapsedTime(_failingSince ?? 0), Random.Shared.NextDouble(), choice) is { } pause)
                {
                    LogRewindRetry(Services.Log, Grain, stream.Id, message.Offset, pause, exception);
                    await Task.Delay(pause, Services.Time, cancellationToken);
                    continue;
                }

                Services.Losses.Count(LossCause.GivenUp, 1);
                LogRewindSkipped(Services.Log, Grain, stream.Id, message.Offset, exception);
                _next = EventPosition.After(message);
                Skip(message.Offset, exception);
                await _report.WaitAsync(cancellationToken);
                return null;
            }
        }
    }

    [LoggerMessage(4182, LogLevel.Warning, "{Subscriber} has rewound stream {Stream}, and failed with the event at offset {Offset}; it will be retried in {Pause}")]
    private static partial void LogRewindRetry(ILogger logger, GrainId subscriber, QualifiedStreamId stream, ulong offset, TimeSpan pause, Exception exception);

    [LoggerMessage(4183, LogLevel.Error, "{Subscriber} has rewound stream {Stream}, and skips the event at offset {Offset} after its last attempt")]
    private static partial void LogRewindSkipped(ILogger logger, GrainId subscriber, QualifiedStreamId stream, ulong offset, Exception exception);
}
