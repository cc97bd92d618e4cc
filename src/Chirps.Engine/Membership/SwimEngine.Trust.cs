using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Engine.Membership;

/// <content>Whom to believe. A member can be faulty or cut off, so what it reports about another one is often only a reason to check. Nothing here changes a status.</content>
public sealed partial class SwimEngine
{
    /// <summary>Returns whether a fact that does not come from its subject may be merged. If not, this node checks the member itself where that can help.</summary>
    private bool TryAcceptReport(MeshInstant now, scoped in WireFact fact, MemberRecord record, Peer source)
    {
        var key = fact.Key;
        var isNews = key > record.Key;
        var isAccusation = key.Rank is MemberStatus.Suspect or MemberStatus.Dead;

        // Only a process itself can announce that it has replaced another, or is running after its end.
        if (record.IsPresent && key.Generation > record.Key.Generation)
        {
            AskWhichProcessRuns(now, record, fact.Address);
            return false;
        }

        if (!record.IsPresent && isNews && key.Rank <= MemberStatus.Suspect)
        {
            _candidates.TryAdd(fact.Name, key, fact.Address);
            return false;
        }

        // A process that was cut off has found all members silent. Its accusations count only once it is a member again.
        if (isAccusation && !source.MayAccuse)
        {
            _counters.Drop(DropReason.UnheededAccusation);
            return false;
        }

        if (isAccusation && isNews && source.Record != _self && record.Status == MemberStatus.Alive && IsOftenAccused(now, record))
        {
            _counters.Drop(DropReason.UnheededAccusation);
            ForwardToAccused(now, fact, record);
            ProbeSoon(now, record);
            return false;
        }

        // The probe decides: an answer refutes the leave, and without one it counts (see ReportedLeaveOf).
        if (key.Rank == MemberStatus.Left && isNews && record.IsPresent)
        {
            _counters.Drop(DropReason.UnprovenLeave);
            record.Trust.ReportedLeave = (key, now);
            ProbeSoon(now, record);
            return false;
        }

        return true;
    }

    /// <summary>Returns what an accepted fact counts as: a death can count as a leave, or as a suspicion. Changes nothing.</summary>
    private Belief Interpret(MeshInstant now, scoped in WireFact fact, MemberRecord record, Peer source, bool isExchange)
    {
        var key = fact.Key;
        if (key.Rank == MemberStatus.Dead && ReportedLeaveOf(now, record, key) is { } leave)
        {
            // Other members had received its leave, and now it no longer answers.
            return new Belief(leave, Accuser: null);
        }

        var isRelayedDeath = key.Rank == MemberStatus.Dead && source.Record != record && source.Record != _self && record.IsPresent && key > record.Key;
        if (isRelayedDeath && isExchange)
        {
            // A death in a table may be long out of date (memberlist), so it starts a normal suspicion.
            return new Belief(key with { Rank = MemberStatus.Suspect }, source.Record);
        }

        // The report of one member is not enough: the accused can first answer this node.
        var accuser = fact.Accuser.IsEmpty ? null : _members.Find(fact.Accuser);
        return isRelayedDeath && !HadTimeToAnswer(now, record, key)
            ? new Belief(key with { Rank = MemberStatus.Suspect }, accuser, IsReportedDead: true)
            : new Belief(key, accuser);
    }

    /// <summary>Probes a suspect that another member has declared dead, and shortens its time to answer.</summary>
    private void VerifyReportedDeath(MeshInstant now, MemberRecord record)
    {
        if (record.Suspicion is { } suspicion)
        {
            suspicion.IsReportedDead = true;
            ArmSuspicion();
            ProbeSoon(now, record);
        }
    }

    /// <summary>Forwards an accusation, so that the member can answer the accuser, which perhaps cannot reach it.</summary>
    private void ForwardToAccused(MeshInstant now, scoped in WireFact fact, MemberRecord record)
    {
        if (TryTakeAnswer(now, record))
        {
            var buffer = BeginDatagram(Head(MessageKind.Gossip, 0), out var writer);
            fact.Write(ref writer);
            Post(buffer, writer.Written, Peer.Of(record), urgent: true);
        }
    }

    /// <summary>Whether another member reports such a high generation that the subject could not answer with a later one and would be excluded forever.</summary>
    private bool IsUnanswerable(scoped in WireFact fact, MemberRecord? record, Peer source) =>
        fact.Key.Generation.Value > TakenGenerationMax && source.Record != _self
        && (record is null || fact.Key.Generation > record.Key.Generation) && source.SenderHash != NameHasher.Of(fact.Name);

    /// <summary>Whether this node hears the member, and it has refuted so many accusations lately that another one proves nothing.</summary>
    private bool IsOftenAccused(MeshInstant now, MemberRecord record) =>
        record.Trust.Cleared.Count > RefutationsFree && now - record.Trust.Cleared.At < _accusationRetention && now - record.Probing.LastHeard < _settings.Period * (2 * _members.PresentCount);

    /// <summary>Whether a member that another one declared dead has been suspect and silent here for long enough to answer.</summary>
    private bool HadTimeToAnswer(MeshInstant now, MemberRecord record, FactKey death) =>
        record.Suspicion is { WasHeard: false } suspicion && death.Incarnation == record.Key.Incarnation && suspicion.ReportedDeadline + _ackLatency.Lateness <= now;

    /// <summary>What this node believes of a fact.</summary>
    /// <param name="Key">The key to merge.</param>
    /// <param name="Accuser">The member that counts as the accuser.</param>
    /// <param name="IsReportedDead">Whether the key is a suspicion in place of a death that another member has just declared.</param>
    private readonly record struct Belief(FactKey Key, MemberRecord? Accuser, bool IsReportedDead = false);
}
