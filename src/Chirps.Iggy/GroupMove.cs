namespace Chirps.Iggy.Durable;

/// <summary>The effect of <see cref="IDurableChannels.MoveGroupAsync"/>.</summary>
/// <param name="Repeated">The number of messages before the group's former position that it gets now.</param>
/// <param name="Skipped">The number of unprocessed messages that it no longer gets.</param>
/// <param name="IsExact">If not, both numbers are upper limits, because some keys are further than others.</param>
/// <param name="HasHandledMarks">Whether the store can have marks that make handlers skip repeated messages; see <see cref="GroupMoveSettings.ClearHandled"/>.</param>
public sealed record GroupMove(ulong Repeated, ulong Skipped, bool IsExact, bool HasHandledMarks)
{
    /// <summary>On PostgreSQL, how many of the repeated messages may have no mark, because they are older than <c>KeepHandled</c> or the marks are cleared. Otherwise 0.</summary>
    public ulong Unmarked { get; init; }
}

/// <summary>Options of <see cref="IDurableChannels.MoveGroupAsync"/>.</summary>
/// <param name="IsPreview">Only counts the messages, and changes nothing. The group may be running.</param>
/// <param name="ClearHandled">On PostgreSQL, deletes all marks that <c>TryMarkHandledAsync</c> has made for the group, so that its handlers do their work again.</param>
public readonly record struct GroupMoveSettings(bool IsPreview = false, bool ClearHandled = false);
