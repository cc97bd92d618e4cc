using System.Collections.Concurrent;

namespace Chirps.SignalR.Remote;

/// <summary>The changes of groups that found no connection while a member was dead. That member may only be cut off, and have the connection. Thread-safe.</summary>
/// <remarks>
/// Such a call cannot fail instead: a crashed member stays dead for hours, and applications often name connections that have closed.
/// Removals are sent when the member is back. Additions are only reported, because a late one could undo a removal by another instance.
/// </remarks>
internal sealed class MissedGroupChanges(BackplaneLog log)
{
    private const int RemovalsMax = 1000;

    private readonly ConcurrentDictionary<(NodeId Id, ulong Generation), Changes> _missed = new();
    private readonly ConcurrentDictionary<Changes, bool> _sending = new();

    /// <summary>Sends a removal to a member, and repeats that only while it is wanted.</summary>
    public delegate Task Sender(NodeId member, Frame removal, Func<bool> isWanted);

    public void Add(Frame change, IEnumerable<MemberInfo> members)
    {
        foreach (var dead in members.Where(static member => member.State == MemberState.Dead))
        {
            var changes = _missed.GetOrAdd((dead.Id, dead.Generation), static _ => new());
            if (change.Kind == FrameKind.Join)
            {
                changes.HasAdditions = true;
            }
            else if (changes.Removals.Count < RemovalsMax)
            {
                changes.Removals[(change.Target, change.Text)] = change;
            }
            else
            {
                changes.HasLostRemovals = true;
            }
        }
    }

    /// <summary>Forgets the removal that an addition replaces.</summary>
    public void Forget(Frame addition)
    {
        // Values and Keys would take all locks of their dictionaries, for every addition.
        foreach (var changes in _missed.Select(static one => one.Value).Concat(_sending.Select(static one => one.Key)))
        {
            changes.Removals.TryRemove((addition.Target, addition.Text), out _);
        }
    }

    /// <summary>Sends the removals for the members that are back, and forgets those for processes that have ended.</summary>
    public void SendDue(IEnumerable<MemberInfo> members, Sender send)
    {
        foreach (var (process, _) in _missed)
        {
            var state = members.Where(member => (member.Id, member.Generation) == process).Select(static member => member.State).FirstOrDefault(MemberState.Left);
            if (state == MemberState.Dead)
            {
                continue;
            }

            _missed.TryRemove(process, out var changes);
            if (changes is not null && state != MemberState.Left)
            {
                _ = SendAsync(process.Id, changes, send);
            }
        }
    }

    private async Task SendAsync(NodeId member, Changes changes, Sender send)
    {
        _sending[changes] = true;
        if (changes.HasLostRemovals)
        {
            log.LogRemovalsLost(member, RemovalsMax);
        }

        if (changes.HasAdditions)
        {
            log.LogAdditionsLost(member);
        }

        await Task.WhenAll(changes.Removals.Select(one => send(member, one.Value, () => changes.Removals.ContainsKey(one.Key)))).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _sending.TryRemove(changes, out _);
    }

    private sealed class Changes
    {
        public ConcurrentDictionary<(string Connection, string? Group), Frame> Removals { get; } = new();

        public bool HasLostRemovals { get; set; }

        public bool HasAdditions { get; set; }
    }
}
