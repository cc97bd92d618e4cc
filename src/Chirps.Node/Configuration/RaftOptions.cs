namespace Chirps.Node;

/// <summary>Section <c>Chirps:Raft</c>: the transport of consensus groups.</summary>
public sealed class RaftOptions
{
    /// <summary>The maximum size of one write to a peer.</summary>
    /// <remarks>
    /// Messages of all groups that wait for the peer share a write, so a higher limit needs fewer writes under load.
    /// A longer message gets its own write. Never more than <see cref="LimitOptions.ControlBytes"/>, or 4 MiB.
    /// </remarks>
    /// <value>1 MiB by default; 1 KiB to 256 MiB.</value>
    [Between(1024, 1 << 28)]
    public int BatchBytes { get; set; } = 1024 * 1024;

    /// <summary>The number of writes to one peer, per message class, that may wait for the peer's acknowledgement.</summary>
    /// <remarks>Further messages gather in the next write. A lower number leads to larger writes and longer waits, a higher one to more and smaller writes.</remarks>
    /// <value>4 by default; 1 to 64.</value>
    [Between(1, 64)]
    public int WritesUnderWay { get; set; } = 4;

    /// <summary>The number of bytes that may wait for one peer, per message class, besides one message that is longer than this.</summary>
    /// <remarks>
    /// A message that does not fit is dropped and counted as <c>peer_full</c>. A higher limit absorbs longer bursts, and uses more memory. Must not be less than <see cref="BatchBytes"/>.
    /// </remarks>
    /// <value>16 MiB by default; 1 KiB to 2 GiB.</value>
    [Between(1024, int.MaxValue)]
    public int PeerQueueBytes { get; set; } = 16 * 1024 * 1024;

    /// <summary>How long a message may wait for a connection to its peer and for the acknowledgement.</summary>
    /// <remarks>After that it is dropped, because consensus no longer needs it. An interrupted transfer of a snapshot is continued after the same time.</remarks>
    /// <value>1 second by default; 1 millisecond to 1 hour.</value>
    [Between("1ms", "1h")]
    public TimeSpan SendDeadline { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>The number of received messages that may wait for the reader of one group.</summary>
    /// <remarks>Further ones are dropped and counted as <c>group_full</c>. Other groups are not affected. A higher limit absorbs longer pauses of the reader, and uses more memory.</remarks>
    /// <value>4,096 by default; up to 1,048,576.</value>
    [Between(1, 1 << 20)]
    public int GroupQueue { get; set; } = 4096;

    /// <summary>The number of bytes that may wait for the reader of one group, besides one message that is longer than this.</summary>
    /// <remarks>Messages that do not fit are dropped and counted as <c>group_full</c>.</remarks>
    /// <value>32 MiB by default; 1 KiB to 2 GiB.</value>
    [Between(1024, int.MaxValue)]
    public int GroupQueueBytes { get; set; } = 32 * 1024 * 1024;

    /// <summary>The number of requests, of all groups together, that may wait for their answers.</summary>
    /// <remarks>Further ones are not sent.</remarks>
    /// <value>16,384 by default; up to 1,048,576.</value>
    [Between(1, 1 << 20)]
    public int Requests { get; set; } = 16384;

    /// <summary>The size of one chunk of a snapshot.</summary>
    /// <remarks>Larger chunks need fewer messages, but are a greater burden for the garbage collector.</remarks>
    /// <value>64 KiB by default; 1 KiB to 1 MiB.</value>
    [Between(1024, 1 << 20)]
    public int SnapshotChunkBytes { get; set; } = 64 * 1024;

    /// <summary>The number of bytes of snapshots that this node sends per second, to all peers together.</summary>
    /// <remarks>A lower rate leaves more of the disks and processors to everything else, but a peer then catches up later. A receiver that writes to disk as fast as it can delays its
    /// own log. Must not be less than <see cref="SnapshotChunkBytes"/>.</remarks>
    /// <value>32 MiB by default; 1 KiB to 2 GiB.</value>
    [Between(1024, int.MaxValue)]
    public int SnapshotBytesPerSecond { get; set; } = 32 * 1024 * 1024;

    /// <summary>How long to wait for the answer to one chunk.</summary>
    /// <remarks>After that, the receiver is asked where to continue. Receivers with slow disks need a longer time.</remarks>
    /// <value>5 seconds by default; 1 millisecond to 1 hour.</value>
    [Between("1ms", "1h")]
    public TimeSpan SnapshotChunkDeadline { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>Returns the problems between options, by key.</summary>
    internal IEnumerable<(string Key, string Problem)> Problems()
    {
        if (PeerQueueBytes < BatchBytes)
        {
            yield return ("Chirps:Raft:PeerQueueBytes", $"{PeerQueueBytes} is less than BatchBytes, {BatchBytes}: a full write must fit");
        }

        if (SnapshotBytesPerSecond < SnapshotChunkBytes)
        {
            yield return ("Chirps:Raft:SnapshotBytesPerSecond", $"{SnapshotBytesPerSecond} is less than SnapshotChunkBytes, {SnapshotChunkBytes}: a chunk must fit in a second");
        }
    }
}
