using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>Schedules probes: each member is probed one round after the last probe between the two, whichever of them began it.</summary>
/// <remarks>
/// A round has as many periods as there are other members. The SWIM paper (section 4.3) iterates over a shuffled list instead,
/// which costs each pair two probes per round. Here it is one, and a crash is detected
/// as fast: every survivor probes the member within a round of its last message. Members with other evidence against them (a lost connection, a failed probe on behalf of another member) go first.
/// </remarks>
/// <param name="self">The hash of this node's name.</param>
/// <param name="period">The length of a period.</param>
/// <param name="random">The random number generator.</param>
internal sealed class ProbeList(ulong self, TimeSpan period, SeededRandom random)
{
    /// <summary>The maximum number of members waiting to be probed out of turn.</summary>
    public const int UrgentMax = 16;

    private readonly List<MemberRecord> _members = [];
    private readonly List<MemberRecord> _urgent = new(UrgentMax);

    /// <summary>Whether a member is waiting to be probed out of turn.</summary>
    public bool HasUrgent => _urgent.Count > 0;

    /// <summary>Adds a member.</summary>
    public void Add(MeshInstant now, MemberRecord member)
    {
        ScheduleFirstProbe(now, member);
        _members.Add(member);
    }

    /// <summary>Schedules the first probe of a new or returned member within a round.</summary>
    /// <remarks>
    /// The delay is derived from both names: the same for both members of a pair, and different for each pair. All members learn of a new one
    /// at once. Without the delay they would all probe it immediately, and then not at all for a round.
    /// </remarks>
    public void ScheduleFirstProbe(MeshInstant now, MemberRecord member) =>
        member.Probing.LastProbe = (now, ShareOf(member, 0));

    /// <summary>Removes a member.</summary>
    public void Remove(MemberRecord member)
    {
        _urgent.Remove(member);
        _members.Remove(member);
    }

    /// <summary>Records a probe between this node and a member, in either direction.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="member">The other member.</param>
    /// <param name="sequence">The sequence number of the ping.</param>
    public void RecordProbe(MeshInstant now, MemberRecord member, uint sequence)
    {
        // The next turn is a round later, plus or minus a quarter, derived from a number that both know. So turns that coincided, because no member answered for a while, drift apart again.
        var rounds = 0.75 + (ShareOf(member, sequence) / 2);

        // Slightly different for both, or they would ping each other at the same instant. The difference is small, so that one takes over soon when the other is silent.
        member.Probing.LastProbe = (now + (period * ((random.NextDouble() - 0.5) / 2)), rounds);
    }

    /// <summary>Schedules a member before all others, once.</summary>
    /// <returns>Whether it was added: not if it is already waiting, or too many are.</returns>
    public bool TryAddUrgent(MemberRecord member)
    {
        if (_urgent.Count >= UrgentMax || _urgent.Contains(member))
        {
            return false;
        }

        _urgent.Add(member);
        return true;
    }

    /// <summary>Returns the member whose turn it is.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="others">The number of other members, which is the number of periods in a round.</param>
    /// <param name="next">When the next turn is, if none is due.</param>
    /// <returns>The member, alive or suspect, or <see langword="null"/> when none is due.</returns>
    public MemberRecord? Next(MeshInstant now, int others, out MeshInstant? next)
    {
        next = null;
        if (NextUrgent() is { } urgent)
        {
            return urgent;
        }

        MemberRecord? first = null;
        foreach (var member in _members)
        {
            // A silent member stays due, because its probe out of turn may have found no room, or been abandoned.
            var turn = member.Probing.Unanswered ?? (member.Probing.LastProbe.At + (period * others * member.Probing.LastProbe.Rounds));
            if (member.IsPresent && (next is null || turn < next))
            {
                (first, next) = (member, turn);
            }
        }

        return next <= now ? first : null;
    }

    /// <summary>Takes the next member that is waiting out of turn.</summary>
    /// <returns>The member, or <see langword="null"/> when none is waiting.</returns>
    public MemberRecord? NextUrgent()
    {
        // Members that are not suspect yet go first: when many crash at once, each should be detected before any is confirmed.
        _urgent.RemoveAll(static member => !member.IsPresent);
        if (_urgent.Count == 0)
        {
            return null;
        }

        var next = Math.Max(0, _urgent.FindIndex(static member => member.Status == MemberStatus.Alive));
        var urgent = _urgent[next];
        _urgent.RemoveAt(next);
        return urgent;
    }

    /// <summary>Returns a number from 0 to 1 that is the same for both members of a pair.</summary>
    private double ShareOf(MemberRecord member, uint sequence) => (double)NameHasher.Mix(NameHasher.Mix(sequence) ^ self ^ member.State.NameHash) / ulong.MaxValue;
}
