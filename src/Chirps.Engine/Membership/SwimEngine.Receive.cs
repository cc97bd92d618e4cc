using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Engine.Membership;

/// <content>Receiving datagrams.</content>
public sealed partial class SwimEngine
{
    /// <summary>Processes a received datagram. Never throws, whatever the input; a refused one is counted and changes nothing.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="from">The source. An authenticated id must match the sender that the datagram names.</param>
    /// <param name="datagram">The datagram; not retained.</param>
    public void Receive(MeshInstant now, PeerSource from, ReadOnlySpan<byte> datagram)
    {
        now = BeginInput(now);
        if (!SwimCodec.TryRead(datagram, out var message, out var fault))
        {
            _counters.Reject(fault);
            return;
        }

        if ((RefusalOf(message, from) ?? ConflictOf(now, message, from)) is { } reason)
        {
            _counters.Drop(reason);
            return;
        }

        _counters.Receive(message.Kind, datagram.Length);
        if (message.Kind == MessageKind.AntiEntropy && !AcceptsTable(from, message.SenderName, message.Facts, message.Flags))
        {
            return;
        }

        // Facts first: if a ping carries a suspicion about this node, its ack then already refutes it.
        ApplyFacts(now, message.Facts, SourceOf(message, from), isExchange: message.Kind == MessageKind.AntiEntropy);

        // Looked up again, because the facts may have made the sender a member.
        var source = SourceOf(message, from);
        MergeHeader(now, message, source);

        if (source.Record is not null)
        {
            EndSilence(now);
        }

        Dispatch(now, message, source);
        PingCandidates(now);
    }

    private void ApplyFacts(MeshInstant now, ReadOnlySpan<byte> facts, Peer source, bool isExchange)
    {
        while (SwimCodec.TryNextFact(ref facts, out var fact))
        {
            Apply(now, fact, source, isExchange);
        }
    }

    private DropReason? RefusalOf(scoped in SwimMessage message, PeerSource from)
    {
        if (message.Cluster != _cluster)
        {
            return DropReason.WrongCluster;
        }

        if (!from.Id.IsDefault && !from.Id.Is(message.SenderName))
        {
            return DropReason.SenderMismatch;
        }

        return _self.Id.Is(message.SenderName) ? DropReason.FromSelf : null;
    }

    private Peer SourceOf(scoped in SwimMessage message, PeerSource from)
    {
        var record = _members.Find(message.SenderName);
        var id = record?.Id ?? from.Id;
        return new Peer(record, id, from.Address.IsDefault && record is not null ? record.Address : from.Address)
        {
            SenderHash = record?.State.NameHash ?? NameHasher.Of(message.SenderName),
            IsFormer = record is not null && message.SenderGeneration < record.Key.Generation,
        };
    }

    /// <summary>Merges what the header alone shows: the sender is running, with this generation and incarnation.</summary>
    private void MergeHeader(MeshInstant now, scoped in SwimMessage message, Peer sender)
    {
        var said = new FactKey(message.SenderGeneration, message.Incarnation, MemberStatus.Alive);
        // Another member reported it and now it has sent a message itself, so it is running. This is how the members named by a seed become members here.
        if (_candidates.Count > 0 && _candidates.TryTake(message.SenderName, out var candidate) && candidate.Key.Generation == said.Generation)
        {
            AdmitCandidate(now, candidate, said.Incarnation);
            return;
        }

        if (sender.Record is not { } record)
        {
            if (_tombstones.TryFind(message.SenderName, now, out var end, out var address) && said <= end)
            {
                AnswerTombstone(now, message.SenderName, end, address, sender);
            }
            else if (message.Kind != MessageKind.Join && !_members.IsFull)
            {
                AskForTable(now, sender);
            }

            return;
        }

        if (said.Generation == record.Key.Generation)
        {
            RecordHeartbeat(now, record, message.Heartbeat, isOwn: true);
            record.Sync.SilentSince = null;
            record.Probing.LastHeard = now;
            if (record.State is { IsRelayed: true, GoneSince: null })
            {
                AskOwner(now, record);
            }
        }

        if (said.Generation > record.Key.Generation)
        {
            // A header contains no address, so it cannot introduce a new process. The answer to this ping starts with that process's own fact.
            AskWhichProcessRuns(now, record, sender.Address);
        }
        else if (said.Generation < record.Key.Generation)
        {
            // The sender is excluded until it knows of the later process. Then it takes the next generation, or finds the identity conflict.
            AnswerWith(now, record, sender);
        }
        else if (said.Generation == record.Key.Generation && said.Incarnation > record.Key.Incarnation)
        {
            // A member's own announcement is newer than every rumor about a lower incarnation.
            Apply(now, new WireFact { Name = record.NameUtf8, Key = said, Address = record.Address }, sender, isExchange: false);
            record.IsAddressOld = record.Key == said;
        }
        else if (record.Status == MemberStatus.Dead && message.Kind != MessageKind.Ping)
        {
            // Informs a member that was wrongly declared dead, so that it refutes. The ack to a ping carries this fact anyway.
            AnswerWith(now, record, sender);
        }
    }

    private void Dispatch(MeshInstant now, scoped in SwimMessage message, Peer sender)
    {
        switch (message.Kind)
        {
            case MessageKind.Ping:
                OnPing(now, message, sender);
                break;
            case MessageKind.PingRequest:
                OnPingRequest(now, message, sender);
                break;
            case MessageKind.Ack:
                OnAck(now, message, sender);
                break;
            case MessageKind.Nack:
                OnNack(message, sender);
                break;
            case MessageKind.WrongIdentity:
                OnWrongIdentity(now, message);
                break;
            case MessageKind.Leave when (message.Flags & MessageFlags.RequestAck) != 0:
                Acknowledge(sender, message.Sequence);
                break;
            case MessageKind.Join:
                SendTable(sender, message.Sequence, MessageFlags.Answer);
                break;
            case MessageKind.Gossip when (message.Flags & MessageFlags.RequestNews) != 0 && sender.Record is not null:
                OnNewsRequest(message, sender);
                break;
            case MessageKind.AntiEntropy:
                OnTable(now, message, sender);
                break;
            case MessageKind.TableSummary when sender.Record is not null:
                // Version 0.1.0 writes 0 in this field.
                if (message.Sequence != AsksOwners && OlderMember.IsDefault)
                {
                    OlderMember = sender.Id;
                }

                OnTableSummary(message, sender);
                break;
            case MessageKind.Heartbeats when sender.Record is not null:
                _exclusion = null;
                OnHeartbeats(now, message.Body);
                break;
            case MessageKind.StateSummary when sender.Record is not null:
                OnStateSummary(now, message, sender);
                break;
            case MessageKind.StateDigest when sender.Record is not null:
                OnStateDigest(now, message, sender);
                break;
            case MessageKind.StateDelta when sender.Record is not null:
                MergeStates(now, message.Body, sender);
                break;
            default:
                break;
        }
    }

    private void OnTable(MeshInstant now, scoped in SwimMessage message, Peer sender)
    {
        if ((message.Flags & MessageFlags.RequestTable) != 0)
        {
            SendTable(sender, message.Sequence, MessageFlags.Answer);
        }

        if ((message.Flags & MessageFlags.Answer) != 0)
        {
            CompleteJoin(now, sender.Record);
        }

        var facts = message.Facts;
        while (message is { Flags: MessageFlags.None, Sequence: > 0 } && SwimCodec.TryNextFact(ref facts, out var fact))
        {
            _state.RecordDeparture(fact.Name, fact.Key.Generation, now - TimeSpan.FromMilliseconds(message.Sequence));
        }
    }

    private void CompleteJoin(MeshInstant now, MemberRecord? host)
    {
        if (_deadlines[SwimDeadline.Join] is not null)
        {
            // A datagram of a large table may have been lost; another exchange soon completes the view.
            _exchanged = true;
            _introducedBy = now + _introductionTime;
            _deadlines.Stop(SwimDeadline.Join);
            ExchangeSoon(now, host);
            ScheduleStateRounds();
        }
    }
}
