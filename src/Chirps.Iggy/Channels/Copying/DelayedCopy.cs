using Chirps.Channels.Stores;
using Chirps.Channels.Timed;
using Chirps.Channels.Timed.Core;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.Copying;

/// <summary>Keeps a copy from reviving delayed messages that were canceled or forwarded. All methods throw <see cref="StoreException"/> if a store fails.</summary>
internal static class DelayedCopy
{
    /// <summary>Returns which records of a day a store that is in use may get. It would forward a message before the record that has ended it arrives.</summary>
    public static async Task<Func<IggyMessage, bool>> SelectWaitingAsync(IChannelStore source, string channel, CancellationToken cancellationToken)
    {
        var waiting = new WaitingSet();
        await foreach (var (offset, _, record) in new SourcePartition(source, channel, 0).ReadIntactAsync(cancellationToken).ConfigureAwait(false))
        {
            DelayedRecords.Apply(waiting, record.Id, offset, record.UserHeaders.Span, record.Payload.Span);
        }

        return record => DelayedRecords.IdOf(record.Id, record.UserHeaders.Span) is not { } id || waiting.Contains(id);
    }

    /// <summary>Deletes the days that an earlier run has copied, and that the source has finished since. Their copies lack the last records.</summary>
    public static async Task RemoveFinishedDaysAsync(IChannelStore source, IChannelStore target, CancellationToken cancellationToken)
    {
        var copied = TimedChannels.DaysAmong(await target.ListAsync(cancellationToken).ConfigureAwait(false));
        var remaining = copied.Length == 0 ? [] : TimedChannels.DaysAmong(await source.ListAsync(cancellationToken).ConfigureAwait(false));

        // A store that has finished a day has begun a later one.
        foreach (var channel in copied.Except(remaining).Where(day => remaining is [.., var last] && day < last).Select(TimedChannels.Of))
        {
            // A day that nodes have written to in the target stays.
            if (await new TargetPartition(target, channel, 0).FindLastAsync(cancellationToken).ConfigureAwait(false) is { SourceOffset: not null })
            {
                await target.DeleteAsync(channel, cancellationToken).ConfigureAwait(false);
            }
        }
    }
}
