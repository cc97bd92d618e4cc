using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Engine.Membership;

/// <content>Facts about this node: refuting rumors, and starting new incarnations.</content>
public sealed partial class SwimEngine
{
    private void ApplyToSelf(MeshInstant now, scoped in WireFact fact, Peer source)
    {
        var key = fact.Key;

        // This process cannot refute a later generation: nothing it sends is newer.
        if (key.Generation > _self.Key.Generation)
        {
            OnLaterGenerationOfSelf(now, fact, source);
            return;
        }

        if (key.Rank == MemberStatus.Dead && key.Generation == _self.Key.Generation)
        {
            WithdrawAccusations(now);
        }

        // An Alive fact above this node's own is overruled too: while it stands, other members consider everything this node sends about itself outdated.
        if (key > _self.Key)
        {
            RecordExclusion(now, fact);
            Refute(now, key, _members.Find(fact.Accuser), source);
            return;
        }

        _counters.MergesStale++;
        if (key.Generation == _self.Key.Generation && key.Incarnation == _self.Key.Incarnation)
        {
            // A process has one address in each incarnation (see Move), so this is another process with the same identity.
            if (key.Rank == MemberStatus.Alive && fact.Address != _self.Address)
            {
                RaiseConflict(now, _self, key.Generation, _self.Address, fact.Address);
            }
        }
        else if (key.Rank != MemberStatus.Alive)
        {
            // About an earlier incarnation or process: the source has missed the later one.
            AnswerWith(now, _self, source);
        }
    }

    /// <summary>Changes the address of this node. It is announced under a new incarnation, because only the newest fact of a member about itself counts.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="address">The new address.</param>
    public void Move(MeshInstant now, MemberAddress address)
    {
        now = BeginInput(now);
        if (address == _self.Address)
        {
            return;
        }

        BeginIncarnation(now, _self.Key.Incarnation, address);
        Enqueue(_self);
        GossipToSome(now, except: null);
    }

    /// <summary>Refutes a rumor about this node with a higher incarnation, sent at once to the accuser and to k other members.</summary>
    /// <remarks>
    /// SWIM paper, section 4.2; the incarnation rises to max(own, rumor) + 1 in one step (memberlist). When the counter is exhausted, the process
    /// takes a new identity: the next generation. A leaving process raises its incarnation too, and stays Left.
    /// </remarks>
    private void Refute(MeshInstant now, FactKey rumor, MemberRecord? accuser, Peer source)
    {
        BeginIncarnation(now, rumor.Incarnation, _self.Address);
        _health.Refuted();
        _refutations.Add(now, _self.Id);
        _counters.Refutations++;
        (_self.Accusations ??= new AccusationLog()).Begin(now, rumor, accuser?.Id ?? source.Record?.Id);
        _self.Accusations.End(now, AccusationOutcome.Refuted, by: null);
        Enqueue(_self);
        Send(Head(MessageKind.Gossip, 0), source, urgent: false, _self);
        if (accuser is not null && accuser != source.Record && accuser != _self)
        {
            Send(Head(MessageKind.Gossip, 0), Peer.Of(accuser), urgent: false, _self);
        }

        GossipToSome(now, except: accuser ?? source.Record);
    }

    /// <summary>
    /// Withdraws this node's accusations after another member reported it dead. It was cut off, so the members it found silent are
    /// probably alive. They are no longer gossiped as suspect or dead, and their suspicions restart.
    /// </summary>
    /// <remarks>Otherwise the accusations would count as soon as this node is a member again, and healthy members would be declared dead.</remarks>
    private void WithdrawAccusations(MeshInstant now)
    {
        foreach (var record in _members.Records)
        {
            if (record.Status is MemberStatus.Suspect or MemberStatus.Dead)
            {
                _gossip.Remove(record);
                record.Suspicion?.Restart(now);
            }
        }

        ArmSuspicion();
    }

    /// <summary>Starts a new incarnation of this node, higher than its current one and a given one.</summary>
    /// <remarks>
    /// Datagram headers contain no address. They carry the newest incarnation until the process moves. From then on they stay at
    /// the last incarnation of the first address, and only facts carry later ones: a member
    /// that missed the move would combine the old address with an incarnation from a header, and spread both.
    /// </remarks>
    private void BeginIncarnation(MeshInstant now, Incarnation other, MemberAddress address)
    {
        var key = NextIncarnation(_self.Key, other);
        var isAddressKnown = address == _self.Address && _headerIncarnation == _self.Key.Incarnation;
        if (isAddressKnown || key.Generation != _self.Key.Generation)
        {
            _headerIncarnation = key.Incarnation;
        }

        _members.Change(_self, key, address, now);
    }

    /// <summary>Returns the key for the incarnation after the current one and a given one, or for the next generation when the counter is exhausted.</summary>
    private FactKey NextIncarnation(FactKey key, Incarnation other)
    {
        if (other.Value != uint.MaxValue)
        {
            return key with { Incarnation = new Incarnation(Math.Max(key.Incarnation.Value, other.Value) + 1) };
        }

        var next = new Generation(key.Generation.Value + 1);
        _state.RenameOwn(_now, next);
        return key with { Generation = next, Incarnation = default };
    }

    /// <summary>Sends the newest fact about this node to some members at once. The others receive it by gossip.</summary>
    private void GossipToSome(MeshInstant now, MemberRecord? except)
    {
        foreach (var other in _picker.Pick(now, _settings.IndirectProbes, PeerFilter.Alive, _self, except))
        {
            Send(Head(MessageKind.Gossip, 0), Peer.Of(other), urgent: false, _self);
        }
    }
}
