using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Iggy.Adapter;

/// <summary>Replaces a poll by time that the server does not answer. Polls by offset show which message is damaged, and can pass those that were given up.</summary>
internal sealed class TimeSearch(IggyClient client, string stream, string channel, PartitionInfo partition)
{
    /// <summary>Returns the first readable messages that were stored at or after a time.</summary>
    /// <exception cref="IggyException">The server failed, or withholds a message that was not given up.</exception>
    public async Task<PolledMessages> PollAsync(ulong microseconds, int count, CancellationToken cancellationToken)
    {
        var (low, high) = (ConfirmedPolls.FirstOf(partition), partition.CurrentOffset + 1);
        while (low < high)
        {
            var middle = low + ((high - low) / 2);
            using var polled = await PollFromAsync(middle, 1, cancellationToken).ConfigureAwait(false);
            var isEarlier = polled.TryGetFirst(out var message) && message.BrokerMicroseconds < microseconds;
            (low, high) = isEarlier ? (message.Offset + 1, high) : (low, middle);
        }

        return await PollFromAsync(low, count, cancellationToken).ConfigureAwait(false);
    }

    private async Task<PolledMessages> PollFromAsync(ulong offset, int count, CancellationToken cancellationToken)
    {
        try
        {
            return await client.PollConfirmedAsync(stream, channel, partition.Id, PollingStrategy.FromOffset(offset), count, cancellationToken).ConfigureAwait(false);
        }
        catch (IggyException exception) when (GivenUpRanges.EndOf(exception) is { } end)
        {
            return await PollFromAsync(end, count, cancellationToken).ConfigureAwait(false);
        }
    }
}
