using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Iggy.Adapter;

/// <summary>
/// The rule of all readers for an answer that is empty or leaves out messages: it counts only if the primary's own record of the partition agrees. Iggy 0.9 answers a failed read
/// like an empty partition, its backups answer from a copy that can stay behind for any time, and servers have skipped stored messages (apache/iggy 2715 and 2958).
/// </summary>
internal static class ConfirmedPolls
{
    /// <summary>The consumer of all polls. They name their offset and store none, so it has no effect.</summary>
    public static readonly IggyConsumer Reader = IggyConsumer.Of("chirps.reader");

    private const int Repeats = 5;

    private static readonly Backoff _pauses = new(TimeSpan.FromMilliseconds(50), TimeSpan.FromMilliseconds(400));

    /// <summary>Polls for a caller that draws a conclusion if a message is missing.</summary>
    /// <exception cref="IggyException">The server failed, or its answers still contradict the record after a few repeats.</exception>
    public static async Task<PolledMessages> PollConfirmedAsync(
        this IggyClient client, string stream, string channel, uint partition, PollingStrategy strategy, int count, CancellationToken cancellationToken)
    {
        PartitionInfo? record = null;
        var mayBeGivenUp = true;
        for (var repeats = 0; ; repeats++)
        {
            var polled = await client.PollAscendingAsync(stream, channel, partition, strategy, count, cancellationToken).ConfigureAwait(false);
            try
            {
                if (await (polled.Count > 0 ? IsCompleteAsync(polled, repeats) : IsConfirmedAsync(polled.CurrentOffset, repeats)).ConfigureAwait(false))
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

            // Iggy 0.9 answers like this for a damaged message. The answer to another failed read lacks the newest offset.
            var withheld = polled.Count == 0 && !client.IsEmbedded && record is { Messages: > 0 } ? WantedOf(strategy, count, record) : null;
            if (withheld is { } offset && mayBeGivenUp && polled.CurrentOffset >= record?.CurrentOffset)
            {
                mayBeGivenUp = false;
                await new GivenUpRanges(client, stream, channel, partition).ThrowIfGivenUpAsync(offset, cancellationToken).ConfigureAwait(false);
            }

            if (repeats == Repeats)
            {
                record ??= await RecordAsync().ConfigureAwait(false);
                if (strategy.Kind == PollingKind.Timestamp && record is { Messages: > 0 })
                {
                    return await new TimeSearch(client, stream, channel, record).PollAsync(strategy.Value, count, cancellationToken).ConfigureAwait(false);
                }

                var first = strategy.Kind == PollingKind.Offset ? strategy.Value : FirstOf(record);
                throw client.Doubt(stream, channel, partition, first, record?.CurrentOffset ?? 0, withheld);
            }

            if (strategy.Kind == PollingKind.Offset && polled.Count == 0 && record is { Messages: > 0 } && strategy.Value < FirstOf(record))
            {
                strategy = await SkipRemovedAsync(record).ConfigureAwait(false);
            }

            await Task.Delay(_pauses.After(repeats), cancellationToken).ConfigureAwait(false);
        }

        // Some servers return nothing for an offset that retention has removed.
        async Task<PollingStrategy> SkipRemovedAsync(PartitionInfo counted)
        {
            using var first = await client.PollAsync(Reader, stream, channel, partition, PollingStrategy.First, 1, false, cancellationToken).ConfigureAwait(false);
            return first.TryGetFirst(out var oldest) && oldest.Offset > strategy.Value && oldest.Offset <= FirstOf(counted) ? PollingStrategy.FromOffset(oldest.Offset) : strategy;
        }

        async Task<PartitionInfo?> RecordAsync()
            => (await client.GetTopicFromPrimariesAsync(stream, channel, partition, cancellationToken).ConfigureAwait(false))?.Partitions.ElementAtOrDefault((int)partition);

        async Task<bool> IsCompleteAsync(PolledMessages polled, int repeats)
        {
            var skipped = strategy.Kind == PollingKind.Offset ? client.DoubtfulSkips(polled, strategy.Value) : 0;

            // Iggy 0.8 still counts messages that were lost when its disk was full.
            if (skipped == 0 || (repeats == Repeats && client.Dialect == IggyDialect.Classic))
            {
                return true;
            }

            using var first = await client.PollAsync(Reader, stream, channel, partition, PollingStrategy.First, 1, false, cancellationToken).ConfigureAwait(false);
            var start = first.TryGetFirst(out var oldest) ? Math.Min(oldest.Offset, strategy.Value) : strategy.Value;
            return await RecordAsync().ConfigureAwait(false) is { } counted && start + skipped + counted.Messages <= ChannelStart.EndOf(counted);
        }

        async Task<bool> IsConfirmedAsync(ulong newest, int repeats)
        {
            // A record from before the poll is enough. A later one would always be ahead in a busy partition.
            if (record is null || newest < record.CurrentOffset || newest == 0)
            {
                record = await RecordAsync().ConfigureAwait(false);
            }

            return record is not null && newest >= record.CurrentOffset && (record.Messages == 0 || await AsksBeyondAsync(newest, repeats).ConfigureAwait(false));
        }

        // A failed read of the disk has the right newest offset too, so an empty answer proves nothing while the server counts messages that the poll asks for.
        async Task<bool> AsksBeyondAsync(ulong newest, int repeats)
        {
            var isBelieved = newest > 0 && (client.IsEmbedded || (repeats == Repeats && client.Dialect == IggyDialect.Classic));
            if (isBelieved || strategy.Kind != PollingKind.Timestamp)
            {
                return isBelieved || (strategy.Kind == PollingKind.Offset && strategy.Value > newest);
            }

            // The record has no times.
            using var polled = await client.PollAscendingAsync(stream, channel, partition, PollingStrategy.FromOffset(newest), 1, cancellationToken).ConfigureAwait(false);
            return polled.TryGetFirst(out var last) && last.BrokerMicroseconds < strategy.Value;
        }
    }

    /// <summary>Returns how many offsets an answer leaves out before its last message. The embedded server is believed.</summary>
    public static ulong DoubtfulSkips(this IggyClient client, PolledMessages polled, ulong from)
    {
        if (client.IsEmbedded)
        {
            return 0;
        }

        var skipped = 0ul;
        foreach (var message in polled)
        {
            skipped += message.Offset - Math.Min(message.Offset, from);
            from = message.Offset + 1;
        }

        return skipped;
    }

    /// <summary>Returns the error after which a reader keeps its position, and tries again later. It names the remedy for an offset that may be damaged.</summary>
    public static IggyException Doubt(this IggyClient client, string stream, string channel, uint partition, ulong first, ulong last, ulong? withheld = null)
    {
        var server = client.LastPrimaryOf(stream, channel, partition) is { } primary ? $"{primary.Host}:{primary.Port}" : client.Address;
        var messages = first <= last ? $"messages from offset {first} to {last}" : $"messages up to offset {last}";
        var remedy = withheld is null ? "" : $" If its log reports damage, give those messages up with: chirps channels {Quoted(channel)} --skip-damaged {partition}:{withheld}";
        return IggyException.NotConnected(
            $"The server at {server} counts {messages} in partition {partition} of channel {channel}, but does not return them. Its reads fail, or it may be behind.{remedy}");
    }

    /// <summary>Returns a name as a word of a shell.</summary>
    private static string Quoted(string name)
        => name.All(static letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '-' or '_' or '/') ? name : $"'{name.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    /// <summary>Returns the first counted offset that a poll asks for; <see langword="null"/> if there is none, or the record cannot tell.</summary>
    private static ulong? WantedOf(PollingStrategy strategy, int count, PartitionInfo record) => strategy.Kind switch
    {
        PollingKind.Offset when strategy.Value <= record.CurrentOffset => Math.Max(strategy.Value, FirstOf(record)),
        PollingKind.First => FirstOf(record),
        PollingKind.Last => Math.Max(FirstOf(record), ChannelStart.EndOf(record) - Math.Min(ChannelStart.EndOf(record), (ulong)count)),
        _ => null,
    };

    /// <summary>Returns the oldest offset that a record counts.</summary>
    public static ulong FirstOf(PartitionInfo? record) => record is null ? 0 : ChannelStart.EndOf(record) - Math.Min(ChannelStart.EndOf(record), record.Messages);
}
