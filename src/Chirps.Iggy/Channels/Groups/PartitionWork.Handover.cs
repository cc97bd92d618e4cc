namespace Chirps.Channels.Groups;

/// <content>A partition cannot move before its running handlers have ended, so it serves other keys until then.</content>
internal sealed partial class PartitionWork
{
    /// <summary>The messages that ran when the handover was requested, and still do; <see langword="null"/> before that.</summary>
    private HashSet<WorkItem>? _awaited;

    /// <summary>The keys whose last message was slow. Their next one would probably delay the handover too.</summary>
    private HashSet<ulong>? _leftToNext;

    /// <summary>Whether the member stops. If its process is then killed, as after a grace period, the running messages are not to blame.</summary>
    public bool IsLeaving { get; set; }

    /// <summary>Whether no further message starts.</summary>
    public bool IsDraining => _awaited is { Count: 0 };

    /// <summary>Starts messages only until the given ones have ended. With none, drains at once.</summary>
    public void ServeUntilEnded(IEnumerable<WorkItem> running)
    {
        _awaited = [.. running];
        _leftToNext ??= [];
    }

    /// <summary>Records that an attempt has ended, or that the partition may move without it.</summary>
    public void StopAwaiting(WorkItem item)
    {
        _awaited?.Remove(item);
        if (item.Key.IsBlocked && item.Attempts == 0)
        {
            _leftToNext?.Add(item.Key.Hash);
        }
    }
}
