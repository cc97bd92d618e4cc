using Chirps.Engine.State;
using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Engine.Membership;

/// <content>Sending: gossip, whole tables, answers to stale facts, and the search for the other side of a partition.</content>
public sealed partial class SwimEngine
{
    private const int TableDatagramsMax = 16;
    private const int GossipSlowdownMax = 10;
    private const int FullGossipMembersMax = 32;

    private static readonly TimeSpan _departuresTogether = TimeSpan.FromSeconds(1);

    /// <summary>The time between two rounds that spread facts or key-values.</summary>
    /// <remarks>It grows while answers are late in a large mesh. There the rounds themselves can cause the overload, and one that overtakes the last one's answers only repeats it.</remarks>
    private TimeSpan GossipInterval => _settings.GossipInterval * Slowdown;

    /// <summary>By how much to put off work that can wait, because answers are late in a large mesh; otherwise 1.</summary>
    public double Slowdown => _members.PresentCount < LargeMesh ? 1 : Math.Min(_ackLatency.Factor, GossipSlowdownMax);

    /// <summary>Whether the mesh is so large that gossip is left out where news has another way.</summary>
    /// <remarks>
    /// Gossip costs each node 10 to 20 datagrams for one change. But a member tells all others itself of its join, its leave and its writes. And a death needs
    /// its confirmations only at one node, whose verdict is then gossiped.
    /// </remarks>
    private bool SavesGossip => _members.PresentCount > FullGossipMembersMax;

    private SwimMessage Head(MessageKind kind, uint sequence, MessageFlags flags = MessageFlags.None) => new()
    {
        Kind = kind,
        Flags = flags,
        Heartbeat = _heartbeat,
        Incarnation = _headerIncarnation,
        Cluster = _cluster,
        SenderGeneration = _self.Key.Generation,
        SenderName = _self.NameUtf8,
        Sequence = sequence,
    };

    /// <summary>Sends a message and fills the rest of the datagram with queued updates (SWIM paper, section 4.1).</summary>
    /// <remarks>A suspect or dead receiver first gets that fact about itself, so that it can refute it (Lifeguard paper, "buddy system").</remarks>
    private void Send(scoped in SwimMessage message, Peer to, bool urgent, MemberRecord? lead = null)
    {
        var buffer = _outbox.Rent();
        var writer = new ByteWriter(buffer.AsSpan(0, _settings.DatagramBytesMax));
        SwimCodec.WriteHead(ref writer, message);
        lead?.ToFact().Write(ref writer);
        var buddy = to.Record is { Status: MemberStatus.Suspect or MemberStatus.Dead } ? to.Record : null;
        if (buddy is not null && buddy != lead)
        {
            buddy.ToFact().Write(ref writer);
        }

        // Every datagram carries updates, including pings and acks, so they spread without extra messages (SWIM paper, section 4.1).
        // But a large mesh has few to spare: after a crash of many members, the silent ones would get most of them.
        if (!SavesGossip || (buddy is null && to.Record?.Probing.Unanswered is null))
        {
            _gossip.Fill(ref writer, lead ?? buddy, SwimFormulas.Transmissions(_settings, _members.PresentCount));
        }

        Post(buffer, writer.Written, to, urgent);
    }

    private void Post(byte[] buffer, int length, Peer to, bool urgent)
    {
        SwimCodec.Seal(buffer.AsSpan(0, length));
        if (_outbox.TryAdd(buffer, length, to.Id, to.Address, urgent))
        {
            _counters.Send((MessageKind)buffer[SwimCodec.KindOffset], length);
        }
        else
        {
            _counters.Drop(DropReason.OutboxFull);
        }
    }

    private void Gossip(MeshInstant now)
    {
        _lastGossip = now;
        var peers = _picker.Pick(now, SwimFormulas.Fanout(_settings, _members.PresentCount), PeerFilter.Gossip, _self);
        if (peers.Count == 0)
        {
            _gossip.Clear();
            return;
        }

        _counters.GossipRounds++;
        for (var index = 0; index < peers.Count && _gossip.Count > 0; index++)
        {
            Send(Head(MessageKind.Gossip, 0), Peer.Of(peers[index]), urgent: false);
        }

        if (_gossip.Count > 0)
        {
            ScheduleGossip();
        }
    }

    /// <summary>Schedules a gossip round at once, or after the rest of the interval if there was one just before.</summary>
    private void ScheduleGossip()
    {
        if (_deadlines[SwimDeadline.GossipRound] is null)
        {
            _deadlines.Set(SwimDeadline.GossipRound, MeshInstant.Max(_now, _lastGossip + GossipInterval));
        }
    }

    private void ExchangeTables(MeshInstant now)
    {
        _deadlines.Set(SwimDeadline.AntiEntropy, now + SwimFormulas.AntiEntropyInterval(_settings, _members.PresentCount));
        var partner = _exchangeNext;
        _exchangeNext = null;
        if (partner is not { IsPresent: true })
        {
            var peers = _picker.Pick(now, 1, PeerFilter.Alive, _self);
            partner = peers.Count > 0 ? peers[0] : null;
        }

        if (partner is not null)
        {
            _counters.AntiEntropyRounds++;
            CompareTables(Peer.Of(partner), MessageFlags.None);
        }
    }

    /// <summary>Compares tables with a given member at once.</summary>
    internal void CompareTablesWith(MemberId partner) => CompareTables(Peer.Of(_members.Find(partner)!), MessageFlags.None);

    /// <summary>Starts an exchange with a summary, which costs one datagram when both tables agree.</summary>
    private void CompareTables(Peer to, MessageFlags flags)
    {
        Span<uint> buckets = stackalloc uint[StateCodec.Buckets];
        SummarizeTable(buckets);
        SendSummary(MessageKind.TableSummary, flags, buckets, to);
    }

    /// <summary>Computes one hash for each bucket of names. Only present members count: those that are gone are removed at different times on each node.</summary>
    private void SummarizeTable(Span<uint> buckets)
    {
        buckets.Clear();
        var records = _members.Records;
        for (var index = 0; index < records.Count; index++)
        {
            var record = records[index];
            if (record.IsPresent)
            {
                var key = NameHasher.Mix(((ulong)record.Key.Incarnation.Value << 8) | (byte)record.Key.Rank);
                buckets[StateCodec.BucketOf(record.State.NameHash)] ^=
                    (uint)(NameHasher.Mix(record.State.NameHash ^ NameHasher.Mix(record.Key.Generation.Value ^ key)) >> 32);
            }
        }
    }

    /// <summary>Answers with the facts in the buckets that differ, and once with this node's own summary, so that the other node sends its facts too.</summary>
    private void OnTableSummary(scoped in SwimMessage message, Peer sender)
    {
        Span<uint> buckets = stackalloc uint[StateCodec.Buckets];
        SummarizeTable(buckets);
        var differing = DifferingBuckets(message.Body, buckets);
        if (differing == 0)
        {
            return;
        }

        _counters.AntiEntropyDifferences++;
        SendTable(sender, 0, MessageFlags.None, differing);
        if ((message.Flags & MessageFlags.Answer) == 0)
        {
            SendSummary(MessageKind.TableSummary, MessageFlags.Answer, buckets, sender);
        }
    }

    private void ExchangeSoon(MeshInstant now, MemberRecord? partner)
    {
        if (IsLeaving)
        {
            return;
        }

        _exchangeNext = partner;

        // Random delay: many members notice the same return at once, and all would ask the same member.
        var soon = now + _settings.GossipInterval + _random.NextDuration(_settings.GossipInterval * 4);
        if (_deadlines[SwimDeadline.AntiEntropy] is not { } due || due > soon)
        {
            _deadlines.Set(SwimDeadline.AntiEntropy, soon);
        }
    }

    /// <summary>Sends the table, or some buckets of it, in independent datagrams. Only the first one requests the receiver's table.</summary>
    private void SendTable(Peer to, uint sequence, MessageFlags flags, ulong buckets = ulong.MaxValue)
    {
        var records = _members.Records;
        // Not when the receiver's table is requested, which a transfer cannot do;
        // nor when only an address is known, since a stream needs a member at its other end.
        if (_settings.LargeTablesOnStreams && (flags & MessageFlags.RequestTable) == 0 && !to.Id.IsDefault && TableBytes(buckets) > TableDatagramsMax * _settings.DatagramBytesMax)
        {
            TransferTable(to, flags, buckets);
            SendDepartedFacts(to, flags);
            return;
        }

        for (var index = 0; index < records.Count;)
        {
            if (_outbox.Room <= 0)
            {
                _counters.Drop(DropReason.OutboxFull);
                return;
            }

            var buffer = _outbox.Rent();
            var writer = new ByteWriter(buffer.AsSpan(0, _settings.DatagramBytesMax));
            SwimCodec.WriteHead(ref writer, Head(MessageKind.AntiEntropy, sequence, flags));
            for (; index < records.Count; index++)
            {
                if (!IsIn(buckets, records[index]))
                {
                    continue;
                }

                if (records[index].FactBytes > writer.Room)
                {
                    break;
                }

                records[index].ToFact().Write(ref writer);
            }

            // Each datagram of a table is merged separately, so a lost one costs only its own facts. But if several requested a table, as many whole tables would come back.
            flags &= ~MessageFlags.RequestTable;
            Post(buffer, writer.Written, to, urgent: false);
        }

        SendDepartedFacts(to, flags);
    }

    /// <summary>
    /// Informs a new member about members that are gone and whose key-values this node still has, even those gone before
    /// this node joined: after a rolling restart, no older node is left to do it.
    /// </summary>
    /// <remarks>The sequence number tells how many milliseconds ago they left. So the time for which their key-values are kept does not restart at each new member.</remarks>
    private void SendDepartedFacts(Peer to, MessageFlags flags)
    {
        if ((flags & MessageFlags.Answer) == 0)
        {
            return;
        }

        var gone = _state.Nodes.Where(node => node is { GoneSince: not null, Bytes: > 0 } && _state.IsShared(_now, node)).OrderByDescending(node => node.GoneSince).ToList();
        for (var index = 0; index < gone.Count && _outbox.Room > 0;)
        {
            // Members that left within one second of each other share a datagram: many can crash at once.
            var latest = gone[index].GoneSince!.Value;
            var buffer = BeginDatagram(Head(MessageKind.AntiEntropy, 1 + (uint)(_now - latest).TotalMilliseconds), out var writer);
            for (; index < gone.Count && latest - gone[index].GoneSince!.Value < _departuresTogether && writer.Room >= WireFact.BytesMax; index++)
            {
                if (TryGetEnd(gone[index], out var end, out var address))
                {
                    new WireFact { Name = gone[index].NameUtf8, Key = end, Address = address }.Write(ref writer);
                }
            }

            Post(buffer, writer.Written, to, urgent: false);
        }
    }

    private bool TryGetEnd(NodeState node, out FactKey end, out MemberAddress address)
    {
        if (_members.Find(node.NameUtf8) is not { } record)
        {
            return _tombstones.TryFind(node.NameUtf8, _now, out end, out address);
        }

        (end, address) = (record.Key, record.Address);
        return true;
    }

    private static bool IsIn(ulong buckets, MemberRecord record) => (buckets >> StateCodec.BucketOf(record.State.NameHash) & 1) != 0;

    private int TableBytes(ulong buckets)
    {
        var bytes = 0;
        for (var index = 0; index < _members.Count; index++)
        {
            bytes += IsIn(buckets, _members.Records[index]) ? _members.Records[index].FactBytes : 0;
        }

        return bytes;
    }

    private void TransferTable(Peer to, MessageFlags flags, ulong buckets)
    {
        var left = TableBytes(buckets);
        for (var index = 0; index < _members.Count;)
        {
            var bytes = new byte[Math.Min(StateCodec.TransferHeadBytes + left, _settings.State.TransferBytesMax)];
            var writer = new ByteWriter(bytes);
            WriteTransferHead(ref writer, MessageKind.AntiEntropy, flags & MessageFlags.Answer);
            var before = writer.Written;
            for (; index < _members.Count; index++)
            {
                var record = _members.Records[index];
                if (!IsIn(buckets, record))
                {
                    continue;
                }

                if (record.FactBytes > writer.Room)
                {
                    break;
                }

                record.ToFact().Write(ref writer);
            }

            if (writer.Written == before)
            {
                return; // the rest of the table is in other buckets
            }

            left -= writer.Written - before;
            QueueTransfer(to, bytes.AsMemory(0, writer.Written));
        }
    }

    /// <summary>Requests the table of an unknown sender, to learn who it is.</summary>
    private void AskForTable(MeshInstant now, Peer sender)
    {
        if (TryTakeAnswer(now, _self))
        {
            Send(Head(MessageKind.AntiEntropy, ++_sequence, MessageFlags.RequestTable), sender, urgent: false, _self);
        }
    }

    /// <summary>Answers a stale fact with the newer one, at most once per period for each member.</summary>
    /// <remarks>Sent as part of a table: a death in a table only makes a third party suspicious, while the subject itself refutes it.</remarks>
    private void AnswerWith(MeshInstant now, MemberRecord subject, Peer to)
    {
        if (!TryTakeAnswer(now, subject))
        {
            _counters.Drop(DropReason.AnswerLimited);
            return;
        }

        _counters.StaleAnswers++;
        Send(Head(MessageKind.AntiEntropy, 0), to, urgent: false, subject);
    }

    private void AnswerTombstone(MeshInstant now, ReadOnlySpan<byte> name, FactKey end, MemberAddress address, Peer to)
    {
        if (!_tombstones.TryTakeAnswer(name, now, _settings.Period))
        {
            _counters.Drop(DropReason.AnswerLimited);
            return;
        }

        _counters.StaleAnswers++;
        var buffer = _outbox.Rent();
        var writer = new ByteWriter(buffer.AsSpan(0, _settings.DatagramBytesMax));
        SwimCodec.WriteHead(ref writer, Head(MessageKind.AntiEntropy, 0));
        new WireFact { Name = name, Key = end, Address = address }.Write(ref writer);
        Post(buffer, writer.Written, to, urgent: false);
    }

    private bool TryTakeAnswer(MeshInstant now, MemberRecord subject)
    {
        if (subject.Gossip.LastAnswer is { } last && now - last < _settings.Period)
        {
            return false;
        }

        subject.Gossip.LastAnswer = now;
        return true;
    }

    /// <summary>Contacts, each with some probability, a dead member and a seed that is not a member: either may be on the other side of a partition.</summary>
    /// <remarks>chitchat's probabilities: dead / (live + 1), and seeds / (live + dead), or always when no other member is alive.</remarks>
    private void Heal(MeshInstant now)
    {
        // Varied by a quarter, so that the members of one side do not all try at once.
        _deadlines.Set(SwimDeadline.Healing, now + (_settings.HealInterval * (0.75 + (0.5 * _random.NextDouble()))));
        var live = _members.PresentCount - 1;
        var dead = _members.CountOf(MemberStatus.Dead);
        if (dead > 0 && _random.NextDouble() * (live + 1) < dead)
        {
            _counters.HealingAttempts++;
            var chosen = _picker.Pick(now, 1, PeerFilter.Dead, _self);
            Send(Head(MessageKind.Gossip, 0), Peer.Of(chosen[0]), urgent: false, _self);
        }

        ForgetFormer(now);
        if (_seeds.Count > 0 && _exchanged && (live == 0 || _random.NextDouble() * (live + dead) < _seeds.Count))
        {
            var seed = _random.Pick(_seeds.Addresses);
            if (!IsPresentAt(seed))
            {
                _counters.HealingAttempts++;
                AskSeed(seed);
            }
        }
    }

    private bool IsPresentAt(MemberAddress address)
    {
        for (var index = 0; index < _members.Count; index++)
        {
            if (_members.Records[index].Address == address && _members.Records[index].IsPresent)
            {
                return true;
            }
        }

        return false;
    }
}
