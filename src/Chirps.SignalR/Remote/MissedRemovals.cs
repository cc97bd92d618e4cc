using System.Collections.Concurrent;

namespace Chirps.SignalR.Remote;

/// <summary>The removals from groups that found no connection while a member was dead. That member may only be cut off, and have the connection. Thread-safe.</summary>
/// <remarks>Such a call cannot fail instead: a crashed member stays dead for hours, and applications often remove connections that have closed.</remarks>
internal sealed class MissedRemovals(BackplaneLog log)
{
    private const int OfMemberMax = 1000;

    private readonly ConcurrentDictionary<(NodeId Id, ulong Generation), ConcurrentDictionary<(string Connection, string? Group), Frame>> _missed = new();

    public void Add(Frame removal, IEnumerable<MemberInfo> members)
    {
        foreach (var dead in members.Where(static member => member.State == MemberState.Dead))
        {
            var ofMember = _missed.GetOrAdd((dead.Id, dead.Generation), static _ => new());
            if (ofMember.Count < OfMemberMax)
            {
                ofMember[(removal.Target, removal.Text)] = removal;
            }
        }
    }

    /// <summary>Forgets the removal that an addition replaces.</summary>
    public void Forget(Frame addition)
    {
        foreach (var (_, ofMember) in _missed)
        {
            ofMember.TryRemove((addition.Target, addition.Text), out _);
        }
    }

    /// <summary>Returns the removals for the members that are back, and forgets those for processes that have ended.</summary>
    public List<(NodeId Member, Frame Removal)> TakeDue(IEnumerable<MemberInfo> members)
    {
        var due = new List<(NodeId, Frame)>();
        foreach (var (process, _) in _missed)
        {
            var state = members.Where(member => (member.Id, member.Generation) == process).Select(static member => member.State).FirstOrDefault(MemberState.Left);
            if (state == MemberState.Dead)
            {
                continue;
            }

            _missed.TryRemove(process, out var ofMember);
            if (ofMember is not null && state != MemberState.Left)
            {
                if (ofMember.Count >= OfMemberMax)
                {
                    log.LogRemovalsLost(process.Id, OfMemberMax);
                }

                due.AddRange(ofMember.Values.Select(removal => (process.Id, removal)));
            }
        }

        return due;
    }
}
