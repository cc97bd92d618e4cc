using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Engine.Membership;

/// <content>Merging facts: the only way a member's status changes, for rumors and for this node's own findings alike.</content>
public sealed partial class SwimEngine
{
    /// <summary>The number of members from which handshakes and gossip are a noticeable load.</summary>
    private const int LargeMesh = 16;

    /// <summary>Applies this node's own finding about a member.</summary>
    private void ApplyOwn(MeshInstant now, MemberRecord subject, FactKey key) => Apply(
        now,
        new WireFact { Name = subject.NameUtf8, Key = key, Address = subject.Address, Accuser = _self.NameUtf8 },
        Peer.Of(_self),
        isExchange: false);

    /// <summary>Applies a fact as far as its source is believed.</summary>
    /// <remarks>
    /// The authority of the source is checked first; only then is the fact compared with the current one. The other way round, a claim that does not
    /// count could become the newest fact and be gossiped.
    /// </remarks>
    /// <param name="now">The current instant.</param>
    /// <param name="fact">The fact.</param>
    /// <param name="source">The member that sent it.</param>
    /// <param name="isExchange">Whether it is part of a whole table, where a death may be long out of date.</param>
    private void Apply(MeshInstant now, scoped in WireFact fact, Peer source, bool isExchange)
    {
        var record = _members.Find(fact.Name);
        if (IsUnanswerable(fact, record, source))
        {
            _counters.Drop(DropReason.Unanswerable);
        }
        else if (record == _self)
        {
            ApplyToSelf(now, fact, source);
        }
        else if (record is null)
        {
            ApplyToUnknown(now, fact, source, isExchange);
        }
        else if (source.Record == record || TryAcceptReport(now, fact, record, source))
        {
            var belief = Interpret(now, fact, record, source, isExchange);
            Merge(now, record, belief.Key, fact.Address, belief.Accuser, source);
            if (belief.IsReportedDead)
            {
                VerifyReportedDeath(now, record);
            }
        }
    }

    /// <summary>Merges a fact that is believed: the larger key wins (SWIM paper, section 4.2).</summary>
    private void Merge(MeshInstant now, MemberRecord record, FactKey key, MemberAddress address, MemberRecord? accuser, Peer source)
    {
        if (key > record.Key)
        {
            _counters.MergesApplied++;
            ReplaceFact(now, record, key, address, accuser);
        }
        else if (key == record.Key && key.Rank == MemberStatus.Suspect)
        {
            // The suspicion is known; another accuser shortens it.
            Confirm(now, record, accuser);
        }
        else
        {
            MergeStale(now, record, key, address, source);
        }
    }

    /// <summary>Handles a fact that is not newer than the known one.</summary>
    private void MergeStale(MeshInstant now, MemberRecord record, FactKey key, MemberAddress address, Peer source)
    {
        _counters.MergesStale++;
        if (key.Generation == record.Key.Generation && key.Incarnation == record.Key.Incarnation)
        {
            MergeAddress(now, record, key, address);
        }

        var hasWrongFact = record.Status == MemberStatus.Left || (record.Status == MemberStatus.Dead && key.Rank == MemberStatus.Alive);
        if (hasWrongFact && key < record.Key && source.Record != record)
        {
            // The source missed the end of the member and is informed, at most once per period (see AnswerWith).
            AnswerWith(now, record, source);
        }
    }

    /// <summary>
    /// Handles a different address under a known incarnation. It is an update if the member itself has not
    /// announced an address for that incarnation; otherwise two processes claim it.
    /// </summary>
    private void MergeAddress(MeshInstant now, MemberRecord record, FactKey key, MemberAddress address)
    {
        // The source of an accusation or an end may have missed that the member moved.
        if (key.Rank != MemberStatus.Alive)
        {
            return;
        }

        var isNews = record.IsAddressOld;
        record.IsAddressOld = false;
        if (address == record.Address)
        {
            return;
        }

        if (!isNews)
        {
            RaiseConflict(now, record, key.Generation, record.Address, address);
            return;
        }

        _members.Change(record, record.Key, address, now);
        Enqueue(record);
        Emit(now, MembershipChangeKind.Updated, record, record.Status);
    }

    private void ApplyToUnknown(MeshInstant now, scoped in WireFact fact, Peer source, bool isExchange)
    {
        // An accusation or an end does not add a member. An end is remembered, to correct peers that still believe in an earlier process of that name.
        if (fact.Key.Rank != MemberStatus.Alive)
        {
            _counters.MergesUnknown++;
            if (fact.Key.Rank == MemberStatus.Suspect)
            {
                // Other members relay the suspect's key-values only after their verdict, and this node asks for them in its next round.
                _statesAwaitedUntil = now + SwimFormulas.SuspicionMax(_settings, _members.PresentCount + _candidates.Count) + (2 * _settings.State.Interval);
            }
            else
            {
                _tombstones.Remember(fact.Name, fact.Key, fact.Address, now);
                _state.OpenDeparted(now, fact.Name, fact.Key.Generation);
            }

            return;
        }

        if (_tombstones.TryFind(fact.Name, now, out var end, out var address) && fact.Key <= end)
        {
            _counters.MergesStale++;
            AnswerTombstone(now, fact.Name, end, address, source);
            return;
        }

        var isFromSubject = source.SenderHash == NameHasher.Of(fact.Name);
        if (isFromSubject && MemberId.TryParse(fact.Name, out var id))
        {
            var wasAsked = _candidates.TryTake(fact.Name, out var candidate) && candidate.Attempts > 0;
            var record = Admit(now, id, fact.Key, fact.Address);
            if (wasAsked)
            {
                ExchangeStates(record);
            }
        }
        else if (!isFromSubject && !_candidates.TryAdd(fact.Name, fact.Key, fact.Address, isExchange ? null : IntroductionEnd(now)))
        {
            _counters.Drop(DropReason.TableFull);
        }
    }

    /// <summary>Adds a process that has answered itself as a member, if there is room.</summary>
    private MemberRecord? Admit(MeshInstant now, MemberId id, FactKey key, MemberAddress address)
    {
        // Only members that are gone are evicted. Otherwise invented names could displace live members.
        if (_members.IsFull && _members.OldestGone() is { } gone)
        {
            Forget(now, gone);
        }

        if (_members.IsFull)
        {
            _counters.Drop(DropReason.TableFull);
            return null;
        }

        var record = _members.Add(id, key, address, now);
        _tombstones.Forget(record.NameUtf8, now);
        _state.CloseDeparted(record.NameUtf8);
        _counters.MergesApplied++;
        _counters.MergesNew++;
        _probeList.Add(now, record);
        _state.Open(record.State);
        Emit(now, MembershipChangeKind.Joined, record, oldStatus: null);
        Enqueue(record, isToldToAll: true);
        return record;
    }

    /// <summary>Adds a reported process that has proved to be running, for the first time or again. Its address comes from the report until its own fact corrects it.</summary>
    private void AdmitCandidate(MeshInstant now, Candidates.Candidate candidate, Incarnation incarnation)
    {
        // The headers of a member that has moved keep an earlier incarnation (see BeginIncarnation). The address then belongs to the reported one.
        if (incarnation <= candidate.Key.Incarnation)
        {
            incarnation = candidate.Key.Incarnation;
        }

        var key = new FactKey(candidate.Key.Generation, incarnation, MemberStatus.Alive);
        var record = _members.Find(candidate.NameUtf8);
        if (record is null)
        {
            record = Admit(now, candidate.Id, key, candidate.Address);
        }
        else if (key > record.Key)
        {
            _counters.MergesApplied++;
            ReplaceFact(now, record, key, candidate.Address, accuser: null);
        }
        else
        {
            return;
        }

        record?.IsAddressOld = true;
        ExchangeStates(record);
    }

    /// <summary>Replaces the fact about a member with a newer one.</summary>
    private void ReplaceFact(MeshInstant now, MemberRecord record, FactKey key, MemberAddress address, MemberRecord? accuser)
    {
        var old = record.Key;
        var oldAddress = record.Address;
        var isNewProcess = key.Generation > old.Generation;
        if (isNewProcess)
        {
            if (record.IsPresent)
            {
                // Subscribers that release the resources of a process must see its end before the next one starts.
                old = ReportedLeaveOf(now, record, old) ?? old with { Rank = MemberStatus.Dead };
                EmitEnd(now, record, old);
            }

            // These values belong to the earlier process, which may have run elsewhere.
            record.Trust.ReportedLeave = null;
            record.Probing.LastAck = null;
            record.Probing.Rtt = default;
            record.Trust.CredentialHash = 0;
            record.Heartbeats.Clear();
        }

        if (key.Rank == MemberStatus.Alive)
        {
            record.Heartbeats.MarkAlive(now);
            // A later incarnation at the same address refutes an accusation, even one that did not arrive here.
            var hasRefuted = old.Rank == MemberStatus.Suspect || (old.Rank == MemberStatus.Alive && key.Incarnation > old.Incarnation && address == oldAddress);
            if (isNewProcess)
            {
                record.Trust.Cleared = default;
                record.Probing.Refuted = default;
            }
            else if (hasRefuted)
            {
                record.Trust.Cleared = (now - record.Trust.Cleared.At < _accusationRetention ? record.Trust.Cleared.Count + 1 : 1, now);
                record.Probing.Refuted = (record.Probing.Refuted.Count + 1, now);
                _refutations.Add(now, record.Id);
            }
        }

        // An incarnation and an address belong together, so each later incarnation brings its address. Only the member itself is authoritative: an accusation of the current incarnation
        // keeps the address, and one of a later incarnation sets it until an Alive fact provides another.
        var isAlive = key.Rank == MemberStatus.Alive;
        var isLater = isNewProcess || key.Incarnation > old.Incarnation;
        record.IsAddressOld = !isAlive && (isLater || record.IsAddressOld);
        record.Suspicion = null;
        record.Accuser = accuser == record ? null : accuser;
        _members.Change(record, key, isAlive || isLater ? address : oldAddress, now);
        if (isNewProcess)
        {
            // Before SetPresent: the new process must not count as ready because of the keys of the earlier one.
            _state.Renew(record.State, key.Generation);
        }

        _state.SetPresent(now, record.State, record.IsPresent);
        if (key.Rank == MemberStatus.Dead)
        {
            _state.RecordCrash(record.State);
        }

        if (key.Rank == MemberStatus.Suspect)
        {
            // After Change, which removes the suspect from the number of possible confirmers, and before ArmSuspicion, which reads the suspicion of every suspect.
            BeginSuspicion(now, record);
        }

        record.Probing.Unanswered = null;
        RecordAccusation(now, record);
        Enqueue(record, isToldToAll: key.Rank == MemberStatus.Left);
        ArmSuspicion();
        if (key.Rank == MemberStatus.Left)
        {
            Emit(now, MembershipChangeKind.Left, record, old.Rank);
        }
        else if (record.IsPresent && (isNewProcess || old.Rank >= MemberStatus.Dead))
        {
            Emit(now, MembershipChangeKind.Joined, record, old.Rank);
            _probeList.ScheduleFirstProbe(now, record);
            if (!isNewProcess)
            {
                // Probably a partition has healed, and the member knows others.
                ExchangeSoon(now, record);
            }
        }
        else if (key.Rank != old.Rank)
        {
            Emit(now, MembershipChangeKind.StatusChanged, record, old.Rank);
        }
        else if (record.Address != oldAddress)
        {
            Emit(now, MembershipChangeKind.Updated, record, old.Rank);
        }
    }

    /// <summary>Updates the accusation log to match the newest fact.</summary>
    private static void RecordAccusation(MeshInstant now, MemberRecord record)
    {
        switch (record.Status)
        {
            case MemberStatus.Alive:
                record.Accusations?.End(now, AccusationOutcome.Refuted, by: null);
                break;
            case MemberStatus.Suspect:
                (record.Accusations ??= new AccusationLog()).Begin(now, record.Key, record.Accuser?.Id);
                break;
            case MemberStatus.Dead:
                record.Accusations ??= new AccusationLog();
                record.Accusations.EndOrAdd(now, record.Key, AccusationOutcome.Dead, record.Accuser?.Id);
                break;
            default:
                record.Accusations?.End(now, AccusationOutcome.Left, by: null);
                break;
        }
    }

    /// <summary>The number of members that could confirm a suspicion: the alive ones without this node. A suspect does not count as alive.</summary>
    private int Confirmers => _members.CountOf(MemberStatus.Alive) - 1;

    private void BeginSuspicion(MeshInstant now, MemberRecord suspect)
    {
        var members = _members.PresentCount;
        suspect.Suspicion = new Suspicion(
            suspect.Accuser == _self && suspect.Probing.Unanswered is { } silent ? MeshInstant.Max(silent, now - QuietTime(now)) : now,
            suspect.Accuser,
            Confirmers,
            SwimFormulas.Confirmations(_settings, Confirmers),
            SwimFormulas.SuspicionMin(_settings, members),
            SwimFormulas.SuspicionMax(_settings, members))
        {
            NotBefore = suspect.Probing.LastAck is null ? suspect.KnownSince + StartGrace(now) : MeshInstant.Zero,
        };
    }

    /// <summary>Counts an independent accuser; only a new one is gossiped (Lifeguard paper).</summary>
    private void Confirm(MeshInstant now, MemberRecord suspect, MemberRecord? accuser)
    {
        if (accuser is not { IsPresent: true } || accuser == suspect || !suspect.Suspicion!.TryConfirm(accuser))
        {
            _counters.MergesStale++;
            return;
        }

        _counters.Confirmations++;
        suspect.Accusations?.Confirm(now, accuser.Id, isWitness: false);
        if (!SavesGossip || accuser == _self)
        {
            // Gossiped with the new accuser's name: each node counts an accuser once, so repeating the first one would shorten nothing.
            suspect.Accuser = accuser;
            Enqueue(suspect);
        }

        // The suspicion may have expired now. Advance declares the death, not this method: a datagram is being merged, and a later fact in it may refute the suspicion.
        if (DeadlineOf(suspect.Suspicion) <= now)
        {
            _deadlines.Set(SwimDeadline.Suspicion, now);
            return;
        }

        ArmSuspicion();
    }

    /// <summary>Removes dead and left members whose time is over, and keeps a tombstone of each. Present members are never removed.</summary>
    private void Reap(MeshInstant now)
    {
        // Backwards: Forget removes the record from the table.
        for (var index = _members.Count - 1; index >= 0 && _members.Count > _members.PresentCount; index--)
        {
            var record = _members.Records[index];
            if (!record.IsPresent && record != _self && now - record.Since >= _settings.TombstoneTime)
            {
                Forget(now, record);
            }
        }
    }

    private void Forget(MeshInstant now, MemberRecord record)
    {
        _counters.Reaped++;
        _members.Remove(record);
        _probeList.Remove(record);
        _gossip.Remove(record);
        _state.Close(record.State);
        _tombstones.Remember(record.NameUtf8, record.Key, record.Address, now);
    }

    /// <param name="subject">The member whose fact is spread.</param>
    /// <param name="isToldToAll">Whether the subject tells every member itself. It may then be enough to add the fact to other datagrams.</param>
    private void Enqueue(MemberRecord subject, bool isToldToAll = false)
    {
        var dropped = _gossip.Enqueue(subject, _members.Count);
        _counters.Drop(DropReason.GossipQueueFull, dropped);
        if (!isToldToAll || !SavesGossip)
        {
            ScheduleGossip();
        }
    }

    private void Emit(MeshInstant now, MembershipChangeKind kind, MemberRecord record, MemberStatus? oldStatus)
    {
        var accused = record.Status is MemberStatus.Suspect or MemberStatus.Dead;
        Emit(now, kind, record, record.ToMember(), oldStatus, accused ? record.Accuser?.Id : null);
    }

    /// <summary>Reports the end of a process that another one has replaced. The record is still that of the earlier one.</summary>
    private void EmitEnd(MeshInstant now, MemberRecord record, FactKey end) => Emit(
        now,
        end.Rank == MemberStatus.Left ? MembershipChangeKind.Left : MembershipChangeKind.StatusChanged,
        record,
        record.ToMember() with { Incarnation = end.Incarnation, Status = end.Rank, Since = now },
        record.Status,
        accuser: null);

    private void Emit(MeshInstant now, MembershipChangeKind kind, MemberRecord record, Member member, MemberStatus? oldStatus, MemberId? accuser)
    {
        var change = new MembershipChange(
            ++_version, kind, member, oldStatus, member.Status, accuser, record.Probing.LastAck is { } ack ? now - ack : null);
        if (!_events.Add(change))
        {
            _counters.Drop(DropReason.EventsFull);
        }
    }
}
