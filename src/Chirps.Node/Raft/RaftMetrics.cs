using Chirps.Node.Metrics;

namespace Chirps.Node.Raft;

/// <summary>Why a message of a consensus group was lost on this node. The values of the metric label <c>reason</c>.</summary>
internal enum RaftDrop
{
    /// <summary>The queue for the peer was full.</summary>
    PeerFull,

    /// <summary>The queue of the group was full.</summary>
    GroupFull,

    /// <summary>The group is not open on this node.</summary>
    NoGroup,

    /// <summary>The bytes were not a valid frame.</summary>
    Malformed,

    /// <summary>The write that carried it was not acknowledged.</summary>
    NotDelivered,
}

/// <summary>The metrics of the Raft transport. They are part of the node's metrics.</summary>
internal sealed class RaftMetrics
{
    private readonly CounterFamily? _sent;
    private readonly CounterFamily? _received;
    private readonly CounterFamily? _writes;
    private readonly CounterFamily? _drops;
    private readonly CounterFamily? _snapshots;
    private readonly CounterFamily? _stops;

    public RaftMetrics(MetricTable? table)
    {
        string[] classes = [.. Enum.GetNames<RaftMessageClass>().Select(MetricTable.Label)];
        _sent = table?.Counter("chirps.raft.messages.sent", "{message}", "Messages of Raft groups that were written to a peer, by class.", "class", classes);
        _received = table?.Counter("chirps.raft.messages.received", "{message}", "Messages of Raft groups received, by class.", "class", classes);
        _writes = table?.Counter(
            "chirps.raft.writes", "{write}", "Writes that carried these messages, by class. One write carries all messages that wait for a peer, of all groups.", "class", classes);
        _drops = table?.Counter(
            "chirps.raft.message.drops", "{message}", "Messages of Raft groups lost on this node, by reason.", "reason", [.. Enum.GetNames<RaftDrop>().Select(MetricTable.Label)]);
        _snapshots = table?.Counter("chirps.raft.snapshot.sent", "By", "Bytes of snapshots that a receiver has confirmed.");
        _stops = table?.Counter("chirps.raft.replicas.stopped", "{replica}", "Replicas on this node that stopped because their replicated state threw an exception.");
    }

    /// <summary>Returns the number of lost messages, for tests.</summary>
    public long Dropped(RaftDrop reason) => _drops?.Read((int)reason) ?? 0;

    public void Written(RaftMessageClass messageClass, int messages)
    {
        _sent?.Add((int)messageClass, messages);
        _writes?.Add((int)messageClass);
    }

    public void Received(RaftMessageClass messageClass) => _received?.Add((int)messageClass);

    public void Drop(RaftDrop reason, int messages = 1) => _drops?.Add((int)reason, messages);

    public void SnapshotSent(long bytes) => _snapshots?.Add(0, bytes);

    public void ReplicaStopped() => _stops?.Add();
}
