using System.Numerics;
using Chirps.Engine.State;
using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Engine.Membership;

/// <content>Synchronizing the key-values of all members: summaries, digests, deltas.</content>
/// <remarks>
/// Scuttlebutt with the roles of chitchat's SYN, SYN-ACK and ACK. After a change, each gossip interval has a round that compares with
/// some random members; otherwise there is one comparison per interval of the state settings. A comparison starts with the whole digest
/// if it fits into a datagram and something has changed, else with one hash per bucket of names, which costs little when all agree.
/// The key-values of a present member come from the member itself: other members only report that there are newer ones. They answer for members that are gone, and for those this node cannot reach;
/// the owner's signature then proves what it wrote.
/// </remarks>
public sealed partial class SwimEngine
{
    private const int CollectionsPerGrace = 16;

    /// <summary>In the sequence number of a comparison: the sender asks each owner itself. Nodes of 0.1.0 write 0, and are sent the key-values of all members.</summary>
    private const uint AsksOwners = 1;

    /// <summary>How often a node asks for the key-values of a member that has crashed, or was gone before the node joined.</summary>
    private const int DepartedRequestsMax = 8;

    /// <summary>How often it asks again while the answer is not proven: the owner may have signed, and the member that answered may have omitted the signature.</summary>
    private const int UnprovenRequestsMax = 4;

    /// <summary>An owner that was asked and has been silent for this long is unreachable: relayed key-values count until it can be reached.</summary>
    private static readonly TimeSpan _ownerTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How long key-values relayed by a member are ignored after it relayed some without their owner's signature.</summary>
    private static readonly TimeSpan _unprovenPause = TimeSpan.FromSeconds(10);

    /// <summary>Each round multiplies the holders by the fanout plus one; two more rounds make up for losses.</summary>
    private void ScheduleStateRounds() => ScheduleStateRounds((BitOperations.Log2((uint)_members.PresentCount) / 2) + 3, MeshInstant.Max(_now, _lastStateRound + GossipInterval));

    /// <summary>Where the owner offers a write to all, one later round is enough to find lost datagrams. A node that still lacks the write then has another.</summary>
    private void ScheduleRepairRound() => ScheduleStateRounds(1, _now + (2 * GossipInterval));

    private void ScheduleStateRounds(int rounds, MeshInstant soon)
    {
        _stateRounds = Math.Max(_stateRounds, rounds);
        if (!IsLeaving && (_deadlines[SwimDeadline.StateRound] is not { } due || due > soon))
        {
            _deadlines.Set(SwimDeadline.StateRound, soon);
        }
    }

    private void CompareStates(MeshInstant now)
    {
        var isActive = _stateRounds > 0;
        _stateRounds -= isActive ? 1 : 0;
        _lastStateRound = now;
        _state.Share(now);
        if (SavesGossip && _offeredVersion != _state.Own.SharedVersion)
        {
            _offeredVersion = _state.Own.SharedVersion;
            OfferStateToAll(roomKept: _settings.State.Fanout);
        }

        var interval = _stateRounds > 0 ? GossipInterval : _settings.State.Interval * (0.75 + (0.5 * _random.NextDouble()));
        _deadlines.Set(SwimDeadline.StateRound, now + interval);
        if (!isActive && _state.Bytes == 0 && !_state.MissesDeparted)
        {
            return;
        }

        // After a change the digest itself, which saves a round trip. Without changes, and where it does not fit, one hash for each bucket.
        foreach (var peer in _picker.Pick(now, isActive ? _settings.State.Fanout : 1, PeerFilter.Alive, _self))
        {
            if (!isActive || !TrySendWholeDigest(now, Peer.Of(peer)))
            {
                SendSummary(MessageKind.StateSummary, MessageFlags.None, _state.Buckets, Peer.Of(peer));
                AskForDeparted(now, Peer.Of(peer));
            }
        }
    }

    /// <param name="roomKept">The room in the outbox that later datagrams need.</param>
    private void OfferStateToAll(int roomKept)
    {
        var records = _members.Records;
        for (var index = 0; index < records.Count && _outbox.Room > roomKept; index++)
        {
            if (records[index].IsPresent && records[index] != _self)
            {
                OfferState(records[index]);
            }
        }
    }

    /// <summary>Exchanges key-values with a new member that has answered this node, and so knows it. Each has missed the offers of the other.</summary>
    private void ExchangeStates(MemberRecord? member)
    {
        if (member is not null && SavesGossip)
        {
            SendDigest(Peer.Of(member), member.State, AsksOwners);
            OfferState(member);
        }
    }

    /// <summary>Tells a member the version of this node's key-values. It asks for what it lacks.</summary>
    private void OfferState(MemberRecord to) => SendDigest(Peer.Of(to), _self.State, AsksOwners, MessageFlags.RequestTable);

    private void SendSummary(MessageKind kind, MessageFlags flags, ReadOnlySpan<uint> buckets, Peer to)
    {
        var buffer = BeginDatagram(Head(kind, AsksOwners, flags), out var writer);
        foreach (var bucket in buckets)
        {
            writer.WriteUInt32(bucket);
        }

        Post(buffer, writer.Written, to, urgent: false);
    }

    private bool TrySendWholeDigest(MeshInstant now, Peer to)
    {
        // The fields before the digests: header, cluster, generation, name, sequence (see SwimCodec).
        var room = _settings.DatagramBytesMax - SwimCodec.HeaderBytes - 8 - 8 - 1 - _self.NameUtf8.Length - 4;
        foreach (var node in _state.Nodes)
        {
            room -= WireDigest.FixedBytes + node.NameUtf8.Length;
            if (room < 0)
            {
                return false;
            }
        }

        var buffer = BeginDatagram(Head(MessageKind.StateDigest, AsksOwners, MessageFlags.RequestTable), out var writer);
        foreach (var node in _state.Nodes)
        {
            if (_state.IsShared(now, node))
            {
                DigestFor(to, node).Write(ref writer);
            }
        }

        Post(buffer, writer.Written, to, urgent: false);
        return true;
    }

    /// <summary>Answers a summary with digests of the nodes in the buckets that differ. Starts at a random node, so that the limit does not always omit the same ones.</summary>
    private void OnStateSummary(MeshInstant now, scoped in SwimMessage message, Peer sender)
    {
        var differing = DifferingBuckets(message.Body, _state.Buckets);
        var nodes = _state.Nodes;
        var start = differing == 0 ? 0 : _random.Next(nodes.Count);
        var index = 0;
        for (var sent = 0; sent < _settings.State.DatagramsPerAnswer && differing != 0 && index < nodes.Count; sent++)
        {
            var buffer = BeginDatagram(Head(MessageKind.StateDigest, AsksOwners, MessageFlags.RequestTable), out var writer);
            for (; index < nodes.Count; index++)
            {
                var node = nodes[(start + index) % nodes.Count];
                if ((differing >> StateCodec.BucketOf(node.NameHash) & 1) == 0 || !_state.IsShared(now, node))
                {
                    continue;
                }

                if (WireDigest.FixedBytes + node.NameUtf8.Length > writer.Room)
                {
                    break;
                }

                DigestFor(sender, node).Write(ref writer);
            }

            Post(buffer, writer.Written, sender, urgent: false);
        }
    }

    private static ulong DifferingBuckets(ReadOnlySpan<byte> summary, ReadOnlySpan<uint> own)
    {
        var differing = 0UL;
        for (var bucket = 0; bucket < StateCodec.Buckets; bucket++)
        {
            differing |= StateCodec.BucketAt(summary, bucket) == own[bucket] ? 0 : 1UL << bucket;
        }

        return differing;
    }

    /// <summary>
    /// Answers a digest with the key-values its sender lacks of this node and of those that are gone. If requested, adds
    /// digests of what the sender can get elsewhere and of what this node lacks.
    /// </summary>
    private void OnStateDigest(MeshInstant now, scoped in SwimMessage message, Peer sender)
    {
        _plan.Begin();
        var mayAnswer = (message.Flags & MessageFlags.RequestTable) != 0;
        var asksOwners = message.Sequence == AsksOwners;
        var buffer = BeginDatagram(Head(MessageKind.StateDigest, AsksOwners), out var answer);
        var head = answer.Written;
        var digests = message.Body;
        while (StateCodec.TryNextDigest(ref digests, out var digest))
        {
            if (StateOf(digest.Name, digest.Generation, out var owner) is not { } node || !_state.IsShared(now, node))
            {
                continue;
            }

            if (owner == _self && sender.Record is { } reader)
            {
                reader.Sync.OwnVersionHeld = digest.MaxVersion;
            }

            // The owner of a key-value answers for it. So a peer gets from this node what this node wrote, and what is left of members that are gone.
            // For anything else it asks the owner, and so does this node, as long as the owner can be reached.
            var isOwners = owner is not null && owner == sender.Record;
            var lacks = node.MaxVersion < digest.MaxVersion || (node.IsRelayed && isOwners);
            if (lacks && SavesGossip && node.MaxVersion > 0 && node.GoneSince is null && !IsOutOfReach(now, owner!))
            {
                ScheduleRepairRound();
            }

            // So, for one digest:
            //   written here, or by a member that is gone, and the peer has less of it    send what it lacks
            //   the peer has more of a reachable member                                   ask that member
            //   the peer has more of an unreachable one                                   ask the peer
            //   any other difference, if the peer requested an answer                     answer with this node's digest
            if (owner == _self || (node.MaxVersion > digest.MaxVersion && !isOwners && node.CanBePassedOn && (node.GoneSince is not null || !asksOwners)))
            {
                _plan.Add(node, digest, isRelayed: owner != _self);
            }
            else if (lacks && !isOwners && node.GoneSince is null && !IsOutOfReach(now, owner!))
            {
                AskOwner(now, owner!);
            }
            else if (lacks && !isOwners && node.GoneSince is null)
            {
                // A request as sent by a node of 0.1.0: for the key-values themselves.
                SendDigest(sender, node, 0);
            }
            else if (mayAnswer && node.MaxVersion != digest.MaxVersion && WireDigest.FixedBytes + digest.Name.Length <= answer.Room)
            {
                DigestFor(sender, node).Write(ref answer);
            }
        }

        if (answer.Written > head)
        {
            Post(buffer, answer.Written, sender, urgent: false);
        }
        else
        {
            _outbox.Return(buffer);
        }

        SendDeltas(now, sender);
    }

    /// <summary>Asks a member for its own key-values. If it stays silent, a ping finds out whether it can be reached.</summary>
    private void AskOwner(MeshInstant now, MemberRecord owner)
    {
        if (owner.Sync.LastStateAsk is { } last && now - last < GossipInterval)
        {
            return;
        }

        owner.Sync.LastStateAsk = now;
        SendDigest(Peer.Of(owner), owner.State, AsksOwners);
        if (owner.Sync.SilentSince is null)
        {
            owner.Sync.SilentSince = now;
        }
        else
        {
            Ping(Peer.Of(owner), owner.NameUtf8, owner.Key.Generation, ++_sequence);
        }
    }

    private static bool IsOutOfReach(MeshInstant now, MemberRecord owner) => owner.Sync.SilentSince is { } since && now - since >= _ownerTimeout;

    /// <summary>Asks for the key-values of members that have crashed, or were gone before this node joined. Summaries cover only present members.</summary>
    private void AskForDeparted(MeshInstant now, Peer to)
    {
        if (!_state.MissesDeparted)
        {
            return;
        }

        var buffer = BeginDatagram(Head(MessageKind.StateDigest, AsksOwners), out var writer);
        var head = writer.Written;
        _state.MissesDeparted = false;
        foreach (var node in _state.Nodes)
        {
            var requests = node switch
            {
                { MaxVersion: 0 } => DepartedRequestsMax,
                { IsUnverified: true } when _state.CanVerify => UnprovenRequestsMax,
                { HasCrashed: true } => DepartedRequestsMax,
                _ => 0,
            };
            if (node.GoneSince is null || node.Requests >= requests || !_state.IsShared(now, node))
            {
                continue;
            }

            _state.MissesDeparted = true;

            // A member that was only slow returns soon, and would have to replace a relayed copy as a whole.
            var mayReturn = node.HasCrashed && now - node.GoneSince < _ownerTimeout;
            if (!mayReturn && WireDigest.FixedBytes + node.NameUtf8.Length <= writer.Room)
            {
                node.Requests++;
                var digest = node.IsUnverified || node.IsPartial || node.NeedsAll ? EmptyDigestOf(node) : DigestOf(node);
                digest.Write(ref writer);
            }
        }

        if (writer.Written > head)
        {
            Post(buffer, writer.Written, to, urgent: false);
        }
        else
        {
            _outbox.Return(buffer);
        }
    }

    private void SendDigest(Peer to, NodeState node, uint sequence, MessageFlags flags = MessageFlags.None)
    {
        var buffer = BeginDatagram(Head(MessageKind.StateDigest, sequence, flags), out var writer);
        DigestFor(to, node).Write(ref writer);
        Post(buffer, writer.Written, to, urgent: false);
    }

    /// <summary>Returns the state of a process, and its record while it is in the table.</summary>
    private NodeState? StateOf(ReadOnlySpan<byte> name, Generation generation, out MemberRecord? record)
    {
        record = _members.Find(name);
        var node = record?.State ?? _state.FindDeparted(name);
        return node?.Generation == generation ? node : null;
    }

    private void SendDeltas(MeshInstant now, Peer to)
    {
        _plan.Sort();
        for (var sent = 0; sent < _settings.State.DatagramsPerAnswer && _plan.HasNext; sent++)
        {
            var buffer = BeginDatagram(Head(MessageKind.StateDelta, 0), out var writer);
            if (_plan.TryFill(ref writer))
            {
                Post(buffer, writer.Written, to, urgent: false);
                _counters.StateDeltasSent++;
            }
            else
            {
                _outbox.Return(buffer);
            }
        }

        if (_plan.HasRest && to.Record is { } record && (record.Sync.LastTransfer is not { } last || now - last >= _settings.State.Interval || HasArrived(record)))
        {
            record.Sync.LastTransfer = now;
            Transfer(to);
            record.Sync.TransferEnd = _plan.EndOf(_state.Own);
        }
    }

    /// <summary>Whether a peer has the last transfer and can take the next one. Otherwise a copy of the one in transit would follow.</summary>
    private static bool HasArrived(MemberRecord record) => record.Sync.TransferEnd > 0 && record.Sync.OwnVersionHeld >= record.Sync.TransferEnd;

    private void Transfer(Peer to)
    {
        _plan.Rewind();
        var length = StateCodec.TransferHeadBytes + _plan.RestBytes;
        var bytes = new byte[(int)Math.Min(length, _settings.State.TransferBytesMax)];
        var writer = new ByteWriter(bytes);
        WriteTransferHead(ref writer, MessageKind.StateDelta, MessageFlags.None);
        if (_plan.TryFill(ref writer, isLargest: true))
        {
            QueueTransfer(to, bytes.AsMemory(0, writer.Written));
        }
    }

    private void MergeStates(MeshInstant now, ReadOnlySpan<byte> deltas, Peer source)
    {
        var isNews = false;
        while (StateCodec.TryNextDelta(ref deltas, out var delta))
        {
            if (StateOf(delta.Name, delta.Generation, out var owner) is not { } node || owner == _self || !_state.IsShared(now, node))
            {
                continue;
            }

            var isFromOwner = owner is not null && owner == source.Record;
            if (!isFromOwner && node.GoneSince is null && !IsOutOfReach(now, owner!))
            {
                // Any member can send a delta in another's name, so this is only a hint.
                if (delta.MaxVersion > node.MaxVersion)
                {
                    AskOwner(now, owner!);
                }

                continue;
            }

            if (!isFromOwner && source.Record is { Sync.LastUnproven: { } last } && now - last < _unprovenPause)
            {
                // Verifying signatures takes time, so a member that relayed unsigned key-values must pause.
                _counters.Drop(DropReason.StateUnproven);
                continue;
            }

            var before = node.MaxVersion;
            switch (isFromOwner ? _state.Merge(now, node, delta) : _state.MergeRelayed(now, node, delta))
            {
                case StateMerge.Applied:
                    _counters.StateDeltasApplied++;
                    _counters.StatesProven += node.IsProven ? 1 : 0;
                    break;
                case StateMerge.Gap:
                    _counters.Drop(DropReason.StateGap);
                    break;
                case StateMerge.OverQuota:
                    _counters.Drop(DropReason.StateOverQuota);
                    break;
                case StateMerge.Unproven:
                    _counters.Drop(DropReason.StateUnproven);
                    if (source.Record is { } relay)
                    {
                        relay.Sync.LastUnproven = now;
                        _state.ReportUnproven(node, relay.Id);
                    }

                    break;
                default:
                    break;
            }

            // Each member fetches its first copy itself, see ExchangeStates.
            isNews |= node.MaxVersion > before && (before > 0 || !SavesGossip);
        }

        if (isNews && SavesGossip)
        {
            ScheduleRepairRound();
        }
        else if (isNews)
        {
            ScheduleStateRounds();
        }
    }

    /// <summary>Returns how far this node's copy of a state reaches, as sent to a peer. For the owner itself, relayed key-values do not count: it sends everything again.</summary>
    private static WireDigest DigestFor(Peer to, NodeState node)
    {
        var needsAll = to.Record?.State == node ? node.IsRelayed : node.NeedsAll;
        return needsAll ? EmptyDigestOf(node) : DigestOf(node);
    }

    /// <summary>Returns a digest that requests all key-values of a node, whatever is stored of them.</summary>
    private static WireDigest EmptyDigestOf(NodeState node) => new() { Name = node.NameUtf8, Generation = node.Generation };

    private static WireDigest DigestOf(NodeState node) => new()
    {
        Name = node.NameUtf8,
        Generation = node.Generation,
        LastGcVersion = node.LastGcVersion,
        MaxVersion = node.SharedVersion,
    };

    private byte[] BeginDatagram(scoped in SwimMessage head, out ByteWriter writer)
    {
        var buffer = _outbox.Rent();
        writer = new ByteWriter(buffer.AsSpan(0, _settings.DatagramBytesMax));
        SwimCodec.WriteHead(ref writer, head);
        return buffer;
    }
}
