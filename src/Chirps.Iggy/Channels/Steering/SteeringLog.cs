using System.Diagnostics.CodeAnalysis;
using Chirps.Channels.Groups;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Channels.Subscribing;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.Steering;

/// <summary>
/// The channel with the pauses and positions of groups. They are not in the group log, because that expires, and older versions write its snapshots.
/// All methods throw <see cref="StoreException"/> if the store fails. Thread-safe.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore has nothing to release unless its wait handle is used.")]
internal sealed class SteeringLog(ReadServices services)
{
    private const int BatchRecords = 1000;

    private readonly SemaphoreSlim _turn = new(1);
    private readonly Dictionary<(string Channel, string Group), (SteeringRecord Record, ulong Offset)> _records = [];
    private (StoreConnection Connection, ulong Created) _readFrom;
    private ulong _next;

    /// <summary>The offset after the last record that could not be read.</summary>
    private ulong _lostEnd;

    /// <summary>Returns the record of a group. It includes every change that was stored before this call.</summary>
    public async Task<SteeringRecord> FindAsync(IChannelStore store, string channel, string group, CancellationToken cancellationToken)
        => (await FindWithRevisionAsync(store, channel, group, cancellationToken).ConfigureAwait(false)).Record;

    /// <summary>Returns the record of a group, and the revision for its next one.</summary>
    public async Task<(SteeringRecord Record, long NextRevision)> FindWithRevisionAsync(IChannelStore store, string channel, string group, CancellationToken cancellationToken)
    {
        var none = new SteeringRecord(channel, group);
        if (await store.DescribeAsync(DurableChannels.Steering, ExactEnds.All, cancellationToken).ConfigureAwait(false) is not { Partitions: [{ End: var end }, ..] } state)
        {
            return (none, 1);
        }

        await _turn.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            var source = (store.Connection, state.Summary.CreatedAt);
            if (_readFrom != source || end < _next)
            {
                _records.Clear();
                (_readFrom, _next, _lostEnd) = (source, 0, 0);
            }

            await ReadAsync(store, end, cancellationToken).ConfigureAwait(false);
            var (record, offset) = _records.GetValueOrDefault((channel, group), (none, 0ul));

            // Another node may have read a later record before it was lost. A revision is at most the number of records up to its own.
            var highest = offset < _lostEnd ? Math.Max(record.Revision, (long)_lostEnd) : record.Revision;
            return (record, highest + 1);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Changes the record of a group until a function returns it unchanged. That takes one write, unless another change comes first.</summary>
    /// <returns>The resulting record.</returns>
    public async Task<SteeringRecord> ChangeAsync(IChannelStore store, string channel, string group, Func<SteeringRecord, SteeringRecord> change, CancellationToken cancellationToken)
    {
        while (true)
        {
            var (current, revision) = await FindWithRevisionAsync(store, channel, group, cancellationToken).ConfigureAwait(false);
            var changed = change(current) with { Revision = revision };
            if ((changed.Paused, changed.Position?.Id) == (current.Paused, current.Position?.Id))
            {
                return current;
            }

            if (changed.Position is { } position)
            {
                await store.RegisterIfNeededAsync(channel, position.Reader, cancellationToken).ConfigureAwait(false);
            }

            await AppendAsync(store, changed, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Writes a record. It applies only if its revision is higher than the last one of its group.</summary>
    public static async Task AppendAsync(IChannelStore store, SteeringRecord record, CancellationToken cancellationToken)
    {
        IggyMessage[] messages = [new(record.ToBytes()) { Id = DurableCodec.IdOf(store.NewMessageId()) }];
        await store.EnsureAsync(DurableChannels.Steering, ChannelLayout.Of(DurableChannels.Steering, 1, default), cancellationToken).ConfigureAwait(false);
        await store.AppendAsync(DurableChannels.Steering, 0, messages, default, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Sets a group to a time, unless it has run before or has a position. Call it before the group is registered.</summary>
    public async Task BeginAsync(IChannelStore store, string channel, string group, int partitions, DateTimeOffset time, CancellationToken cancellationToken)
    {
        if ((await store.ListReadersAsync(channel, cancellationToken).ConfigureAwait(false)).Any(reader => reader.Name == group))
        {
            return;
        }

        // Not every account may register its readers.
        for (var partition = 0u; partition < partitions; partition++)
        {
            var progress = await GroupProgress.LoadAsync(store, channel, group, partition, logged: null, position: null, cancellationToken).ConfigureAwait(false);
            if (progress.Done is not null)
            {
                return;
            }
        }

        var position = await GroupPosition.ResolveAsync(store, channel, time, cancellationToken).ConfigureAwait(false);
        if (time > services.Time.GetUtcNow())
        {
            position = position with { NotBefore = time };
        }

        await ChangeAsync(store, channel, group, record => record with { Position = record.Position ?? position }, cancellationToken).ConfigureAwait(false);
    }

    private async Task ReadAsync(IChannelStore store, ulong end, CancellationToken cancellationToken)
    {
        using var cursor = new PartitionCursor(services, DurableChannels.Steering, 0);
        cursor.Begin();
        cursor.Expect(end);
        while (_next < end)
        {
            var answer = await cursor.ReadAsync(store, _next, BatchRecords, cancellationToken).ConfigureAwait(false);
            using var polled = answer.Messages;
            if (polled is null)
            {
                var skipped = _next;
                _next = answer.Next > _next ? answer.Next : throw new StoreException(StoreFault.Unreadable, $"The store does not return offset {_next} of channel {DurableChannels.Steering}.");
                _lostEnd = _next;
                ChannelReader.LogMissing(services.Log, skipped, _next - 1, 0, DurableChannels.Steering);
                continue;
            }

            foreach (var message in polled)
            {
                _next = message.Offset + 1;
                if (SteeringRecord.Parse(message.Payload) is { } record && record.Revision > (_records.GetValueOrDefault((record.Channel, record.Group)).Record?.Revision ?? 0))
                {
                    _records[(record.Channel, record.Group)] = (record, message.Offset);
                }
            }
        }
    }
}
