using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Engine.Membership;

/// <content>Joining and leaving.</content>
public sealed partial class SwimEngine
{
    /// <summary>Joins the cluster through seeds. Asks them until one answers, with backoff and jitter. Can be called again with more seeds.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="seeds">The addresses of members; this node's own is ignored. They also serve to find the cluster again after a partition.</param>
    /// <exception cref="InvalidOperationException">The node is leaving; nothing changed.</exception>
    public void Join(MeshInstant now, IReadOnlyList<MemberAddress> seeds)
    {
        ArgumentNullException.ThrowIfNull(seeds);
        if (IsLeaving)
        {
            throw new InvalidOperationException("A leaving node cannot join. Start a new one with a higher generation.");
        }

        now = BeginInput(now);
        if (_seeds.Add(seeds, _self.Address))
        {
            AskSeeds(now);
        }
    }

    /// <summary>Joins through addresses that running nodes have recently recorded elsewhere, and forgets those of the previous call.</summary>
    /// <remarks>Without any, this node counts as joined, after a moment for its former members to answer. It still waits for other seeds, whose nodes may write no records.</remarks>
    /// <param name="now">The current instant.</param>
    /// <param name="recorded">The addresses of other nodes, in the order to try them.</param>
    public void JoinRecorded(MeshInstant now, IReadOnlyList<MemberAddress> recorded)
    {
        ArgumentNullException.ThrowIfNull(recorded);
        now = BeginInput(now);
        if (IsLeaving)
        {
            return;
        }

        _seeds.ReplaceRecorded(recorded, _self.Address);
        if (recorded.Count == 0)
        {
            if (_seeds.HasOnlyFormer)
            {
                _aloneFrom ??= now + _rejoinTime;
            }

            return;
        }

        _aloneFrom = null;
        AskSeeds(now);
    }

    /// <summary>Leaves the cluster. Notifies each member until it acknowledges, since only the node itself can announce its leave. Keep driving the engine until <see cref="HasLeft"/>.</summary>
    /// <remarks>The node stops probing and accusing but still answers. A second call has no effect.</remarks>
    /// <param name="now">The current instant.</param>
    public void Leave(MeshInstant now)
    {
        now = BeginInput(now);
        if (IsLeaving)
        {
            return;
        }

        OfferLastWrites(now);

        // Counted before the change, after which this node itself is no longer present.
        var others = _members.PresentCount - 1;
        _members.Change(_self, _self.Key with { Rank = MemberStatus.Left }, _self.Address, now);
        _leave.Begin(++_sequence, others, Math.Min(_settings.LeaveAcks, others));
        _round.Abandon();
        _deadlines.Stop(SwimDeadline.ProbeRound);
        _deadlines.Stop(SwimDeadline.IndirectProbe);
        _deadlines.Stop(SwimDeadline.Suspicion);
        _deadlines.Stop(SwimDeadline.AntiEntropy);
        _deadlines.Stop(SwimDeadline.Healing);
        _deadlines.Stop(SwimDeadline.Join);
        _deadlines.Stop(SwimDeadline.StateRound);
        _deadlines.Set(SwimDeadline.LeaveEnd, now + _settings.LeaveTimeout);

        // Queued as well, so that every datagram carries the leave, even acks: an announcement may be lost.
        Enqueue(_self);
        AnnounceLeave(now);
    }

    /// <summary>Offers the latest writes to every member, unless the rounds after them are complete. After this process has ended, they cannot be fetched.</summary>
    private void OfferLastWrites(MeshInstant now)
    {
        _state.Share(now);
        if (_stateRounds > 0)
        {
            OfferStateToAll(roomKept: _members.Count);
        }
    }

    private void AskSeeds(MeshInstant now)
    {
        ForgetFormer(now);
        if (_seeds.Count == 0)
        {
            return;
        }

        var count = Math.Min(Seeds.PerAttempt, _seeds.Count);
        for (var asked = 0; asked < count; asked++)
        {
            AskSeed(_seeds.Next());
        }

        _deadlines.Set(SwimDeadline.Join, now + _seeds.NextDelay());
    }

    private void AskSeed(MemberAddress seed)
    {
        _counters.JoinsSent++;
        if (_seeds.NeedsProof(seed))
        {
            AskWhoIsAt(seed);
            return;
        }

        Send(Head(MessageKind.Join, ++_sequence), Peer.At(seed), urgent: false, _self);
    }

    private void AnnounceLeave(MeshInstant now)
    {
        if (HasLeft)
        {
            return;
        }

        _leave.Announced();
        var records = _members.Records;
        for (var index = 0; index < records.Count && _outbox.Room > 0; index++)
        {
            if (records[index].IsPresent && !_leave.Knows(records[index]))
            {
                Send(Head(MessageKind.Leave, _leave.Sequence, MessageFlags.RequestAck), Peer.Of(records[index]), urgent: false, _self);
            }
        }

        _deadlines.Set(SwimDeadline.LeaveRetry, now + _settings.LeaveRetry);
    }
}
