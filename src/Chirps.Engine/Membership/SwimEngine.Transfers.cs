using System.Buffers.Binary;
using Chirps.Engine.State;
using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Engine.Membership;

/// <content>Whole states and tables that are too large for datagrams, for the streams of the caller.</content>
public sealed partial class SwimEngine
{
    /// <summary>Takes the next transfer that needs a stream. A caller without streams may leave them: their number is bounded.</summary>
    /// <param name="transfer">The transfer.</param>
    /// <returns>Whether there was one.</returns>
    public bool TryDequeueTransfer(out OutgoingTransfer transfer) => _transfers.TryTake(out transfer);

    /// <summary>Processes a transfer from another member's engine. Never throws, whatever the input; a refused one is counted.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="from">The sender; must be authenticated.</param>
    /// <param name="bytes">The whole transfer; not retained.</param>
    public void ReceiveTransfer(MeshInstant now, PeerSource from, ReadOnlySpan<byte> bytes)
    {
        now = BeginInput(now);
        var fault = CheckTransfer(bytes);
        if (fault != DecodeFault.None)
        {
            _counters.Reject(fault);
            return;
        }

        if (BinaryPrimitives.ReadUInt64BigEndian(bytes[3..]) != _cluster)
        {
            _counters.Drop(DropReason.WrongCluster);
            return;
        }

        // A transfer does not name its sender, so the carrier must have authenticated it.
        if (from.Id.IsDefault || from.Id == _self.Id)
        {
            _counters.Drop(DropReason.SenderMismatch);
            return;
        }

        var body = bytes[StateCodec.TransferHeadBytes..];
        if ((MessageKind)bytes[1] == MessageKind.StateDelta)
        {
            var source = SourceOf(from);
            MergeStates(now, body, source);
            if (source.Record is { } owner)
            {
                // A large state takes several transfers. The next one need not wait for a comparison.
                owner.Sync.LastStateAsk = null;
                AskOwner(now, owner);
            }

            return;
        }

        var flags = (MessageFlags)bytes[2];
        if (!AcceptsTable(from, from.Id.ToUtf8(), body, flags))
        {
            return;
        }

        ApplyFacts(now, body, SourceOf(from), isExchange: true);
        PingCandidates(now);
        if ((flags & MessageFlags.Answer) != 0)
        {
            CompleteJoin(now, _members.Find(from.Id));
        }
    }

    private static DecodeFault CheckTransfer(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < StateCodec.TransferHeadBytes)
        {
            return DecodeFault.Truncated;
        }

        if (bytes[0] != SwimCodec.Version)
        {
            return DecodeFault.UnknownVersion;
        }

        var body = bytes[StateCodec.TransferHeadBytes..];
        switch ((MessageKind)bytes[1])
        {
            case MessageKind.StateDelta:
                return bytes[2] == 0 ? StateCodec.Check(MessageKind.StateDelta, body) : DecodeFault.BadFlags;
            case MessageKind.AntiEntropy when (bytes[2] & ~(byte)MessageFlags.Answer) != 0:
                return DecodeFault.BadFlags;
            case MessageKind.AntiEntropy:
                var reader = new ByteReader(body);
                var fault = DecodeFault.None;
                while (fault == DecodeFault.None && !reader.IsEmpty)
                {
                    WireFact.TryRead(ref reader, out _, out fault);
                }

                return fault;
            default:
                return DecodeFault.UnknownKind;
        }
    }

    private void WriteTransferHead(scoped ref ByteWriter writer, MessageKind kind, MessageFlags flags)
    {
        writer.WriteByte(SwimCodec.Version);
        writer.WriteByte((byte)kind);
        writer.WriteByte((byte)flags);
        writer.WriteUInt64(_cluster);
        writer.WriteUInt64(_self.Key.Generation.Value);
    }

    private void QueueTransfer(Peer to, ReadOnlyMemory<byte> bytes)
    {
        _counters.Transfers++;
        if (!_transfers.Add(new OutgoingTransfer(to.Id, to.Address, bytes)))
        {
            _counters.Drop(DropReason.TransfersFull);
        }
    }

    private Peer SourceOf(PeerSource from)
    {
        var record = _members.Find(from.Id);
        return new Peer(record, from.Id, record?.Address ?? from.Address) { SenderHash = from.Id.Hash };
    }
}
