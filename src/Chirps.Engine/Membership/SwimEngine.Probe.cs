using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Engine.Membership;

/// <content>Probing, indirect probes for other members, and the consequences of silence.</content>
public sealed partial class SwimEngine
{
    /// <summary>The number of accusations a member may refute before this node pauses between them.</summary>
    private const int RefutationsFree = 2;

    private const int TimeoutSecondsMax = 60;

    /// <summary>How long refuted accusations count in favor of a member: longer than the pause of an accuser that cannot reach it.</summary>
    private static readonly TimeSpan _accusationRetention = TimeSpan.FromSeconds(5 * TimeoutSecondsMax);

    /// <summary>A suspicion lasts longer by this many times the current lateness of answers: the accusation must arrive, and the refutation must return.</summary>
    private const int LatenessFactor = 3;

    /// <summary>The rest of a period for a helper's ping, after the requester has waited for the direct ack.</summary>
    private TimeSpan HelpTimeout => _settings.Period - _settings.RttTimeout;

    /// <summary>Reports a new connection to a member. A suspect is told of its suspicion at once, because the earlier connection may have lost that news.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="peer">The member; an unknown one is ignored.</param>
    public void Connected(MeshInstant now, MemberId peer)
    {
        BeginInput(now);
        if (_members.Find(peer) is { Status: MemberStatus.Suspect } suspect)
        {
            Send(Head(MessageKind.Gossip, 0), Peer.Of(suspect), urgent: true, suspect);
        }
    }

    private void StartProbeRound(MeshInstant now)
    {
        // The verdict comes at the end of the period and not earlier: until then an ack through a helper counts (SWIM paper, section 3.1).
        FailProbes(now);

        // Scaled by the health after the verdict, so that a node that gets no answers slows down at once (Lifeguard paper, "self-awareness").
        _deadlines.Set(SwimDeadline.ProbeRound, now + ScaleTimeout(_settings.Period));
        _health.BeginPeriod();
        _heartbeat++;
        PingCandidates(now);
        if (NextTarget(now) is not { } target)
        {
            return;
        }

        // A node that suspects itself probes one member at a time: to a node that is cut off, all members are silent.
        var most = _health.SuspectsSelf ? 1 : _round.Probes.Length;
        var longest = TimeSpan.Zero;
        for (var index = 0; target is not null; index++)
        {
            _round.Probes[index].Begin(now, target, ++_sequence);
            _probeList.RecordProbe(now, target, _sequence);
            Ping(Peer.Of(target), target.NameUtf8, target.Key.Generation, _sequence);
            var timeout = target.Probing.Rtt.Timeout(_settings.RttTimeoutMin, _settings.RttTimeout);
            if (timeout > longest)
            {
                longest = timeout;
            }

            target = index + 1 < most ? _probeList.NextUrgent() : null;
        }

        _deadlines.Set(SwimDeadline.IndirectProbe, now + ScaleTimeout(longest));
    }

    private void FailProbes(MeshInstant now)
    {
        foreach (var probe in _round.Probes)
        {
            if (probe.Target?.Status == MemberStatus.Left)
            {
                // It announced its leave during the probe and has stopped since. That is not a failure.
                probe.Abandon();
            }
        }

        if (!_round.IsRunning)
        {
            return;
        }

        _health.ProbesFailed(_round.HelperCount);
        foreach (var probe in _round.Probes)
        {
            if (probe.Target is { } target)
            {
                FailProbe(now, probe, target);
            }
        }
    }

    /// <summary>Records that this node can receive. If it had blamed itself for a silence, the period continues at the normal pace, with the full time for answers from now on.</summary>
    private void EndSilence(MeshInstant now)
    {
        if (!_health.RecordDatagram())
        {
            return;
        }

        ScheduleNoLaterThan(SwimDeadline.IndirectProbe, now + ScaleTimeout(_settings.RttTimeout));
        ScheduleNoLaterThan(SwimDeadline.ProbeRound, now + ScaleTimeout(_settings.Period));
        EndSelfSuspicion(now);
    }

    /// <summary>Restarts suspicions that would expire the moment this node trusts itself again, because those members had no chance to refute them.</summary>
    private void EndSelfSuspicion(MeshInstant now)
    {
        for (var index = 0; index < _members.Suspects.Count && !_health.SuspectsSelf; index++)
        {
            var suspicion = _members.Suspects[index].Suspicion!;
            if (suspicion.Deadline <= now)
            {
                suspicion.Restart(now);
            }
        }

        ArmSuspicion();
    }

    private void ScheduleNoLaterThan(SwimDeadline deadline, MeshInstant latest)
    {
        if (_deadlines[deadline] > latest)
        {
            _deadlines.Set(deadline, latest);
        }
    }

    private MemberRecord? NextTarget(MeshInstant now)
    {
        Reap(now);
        if (!_detector.ProbesEveryone)
        {
            SpreadHeartbeats(now);
            CheckHeartbeats(now);
            return _probeList.NextUrgent();
        }

        var target = _probeList.Next(now, _members.PresentCount - 1, out var next);
        if (target is null && next is { } turn)
        {
            ScheduleNoLaterThan(SwimDeadline.ProbeRound, turn);
        }

        return target;
    }

    private void RequestIndirectProbes(MeshInstant now)
    {
        MeshInstant? begun = null;
        foreach (var probe in _round.Probes)
        {
            if (probe.Target is not { } target)
            {
                continue;
            }

            begun ??= probe.Start;

            // Helpers are asked only after a second ping had its time: each of them costs four datagrams.
            if (!probe.IsIndirect && now - probe.Start >= ScaleTimeout(_settings.RttTimeout))
            {
                RequestIndirectProbes(now, probe, target);
            }

            // With the same sequence number, so that any of the answers counts.
            probe.LastPing = now;
            Ping(Peer.Of(target), target.NameUtf8, probe.KeyAtStart.Generation, probe.Sequence);
        }

        if (begun is { } start)
        {
            RepeatPings(now, start);
        }
    }

    /// <summary>Pings again halfway to the end of the period, while an answer can still arrive in time.</summary>
    /// <remarks>A lost datagram is much more likely than a crash, and each false accusation costs the whole cluster more datagrams than these.</remarks>
    private void RepeatPings(MeshInstant now, MeshInstant begun)
    {
        var help = begun + ScaleTimeout(_settings.RttTimeout);
        if (now < help)
        {
            _deadlines.Set(SwimDeadline.IndirectProbe, help);
        }
        else if (_deadlines[SwimDeadline.ProbeRound] is { } end && end - now > _settings.RttTimeoutMin)
        {
            _deadlines.Set(SwimDeadline.IndirectProbe, now + ((end - now) / 2));
        }
    }

    /// <summary>Asks k other members to probe the target (SWIM paper, section 3.1).</summary>
    private void RequestIndirectProbes(MeshInstant now, ProbeCycle probe, MemberRecord target)
    {
        probe.BecomeIndirect();
        foreach (var helper in _picker.Pick(now, _settings.IndirectProbes, PeerFilter.Alive, _self, target))
        {
            probe.AddHelper(helper);
            var message = Head(MessageKind.PingRequest, probe.Sequence);
            message.TargetName = target.NameUtf8;
            message.TargetGeneration = probe.KeyAtStart.Generation;

            // The helper may not know the target, or may know another address.
            message.TargetAddress = target.Address;
            Send(message, Peer.Of(helper), urgent: true);
            _counters.PingRequestsSent++;
        }
    }

    private void SucceedProbe(MeshInstant now, ProbeCycle probe)
    {
        _pauses = 0;
        probe.Target!.Probing.LastAck = now;
        probe.Target.Probing.Unanswered = null;
        probe.Target.Probing.AccusationsWithheld = 0;
        if (probe.Target.Trust.ReportedLeave is { } leave && leave.Key > probe.Target.Key && now - leave.At < _settings.LeaveTimeout)
        {
            // A member answers until its leave is complete, and by then the gossip about it has ended.
            probe.Target.Probing.LastProbe = (now, Rounds: 0);
        }

        var suspectedSelf = _health.SuspectsSelf;
        _health.ProbeSucceeded();
        if (suspectedSelf)
        {
            EndSelfSuspicion(now);
        }

        _counters.ProbesSucceeded++;
        EndProbe(probe.End(now, succeeded: true));

        // Members with other evidence against them do not wait for the end of the period.
        if (_probeList.HasUrgent && !_round.IsRunning)
        {
            _deadlines.Set(SwimDeadline.ProbeRound, now);
        }
    }

    private void FailProbe(MeshInstant now, ProbeCycle probe, MemberRecord target)
    {
        var key = probe.KeyAtStart;
        _counters.ProbesFailed++;
        EndProbe(probe.End(now, succeeded: false));
        if (WithholdsAccusation(now, target))
        {
            // This process was slow during the probe, so the silence may be its own fault. The target is probed again.
            _probeList.TryAddUrgent(target);
            return;
        }

        if (now - target.Probing.Refuted.At < PauseAfterRefutations(target))
        {
            _counters.VerdictsWithheld++;
            return;
        }

        if (target.Status == MemberStatus.Alive && IsEarlyToAccuse(now, probe, target))
        {
            // The suspicion will count from the first failure, see QuietTime.
            target.Probing.Unanswered ??= now;
            _probeList.TryAddUrgent(target);
            ProbeSilentHelpers(now, probe);
            return;
        }

        // About the incarnation that was probed: a member that has refuted another accusation meanwhile is alive, and this one is stale.
        ApplyOwn(now, target, key with { Rank = MemberStatus.Suspect });
        CountHelperReports(now, probe, target);
    }

    /// <summary>Whether a silent member is probed once more before it is accused.</summary>
    private bool IsEarlyToAccuse(MeshInstant now, ProbeCycle probe, MemberRecord target)
    {
        if (target.Probing.Unanswered is { } since)
        {
            return AccusesLate && now + _settings.Period - since <= QuietTime(now);
        }

        // If some helpers did not answer either, datagrams were lost or a node is slow.
        return AccusesLate || probe.HelperCount == 0 || probe.NackCount < probe.HelperCount;
    }

    /// <summary>Returns how long this node refrains from accusing a member that has refuted accusations. The time grows while only this node cannot reach it.</summary>
    /// <remarks>
    /// Otherwise a member that reaches only some of the others would alternate between suspect and alive several times a
    /// second. When it crashes, the members that do reach it accuse it at once.
    /// </remarks>
    private static TimeSpan PauseAfterRefutations(MemberRecord member) => member.Probing.Refuted.Count <= RefutationsFree
        ? TimeSpan.Zero
        : TimeSpan.FromSeconds(Math.Min(TimeoutSecondsMax, 2 << Math.Min(member.Probing.Refuted.Count - RefutationsFree, 10)));

    /// <summary>Counts each helper that got no answer either as a confirmation: it probed over its own path.</summary>
    private void CountHelperReports(MeshInstant now, ProbeCycle probe, MemberRecord target)
    {
        if (target.Suspicion is not { } suspicion || probe.HelperCount == 0)
        {
            return;
        }

        var answers = new HelperAnswer[probe.HelperCount];
        for (var index = 0; index < answers.Length; index++)
        {
            var (helper, nacked) = probe.HelperAt(index);
            answers[index] = new HelperAnswer(helper.Id, nacked);
            if (nacked && helper.IsPresent && suspicion.TryConfirm(helper))
            {
                _counters.Confirmations++;
                target.Accusations?.Confirm(now, helper.Id, isWitness: true);
            }
        }

        ProbeSilentHelpers(now, probe);

        target.Accusations?.SetHelpers(answers);
        if (!suspicion.IsConfirmed)
        {
            // Probed again together with the silent helpers, this time with other helpers.
            ProbeSoon(now, target);
        }

        ArmSuspicion();
    }

    /// <summary>Probes the helpers that did not answer either: several members may be gone.</summary>
    private void ProbeSilentHelpers(MeshInstant now, ProbeCycle probe)
    {
        for (var index = 0; index < probe.HelperCount; index++)
        {
            if (probe.HelperAt(index) is { Nacked: false } silent)
            {
                ProbeSoon(now, silent.Helper);
            }
        }
    }

    private void EndProbe(ProbeReport report)
    {
        if (!_round.IsRunning)
        {
            _deadlines.Stop(SwimDeadline.IndirectProbe);
        }

        _reports.Add(report);
    }

    /// <summary>Probes a member out of turn, at once if no probe is running.</summary>
    private void ProbeSoon(MeshInstant now, MemberRecord member)
    {
        if (!IsLeaving && !_round.Includes(member) && _probeList.TryAddUrgent(member) && !_round.IsRunning)
        {
            _deadlines.Set(SwimDeadline.ProbeRound, now);
        }
    }

    private void Ping(Peer target, ReadOnlySpan<byte> name, Generation generation, uint sequence)
    {
        var message = Head(MessageKind.Ping, sequence);
        message.TargetName = name;
        message.TargetGeneration = generation;
        Send(message, target, urgent: true);
        _ackLatency.Sent(sequence, _now);
        _counters.PingsSent++;
    }

    /// <summary>Returns a duration stretched for the current state: longer while this node is in poor health, or while answers are late.</summary>
    private TimeSpan ScaleTimeout(TimeSpan duration) => Math.Max(_health.Scale(duration) / duration, _ackLatency.Factor) * duration;

    private void OnPing(MeshInstant now, scoped in SwimMessage message, Peer sender)
    {
        if (message.TargetGeneration != _self.Key.Generation || !_self.Id.Is(message.TargetName))
        {
            // An ack must not keep an identity alive that is not running here. The requester learns at once that it is gone.
            var answer = Head(MessageKind.WrongIdentity, message.Sequence);
            answer.TargetName = message.TargetName;
            answer.TargetGeneration = message.TargetGeneration;
            Send(answer, sender, urgent: true, _self);
            _counters.WrongIdentitiesSent++;
            return;
        }

        // Only members are probed, so a sender that names this process by its generation considers it alive.
        _exclusion = null;

        // Counts as a probe by this node, with two exceptions. A new member pings all others at once, and then none would probe
        // it for a round. And a node in poor health needs acks to its own pings to recover.
        if (_health.Score == 0 && sender.Record is { } prober && prober.Key.Generation == message.SenderGeneration && now - prober.Since > _introductionTime)
        {
            _probeList.RecordProbe(now, prober, message.Sequence);
        }

        Acknowledge(sender, message.Sequence);
    }

    private void Acknowledge(Peer to, uint sequence)
    {
        Send(Head(MessageKind.Ack, sequence), to, urgent: true);
        _counters.AcksSent++;
    }

    private void OnPingRequest(MeshInstant now, scoped in SwimMessage message, Peer sender)
    {
        var target = _members.Find(message.TargetName);

        // In a large mesh, a new member that is slow would get a handshake from each helper that it has not reached yet.
        if (target == _self || (target is null && CandidateFactor > 1))
        {
            return;
        }

        var id = target?.Id ?? default;

        // The target need not be a member here: helpers are also asked for a new process that no member has added yet (see AskHelpersToPing).
        if ((id.IsDefault && !MemberId.TryParse(message.TargetName, out id)) || sender.Id.IsDefault)
        {
            return;
        }

        var probe = new RelayedProbe(
            ++_sequence, id, message.TargetGeneration, sender.Id, sender.Address, message.Sequence,
            now + NackDelay(sender.Record), now + HelpTimeout, Nacked: false);
        if (!_relayedProbes.TryAdd(probe))
        {
            _counters.Drop(DropReason.TooManyHelps);
            return;
        }

        _deadlines.Set(SwimDeadline.RelayedProbe, _relayedProbes.Next);
        Ping(new Peer(target, id, message.TargetAddress), message.TargetName, message.TargetGeneration, probe.Sequence);
    }

    /// <summary>Returns when to report that no ack arrived: late enough for an ack, and early enough for the report to arrive within the requester's period.</summary>
    private TimeSpan NackDelay(MemberRecord? asker)
    {
        var delay = HelpTimeout * _settings.NackShare;
        var latest = HelpTimeout - (asker?.Probing.Rtt.Bound ?? TimeSpan.Zero);
        var earliest = HelpTimeout / 2;
        if (latest >= delay)
        {
            return delay;
        }

        return latest > earliest ? latest : earliest;
    }

    private void OnAck(MeshInstant now, scoped in SwimMessage message, Peer sender)
    {
        _ackLatency.Answered(message.Sequence, now, sender.SenderHash);

        // One counter numbers all pings of this node, whatever their purpose. So an ack matches at most one of the cases below.
        if (_relayedProbes.TryTake(message.Sequence, message.SenderName, message.SenderGeneration, out var helped))
        {
            _deadlines.Set(SwimDeadline.RelayedProbe, _relayedProbes.Next);

            // From the target of a probe for another member: relayed with that member's own number.
            Acknowledge(new Peer(_members.Find(helped.Requester), helped.Requester, helped.RequesterAddress), helped.RequesterSequence);
            return;
        }

        if (sender.Record is not { } record)
        {
            _counters.Drop(DropReason.LateAnswer);
            return;
        }

        // The member hears this node, and so its refutation. It may never ping, because the pings that it gets count as its probes.
        if (_exclusion?.Held.Generation <= _self.Key.Generation)
        {
            _exclusion = null;
        }

        // The member answers this node again, so its next silence counts at once (see PauseAfterRefutations).
        record.Probing.Refuted = default;
        record.Probing.Unanswered = null;
        if (record.IsPresent && _candidates.Count > 0 && _candidates.TryConfirmByHelper(message.Sequence, record.Id, out var candidate))
        {
            AdmitCandidate(now, candidate, candidate.Key.Incarnation);
            return;
        }

        if (_round.Find(message.Sequence) is { } probe && probe.IsAnsweredBy(record, message.SenderGeneration))
        {
            if (record == probe.Target)
            {
                // Only from the target's own ack: through a helper it would be the time of two paths.
                // After a second ping it is uncertain which one the ack answers. The one that gives a plausible time is used.
                var sinceLast = now - probe.LastPing;
                record.Probing.Rtt = record.Probing.Rtt.With(sinceLast >= record.Probing.Rtt.Smoothed / 2 ? sinceLast : now - probe.Start);
            }

            SucceedProbe(now, probe);
        }
        else if (!_leave.TryAcknowledge(message.Sequence, record))
        {
            _counters.Drop(DropReason.LateAnswer);
        }
    }

    private void OnNack(scoped in SwimMessage message, Peer sender)
    {
        if (sender.Record is null || _round.Find(message.Sequence)?.TryNack(sender.Record) != true)
        {
            _counters.Drop(DropReason.LateAnswer);
        }
    }

    /// <summary>Handles the news that another process uses the probed address, so the probed one is gone.</summary>
    private void OnWrongIdentity(MeshInstant now, scoped in SwimMessage message)
    {
        if (_round.Find(message.Sequence) is not { Target: { } target } probe
            || message.TargetGeneration != probe.KeyAtStart.Generation || !target.Id.Is(message.TargetName))
        {
            return;
        }

        var key = probe.KeyAtStart;
        EndProbe(probe.End(now, succeeded: false));
        if (target.Key.Generation == key.Generation && target.IsPresent)
        {
            // Without a suspicion first: unlike silence, this answer cannot result from packet loss.
            ApplyOwn(now, target, target.Key with { Rank = MemberStatus.Dead });
        }
    }

    /// <summary>Reports to each requester that its target has not answered (Lifeguard paper), and probes the target itself next.</summary>
    /// <remarks>
    /// The helper's own probe confirms a real crash within a period or two. If only the requester's path is lossy, there is no confirmation.
    /// In a large mesh the nack is enough: during the <see cref="QuietTime"/>, each helper would involve further ones.
    /// </remarks>
    private void SendNacks(MeshInstant now)
    {
        while (_relayedProbes.TryTakeNack(now, out var probe))
        {
            Send(Head(MessageKind.Nack, probe.RequesterSequence), new Peer(_members.Find(probe.Requester), probe.Requester, probe.RequesterAddress), urgent: true);
            _counters.NacksSent++;
            if (!SavesGossip && _members.Find(probe.Target) is { Status: MemberStatus.Alive } target && target.Key.Generation == probe.TargetGeneration)
            {
                ProbeSoon(now, target);
            }
        }

        _deadlines.Set(SwimDeadline.RelayedProbe, _relayedProbes.Next);
    }

    private void ExpireSuspicions(MeshInstant now)
    {
        // Backwards: a death removes the suspect from the list.
        for (var index = _members.Suspects.Count - 1; index >= 0; index--)
        {
            var suspect = _members.Suspects[index];
            var suspicion = suspect.Suspicion!;
            if (DeadlineOf(suspicion) <= now)
            {
                suspicion.RepeatIfHeard(now);
            }

            if (DeadlineOf(suspicion) <= now && suspicion.WasPinged)
            {
                _counters.DeathsDeclared++;
                ApplyOwn(now, suspect, suspect.Key with { Rank = MemberStatus.Dead });
            }
            else if (suspicion.NextPing <= now)
            {
                // A refutation may have been lost on the way here. This ping carries the suspicion, and its ack repeats the refutation.
                suspicion.CountPing();
                suspicion.Postpone(TimeSpan.Zero, now + _settings.RttTimeout);
                Ping(Peer.Of(suspect), suspect.NameUtf8, suspect.Key.Generation, ++_sequence);
                RequestNews(now, suspect);
            }
        }

        ArmSuspicion();
    }

    /// <summary>Asks some members whether they have received the suspect's refutation, which may have been lost only on its way here.</summary>
    /// <remarks>
    /// With the pings alone, 20 % packet loss still led to one live member among 30 being declared dead per hour: the
    /// refutation had left all gossip queues before it reached every member.
    /// </remarks>
    private void RequestNews(MeshInstant now, MemberRecord suspect)
    {
        foreach (var other in _picker.Pick(now, SavesGossip ? 1 : _settings.IndirectProbes, PeerFilter.Alive, _self, suspect))
        {
            Send(Head(MessageKind.Gossip, 0, MessageFlags.RequestNews), Peer.Of(other), urgent: true, suspect);
        }
    }

    /// <summary>Answers a request about a suspect with a newer fact: a refutation, or a death that gossip did not deliver.</summary>
    private void OnNewsRequest(scoped in SwimMessage message, Peer sender)
    {
        var facts = message.Facts;
        if (SwimCodec.TryNextFact(ref facts, out var fact) && _members.Find(fact.Name) is { } record && record.Key > fact.Key)
        {
            _counters.StaleAnswers++;
            Send(Head(MessageKind.Gossip, 0), sender, urgent: true, record);
        }
    }

    /// <summary>Returns when a suspect is declared dead. Later while answers are late, because a refutation is late too.</summary>
    private MeshInstant DeadlineOf(Suspicion suspicion)
    {
        if (suspicion.IsReportedDead)
        {
            return suspicion.ReportedDeadline + _ackLatency.Lateness;
        }

        var deadline = _health.SuspectsSelf ? suspicion.SelfSuspectDeadline : suspicion.Deadline;
        return MeshInstant.Max(deadline + (_ackLatency.Lateness * LatenessFactor), suspicion.NotBefore);
    }

    private void ArmSuspicion()
    {
        MeshInstant? next = null;
        var allowance = OverloadAllowance(_now);

        // Over all suspects each time: their deadlines change with confirmations, with the members left to confirm, with doubt, and with this node's health.
        for (var index = 0; index < _members.Suspects.Count && !IsLeaving; index++)
        {
            var suspicion = _members.Suspects[index].Suspicion!;
            suspicion.Expect(Confirmers);
            suspicion.AllowForOverload(allowance);
            var deadline = suspicion.NextPing is { } call && call < DeadlineOf(suspicion) ? call : DeadlineOf(suspicion);
            next = next is { } earliest && earliest <= deadline ? earliest : deadline;
        }

        _deadlines.Set(SwimDeadline.Suspicion, next);
    }
}
