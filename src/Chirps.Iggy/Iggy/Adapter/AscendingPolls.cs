using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Adapter;

/// <summary>
/// Polls whose offsets ascend. After a restart, a server in a cluster of Iggy 0.9 can have a range of messages twice.
/// It returns both copies, and counts both toward the limit of a poll.
/// </summary>
internal static class AscendingPolls
{
    /// <summary>The largest poll with which a reader tries to get past repeated messages.</summary>
    private const int CountMax = 64 * 1024;

    /// <summary>Polls, and leaves out every message that is before the requested offset or before an earlier one of the answer.</summary>
    /// <exception cref="IggyException">The server failed.</exception>
    public static ValueTask<PolledMessages> PollAscendingAsync(
        this IggyClient client, string stream, string channel, uint partition, PollingStrategy strategy, int count, CancellationToken cancellationToken)
        => client.IsEmbedded
            ? client.PollAsync(ConfirmedPolls.Reader, stream, channel, partition, strategy, count, false, cancellationToken)
            : PollPastRepeatsAsync(client, stream, channel, partition, strategy, count, cancellationToken);

    /// <summary>Whether an answer to a poll from an offset has messages that <see cref="PollAscendingAsync"/> would leave out.</summary>
    public static bool HasRepeats(this IggyClient client, PolledMessages polled, ulong from)
    {
        if (client.IsEmbedded)
        {
            return false;
        }

        foreach (var message in polled)
        {
            if (message.Offset < from)
            {
                return true;
            }

            from = message.Offset + 1;
        }

        return false;
    }

    private static async ValueTask<PolledMessages> PollPastRepeatsAsync(
        IggyClient client, string stream, string channel, uint partition, PollingStrategy strategy, int count, CancellationToken cancellationToken)
    {
        var from = strategy.Kind == PollingKind.Offset ? strategy.Value : 0;
        for (var asked = count; ; asked *= 2)
        {
            var polled = await client.PollAsync(ConfirmedPolls.Reader, stream, channel, partition, strategy, asked, false, cancellationToken).ConfigureAwait(false);
            if (asked == count && !client.HasRepeats(polled, from))
            {
                return polled;
            }

            using var original = polled;
            var ascending = WithoutRepeats(polled, from, count);
            var mayHaveMore = polled.Count == asked && polled.CurrentOffset >= from && asked < CountMax;
            if (ascending.Count > 0 || !mayHaveMore)
            {
                return ascending;
            }

            ascending.Dispose();
        }
    }

    private static PolledMessages WithoutRepeats(PolledMessages polled, ulong from, int count)
    {
        using var builder = new PolledMessagesBuilder(polled.Partition, polled.CurrentOffset + 1);
        foreach (var message in polled)
        {
            if (message.Offset >= from && count > 0)
            {
                builder.Add(message);
                from = message.Offset + 1;
                count--;
            }
        }

        return builder.Build();
    }
}
