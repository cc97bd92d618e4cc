using Chirps.Channels.Stores;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Adapter;

/// <content>Damaged messages, for which Iggy 0.9 returns no message and no error.</content>
internal sealed partial class IggyStore : ISkippingStore
{
    /// <summary>How far the search goes in each direction. It polls every offset, because any step could pass an intact message.</summary>
    private const ulong DamageDistanceMax = 1000;

    public async Task<OffsetRange?> FindDamageAsync(string channel, uint partition, ulong offset, CancellationToken cancellationToken)
    {
        if (await this.DescribeAsync(channel, partition, cancellationToken).ConfigureAwait(false) is not { } counted
            || offset < counted.CountedFirst || offset >= counted.End || await IsReadableAsync(offset).ConfigureAwait(false))
        {
            return null;
        }

        var (first, last) = (offset, offset);
        while (first > counted.CountedFirst && offset - first < DamageDistanceMax && !await IsReadableAsync(first - 1).ConfigureAwait(false))
        {
            first--;
        }

        while (last + 1 < counted.End && last - offset < DamageDistanceMax && !await IsReadableAsync(last + 1).ConfigureAwait(false))
        {
            last++;
        }

        return new OffsetRange(first, last);

        Task<bool> IsReadableAsync(ulong one) => ProbeAsync(channel, counted, one, cancellationToken).WithStoreErrors();
    }

    public Task GiveUpAsync(string channel, uint partition, OffsetRange range, CancellationToken cancellationToken)
        => new GivenUpRanges(Client, Stream, channel, partition).AddAsync(range, cancellationToken).WithStoreErrors();

    /// <summary>Whether the server returns a message. An empty answer counts only if it has the right end, which that of another failed read lacks.</summary>
    private async Task<bool> ProbeAsync(string channel, PartitionSummary counted, ulong offset, CancellationToken cancellationToken)
    {
        const int Tries = 3;
        var hasEnd = false;
        for (var tried = 0; tried < Tries; tried++)
        {
            using var polled = await Client.PollAscendingAsync(Stream, channel, counted.Id, PollingStrategy.FromOffset(offset), 1, cancellationToken).ConfigureAwait(false);
            if (polled.Count > 0)
            {
                return true;
            }

            hasEnd |= polled.CurrentOffset + 1 >= counted.End;
        }

        if (!hasEnd)
        {
            throw IggyException.NotConnected($"All reads of partition {counted.Id} of channel {channel} fail, or the server is behind. Nothing was given up.");
        }

        return false;
    }
}
