using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Channels.Subscribing;
using Chirps.Iggy.Client;

namespace Chirps.Channels.StreamSubscriptions;

/// <summary>One channel of a <see cref="SubscriptionLog"/>, and how far it was read. One call at a time.</summary>
internal sealed class LogGeneration(ReadServices services, ChannelSummary channel, long number) : IDisposable
{
    private const int BatchMessages = 1000;

    private readonly PartitionCursor _cursor = new(services, channel.Name, 0);
    private (ChannelSummary, StoreConnection)? _seen;

    public long Number => number;

    public string Name => channel.Name;

    public ulong Next { get; private set; }

    /// <summary>The number of records that were read, including replaced ones.</summary>
    public long Records { get; private set; }

    /// <summary>Whether some messages could not be read.</summary>
    public bool IsDamaged { get; private set; }

    /// <summary>Whether the store no longer has what was read.</summary>
    public bool IsGone { get; private set; }

    /// <summary>Applies the records that are new since the last call.</summary>
    /// <returns><see langword="false"/> if the channel was deleted, or has other messages now.</returns>
    public async Task<bool> ReadAsync(IChannelStore store, ChannelSummary listed, SubscriptionSet set, CancellationToken cancellationToken)
    {
        var current = (listed, store.Connection);
        if (_seen == current && !listed.MayBeBehind)
        {
            return true;
        }

        var end = (await store.DescribeAsync(Name, 0, cancellationToken).ConfigureAwait(false))?.End;
        if (end is null || end < Next || listed.CreatedAt != channel.CreatedAt || await _cursor.CheckAsync(store, 0, cancellationToken).ConfigureAwait(false) is not null)
        {
            return false;
        }

        _cursor.Expect(end.Value);
        while (Next < end)
        {
            var answer = await _cursor.ReadExistingAsync(store, Next, BatchMessages, cancellationToken).ConfigureAwait(false);
            using var polled = answer.Messages;
            if (answer.IsRestart)
            {
                return false;
            }

            SkipTo(answer.Next);
            if (polled is not null)
            {
                Apply(polled, set);
            }
        }

        _seen = current;
        return true;
    }

    public void Dispose()
    {
        IsGone = true;
        _cursor.Dispose();
    }

    private void Apply(PolledMessages polled, SubscriptionSet set)
    {
        foreach (var message in polled)
        {
            var records = SubscriptionCodec.Read(message.Payload.ToArray());
            SkipTo(records is null ? message.Offset + 1 : message.Offset);
            records?.ForEach(record => set.Apply(record, this));
            (Next, Records) = (message.Offset + 1, Records + (records?.Count ?? 0));
        }
    }

    private void SkipTo(ulong offset)
    {
        if (offset > Next)
        {
            ChannelReader.LogMissing(services.Log, Next, offset - 1, 0, Name);
            (Next, IsDamaged) = (offset, true);
        }
    }
}
