using Chirps.Channels.Groups;
using Chirps.Channels.Steering;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;

namespace Chirps.Channels.Copying;

/// <summary>Adds the pauses of one store to another that is in use. Its records cannot be appended, because each store counts their revisions by itself.</summary>
/// <remarks>A group is never resumed here, and keeps its position in the target: one from the source would refer to other offsets.</remarks>
internal static class PauseMerge
{
    /// <summary>Pauses the groups that are paused in the source, unless they were resumed in the target after that pause. Returns when their members have noticed it. Can be repeated.</summary>
    /// <exception cref="StoreException">A server failed.</exception>
    public static async Task RunAsync(IChannelStore source, IChannelStore target, CancellationToken cancellationToken)
    {
        var former = await ReadAsync(source, cancellationToken).ConfigureAwait(false);
        var remaining = await ReadAsync(target, cancellationToken).ConfigureAwait(false);
        var mayHaveMembers = false;
        foreach (var (key, paused) in former.Where(static one => one.Value.Record.Paused))
        {
            var (record, changedAt) = remaining.GetValueOrDefault(key, Decision.None(key));
            if (record.Paused || changedAt > paused.ChangedAt)
            {
                continue;
            }

            var next = record with { Paused = true, Revision = record.Revision + 1 };
            await SteeringLog.AppendAsync(target, next, cancellationToken).ConfigureAwait(false);
            var readers = await target.TryListReadersAsync(key.Channel, cancellationToken).ConfigureAwait(false);
            mayHaveMembers |= readers.Any(reader => reader.Name == key.Group);
        }

        if (mayHaveMembers)
        {
            await Task.Delay(GroupMember.NoticeTime, cancellationToken).ConfigureAwait(false);
        }
    }

    private static async Task<Dictionary<(string Channel, string Group), Decision>> ReadAsync(IChannelStore store, CancellationToken cancellationToken)
    {
        var decisions = new Dictionary<(string Channel, string Group), Decision>();
        if (await store.DescribeAsync(DurableChannels.Steering, ExactEnds.None, cancellationToken).ConfigureAwait(false) is null)
        {
            return decisions;
        }

        await foreach (var stored in new SourcePartition(store, DurableChannels.Steering, 0).ReadIntactAsync(cancellationToken).ConfigureAwait(false))
        {
            if (SteeringRecord.Parse(stored.Message.Payload.Span) is not { } record)
            {
                continue;
            }

            var key = (record.Channel, record.Group);
            var last = decisions.GetValueOrDefault(key, Decision.None(key));
            if (record.Revision > last.Record.Revision)
            {
                var isMove = record.Position?.Id != last.Record.Position?.Id;
                decisions[key] = new Decision(record, isMove ? last.ChangedAt : stored.StoredAt);
            }
        }

        return decisions;
    }

    /// <param name="Record">The record that applies.</param>
    /// <param name="ChangedAt">When the group was last paused or resumed, in microseconds; 0 if never.</param>
    private sealed record Decision(SteeringRecord Record, ulong ChangedAt)
    {
        public static Decision None((string Channel, string Group) key) => new(new SteeringRecord(key.Channel, key.Group), 0);
    }
}
