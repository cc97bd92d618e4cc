using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Iggy.Channels;

/// <summary>
/// The rule of all readers for an empty answer: it counts only if the primary's own record of the partition agrees. Iggy 0.9 answers a failed read like an empty partition,
/// and its backups answer from a copy that can stay behind for any time.
/// </summary>
internal static class ConfirmedPolls
{
    private const int Repeats = 5;

    private static readonly Backoff _pauses = new(TimeSpan.FromMilliseconds(50), TimeSpan.FromMilliseconds(400));

    /// <summary>Polls for a caller that draws a conclusion if there is no message.</summary>
    /// <exception cref="IggyException">The server failed, or its answers still contradict the record after a few repeats.</exception>
    public static async Task<PolledMessages> PollConfirmedAsync(
        this IggyClient client, IggyConsumer consumer, string stream, string channel, uint partition, PollingStrategy strategy, int count, CancellationToken cancellationToken)
    {
        PartitionInfo? record = null;
        for (var repeats = 0; ; repeats++)
        {
            var polled = await client.PollAsync(consumer, stream, channel, partition, strategy, count, false, cancellationToken).ConfigureAwait(false);
            try
            {
                if (polled.Count > 0 || await IsConfirmedAsync(polled.CurrentOffset).ConfigureAwait(false))
                {
                    return polled;
                }
            }
            catch
            {
                polled.Dispose();
                throw;
            }

            polled.Dispose();
            if (repeats == Repeats)
            {
                throw Doubt(channel, partition);
            }

            await Task.Delay(_pauses.After(repeats), cancellationToken).ConfigureAwait(false);
        }

        async Task<bool> IsConfirmedAsync(ulong newest)
        {
            // A record from before the poll is enough. A later one would always be ahead in a busy partition.
            if (record is null || newest < record.CurrentOffset || newest == 0)
            {
                var topic = await client.GetTopicFromPrimariesAsync(stream, channel, partition, cancellationToken).ConfigureAwait(false);
                record = topic?.Partitions.ElementAtOrDefault((int)partition);
            }

            return record is not null && newest >= record.CurrentOffset && (newest > 0 || record.Messages == 0 || await SkipsOnlyMessageAsync().ConfigureAwait(false));
        }

        // A partition with one message reports the same newest offset as a failed read.
        async Task<bool> SkipsOnlyMessageAsync()
        {
            if (strategy.Kind != PollingKind.Timestamp)
            {
                return strategy is { Kind: PollingKind.Offset, Value: > 0 };
            }

            using var first = await client.PollAsync(consumer, stream, channel, partition, PollingStrategy.First, 1, false, cancellationToken).ConfigureAwait(false);
            return first.TryGetFirst(out var only) && only.BrokerMicroseconds < strategy.Value;
        }
    }

    /// <summary>Returns the error after which a reader keeps its position, and tries again later.</summary>
    public static IggyException Doubt(string channel, uint partition)
        => IggyException.NotConnected($"The server counts messages in partition {partition} of channel {channel}, but does not return them. Its reads fail, or it may be behind.");
}
