using Chirps.Channels.Stores;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Protocol;

namespace Chirps.Channels.Reading;

/// <summary>A position that names the message before it. An offset alone means another message after its channel was deleted, emptied or restored.</summary>
/// <param name="Next">The next offset.</param>
/// <param name="Time">When the message before it was stored, or before its gap, in microseconds since the Unix epoch; 0 if that is unknown.</param>
internal readonly record struct PartitionPlace(ulong Next, ulong Time)
{
    /// <summary>The time of a message that had expired. Any message at its offset is another one.</summary>
    public const ulong Expired = 1;

    /// <summary>Returns whether the partition still leads to this place, as far as that can be known.</summary>
    public async Task<bool> ExistsAsync(IChannelStore store, string channel, uint partition, CancellationToken cancellationToken)
    {
        if (Next == 0 || Time == 0)
        {
            return true;
        }

        try
        {
            var before = Seek.Offset(Next - 1);
            var found = await store.FindOneAsync(channel, partition, before, cancellationToken).ConfigureAwait(false);
            if (found is null)
            {
                var end = (await store.DescribeAsync(channel, partition, cancellationToken).ConfigureAwait(false))?.End ?? 0;
                if (end < Next)
                {
                    return false;
                }

                // The message has expired, or an emptied partition has grown since the search.
                found = await store.FindOneAsync(channel, partition, before, cancellationToken).ConfigureAwait(false);
            }

            return found is not var (offset, storedAt) || offset >= Next || IggyTime.ToMicroseconds(storedAt) == Time;
        }
        catch (StoreException exception) when (exception.IsOfMessages)
        {
            // The message is there, but cannot be read.
            return true;
        }
    }

    /// <summary>Stores this place as the progress of a reader, unless it no longer exists.</summary>
    public async Task StoreAsync(IChannelStore store, string channel, uint partition, string reader, CancellationToken cancellationToken)
    {
        var before = Next == 0 || Time == 0 ? null : new ReadMark(Next - 1, Time);
        try
        {
            await store.StoreProgressAsync(channel, partition, reader, Next, before, cancellationToken).ConfigureAwait(false);
        }
        catch (StoreException exception) when (exception.Fault == StoreFault.NoSuchOffset)
        {
            // The partition has started again. The reader finds that out when it reads.
        }
    }

    /// <summary>Returns where a reader continues if this place no longer exists: at the first message that it cannot have read.</summary>
    public async Task<ulong> FindReplacementAsync(IChannelStore store, string channel, PartitionSummary partition, CancellationToken cancellationToken)
    {
        var later = await ChannelStart.SinceAsync(store, channel, partition, IggyTime.ToInstant(Time + 1), cancellationToken).ConfigureAwait(false);

        // Otherwise the store's clock has gone back, and times cannot tell.
        return later < Next ? later : await store.OldestAsync(channel, partition, cancellationToken).ConfigureAwait(false);
    }
}
