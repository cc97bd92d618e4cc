using Chirps.Channels.Publishing;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.Timed;

/// <summary>Reads the clock of a store that shows it only in the times of its messages. Thread-safe.</summary>
internal sealed class ClockChannel(IStoreSource source, TimeProvider time)
{
    private static readonly TimeSpan _tolerance = TimeSpan.FromSeconds(10);

    private TimeSpan _checkedLead;

    /// <exception cref="StoreException">The store failed.</exception>
    public async Task<DateTimeOffset> ReadAsync(IChannelStore store, CancellationToken cancellationToken)
    {
        var stamped = await StampAsync(store, cancellationToken).ConfigureAwait(false);
        if ((stamped - time.GetUtcNow() - _checkedLead).Duration() <= _tolerance)
        {
            return stamped;
        }

        // The times in a partition never go back. After a clock that was ahead has been corrected, only a new channel shows the present.
        try
        {
            await store.DeleteAsync(TimedChannels.Clock, cancellationToken).ConfigureAwait(false);
        }
        catch (StoreException refusal) when (refusal.IsRefusal)
        {
            // Another node has just deleted it, or the account may not.
        }

        stamped = await StampAsync(store, cancellationToken).ConfigureAwait(false);
        _checkedLead = stamped - time.GetUtcNow();
        return stamped;
    }

    private async Task<DateTimeOffset> StampAsync(IChannelStore store, CancellationToken cancellationToken)
    {
        IggyMessage[] stamp = [new(new byte[1]) { Id = DurableCodec.IdOf(store.NewMessageId()) }];
        (await new ChannelWriter(source).WriteAsync(TimedChannels.Clock, 0, stamp, cancellationToken).ConfigureAwait(false)).EnsureStored();
        var newest = await store.FindOneAsync(TimedChannels.Clock, 0, Seek.Newest, cancellationToken).ConfigureAwait(false);
        return newest?.StoredAt ?? throw new StoreException(StoreFault.TimedOut, $"The store does not return the newest message of channel {TimedChannels.Clock}.");
    }
}
