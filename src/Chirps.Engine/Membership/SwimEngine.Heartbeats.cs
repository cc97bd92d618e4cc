using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Engine.Membership;

/// <content>Heartbeats: read from every header, and gossiped if the detector depends on them.</content>
public sealed partial class SwimEngine
{
    /// <summary>Returns how overdue a member's heartbeat is, in mean intervals. A local observation with either detector, not a verdict.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="id">The member.</param>
    /// <returns>Zero while it is on time, or when the member is unknown or was never heard.</returns>
    public double PhiOf(MeshInstant now, MemberId id) => _members.Find(id) is { } record && record != _self
        ? _detector.Phi(MeshInstant.Max(_now, now), record, _members.PresentCount)
        : 0;

    private void RecordHeartbeat(MeshInstant now, MemberRecord record, uint heartbeat, bool isOwn)
    {
        var members = _members.PresentCount;
        var expected = _detector.ExpectedInterval(members);
        var counts = record.IsPresent && !_detector.Accuses(now, record, members);
        if (isOwn)
        {
            record.Heartbeats.RecordOwn(now, heartbeat, expected, counts);
        }
        else
        {
            record.Heartbeats.RecordRelayed(now, heartbeat, expected, _settings.Period, counts);
        }
    }

    /// <summary>Sends the newest heartbeats to some random members: in turn, of as many members as fit into a datagram.</summary>
    private void SpreadHeartbeats(MeshInstant now)
    {
        var records = _members.Records;

        // Each round continues where the previous one ended, so that the heartbeat of every member gets its turn.
        var start = _heartbeatCursor;
        foreach (var peer in _picker.Pick(now, _settings.GossipFanout, PeerFilter.Gossip, _self))
        {
            var buffer = BeginDatagram(Head(MessageKind.Heartbeats, 0), out var writer);
            var sent = 0;
            for (; sent < records.Count && writer.Room >= WireHeartbeat.Bytes; sent++)
            {
                var record = records[(start + sent) % records.Count];
                if (record.IsPresent && record != _self && record.Heartbeats.Heartbeat > 0)
                {
                    new WireHeartbeat(record.State.NameHash, (uint)record.Key.Generation.Value, record.Heartbeats.Heartbeat).Write(ref writer);
                }
            }

            _heartbeatCursor = (start + sent) % records.Count;
            Post(buffer, writer.Written, Peer.Of(peer), urgent: false);
        }
    }

    private void OnHeartbeats(MeshInstant now, ReadOnlySpan<byte> body)
    {
        var reader = new ByteReader(body);
        while (WireHeartbeat.TryRead(ref reader, out var heard))
        {
            if (_members.Find(heard.NameHash) is { } record && record != _self && (uint)record.Key.Generation.Value == heard.Generation)
            {
                RecordHeartbeat(now, record, heard.Heartbeat, isOwn: false);
            }
        }
    }

    /// <summary>Suspects the members that the detector accuses because of their heartbeats alone.</summary>
    private void CheckHeartbeats(MeshInstant now)
    {
        var members = _members.PresentCount;
        for (var index = 0; index < _members.Count; index++)
        {
            var record = _members.Records[index];
            var isSilent = record != _self && record.IsPresent && _detector.Accuses(now, record, members);
            if (!isSilent)
            {
                record.Probing.AccusationsWithheld = 0;
            }
            else if (record.Suspicion?.IsAccusedBy(_self) != true && !WithholdsAccusation(now, record))
            {
                ApplyOwn(now, record, record.Key with { Rank = MemberStatus.Suspect });
            }
        }
    }
}
