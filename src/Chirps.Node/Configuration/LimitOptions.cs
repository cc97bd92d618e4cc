using Chirps.Engine.Messaging;

namespace Chirps.Node;

/// <summary>Section <c>Chirps:Limits</c>.</summary>
public sealed class LimitOptions
{
    internal const int ControlBytesMax = 256 << 20;
    internal const int DurableBytesMax = 60_000_000;

    /// <summary>The payload that every node sends and accepts for Chirps' own protocols, however low its limit is. A Raft entry that one voter has accepted must reach all others.</summary>
    internal const int ProtocolBytes = 4 << 20;

    /// <summary>The maximum size of a Control payload.</summary>
    /// <remarks>Longer ones are rejected with <c>TooLarge</c>, also if only the receiver has a lower limit. A higher limit lets each peer use more memory of this node.</remarks>
    /// <value>4 MiB by default; up to 256 MiB.</value>
    [Between(1, ControlBytesMax), Reloads("if it does not exceed the value at the start")]
    public int ControlBytes { get; set; } = 4 * 1024 * 1024;

    /// <summary>The maximum size of an Ephemeral payload. Must be the same on all nodes.</summary>
    /// <remarks>Longer ones are rejected with <c>TooLarge</c>. A payload that does not fit into a datagram is sent on its own stream, which costs more.</remarks>
    /// <value>64 KiB by default; up to 1 MiB.</value>
    [Between(1, 1 << 20), Reloads("if it does not exceed the value at the start")]
    public int EphemeralBytes { get; set; } = 64 * 1024;

    /// <summary>The maximum size of a Durable payload.</summary>
    /// <remarks>Longer ones are rejected with <c>TooLarge</c>. A higher limit needs more memory on the nodes that store and read such messages.</remarks>
    /// <value>16 MiB by default; up to 60,000,000 bytes.</value>
    [Between(1, DurableBytesMax), Reloads]
    public int DurableBytes { get; set; } = 16 * 1024 * 1024;

    /// <summary>How long a Control send may take if the caller sets no deadline.</summary>
    /// <remarks>After that, a message that still waits is rejected, and one that was sent has the outcome <c>Unknown</c>. A longer deadline bridges longer interruptions, a shorter one
    /// reports problems sooner.</remarks>
    /// <value>5 seconds by default; 1 millisecond to 1 day.</value>
    [Between("1ms", "1d"), Reloads]
    public TimeSpan ControlDeadline { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>The number of Control messages per peer and lane that may be in flight. Must be a power of two.</summary>
    /// <remarks>Further messages wait in order. A lane carries at most this many in one round trip, so long paths with many small messages need a higher limit.</remarks>
    /// <value>8,192 by default; up to 65,536.</value>
    [Between(1, FrameCodec.WindowMax)]
    public int ControlWindow { get; set; } = 8192;

    /// <summary>The number of payload bytes per peer and lane that may be in flight.</summary>
    /// <remarks>A lane carries at most this much in one round trip: with 16 MiB and 100 ms, 160 MB/s. Memory is used only while the data is in flight.</remarks>
    /// <value>16 MiB by default; up to 1 GiB.</value>
    [Between(1, 1 << 30)]
    public int ControlWindowBytes { get; set; } = 16 * 1024 * 1024;

    /// <summary>The number of Control sends per peer and lane that may wait for room or for a connection.</summary>
    /// <remarks>Further ones are rejected with <c>QueueFull</c>. A higher limit bridges longer interruptions, and uses more memory.</remarks>
    /// <value>65,536 by default; up to 1,048,576.</value>
    [Between(0, 1 << 20), Reloads]
    public int ControlWaiting { get; set; } = 65536;

    /// <summary>The number of payload bytes per peer and lane that may wait for room or for a connection.</summary>
    /// <remarks>Sends that do not fit are rejected with <c>QueueFull</c>. Whatever the value, the sends that wait or are in flight on all lanes use at most an eighth of the memory that
    /// the process may use, and those of one lane at most half of that.</remarks>
    /// <value>64 MiB by default; up to 1 GiB.</value>
    [Between(0, 1 << 30), Reloads]
    public int ControlWaitingBytes { get; set; } = 64 * 1024 * 1024;

    /// <summary>The number of messages that may wait for one subscriber.</summary>
    /// <remarks>Further ones are dropped for this subscriber and counted; Durable messages wait at the server instead. A higher limit absorbs longer bursts, and uses more memory.</remarks>
    /// <value>16,384 by default; up to 1,048,576.</value>
    [Between(1, 1 << 20)]
    public int SubscriberQueue { get; set; } = 16384;

    /// <summary>The number of payload bytes that may wait for one subscriber.</summary>
    /// <remarks>A longer message is accepted only by an empty queue. Whatever the value, a queue holds at most an eighth of the memory that the process may use.</remarks>
    /// <value>64 MiB by default; up to 1 GiB.</value>
    [Between(1, 1 << 30)]
    public int SubscriberQueueBytes { get; set; } = 64 * 1024 * 1024;

    /// <summary>The number of membership datagrams that may wait for the membership loop.</summary>
    /// <remarks>Further ones are dropped and counted. A higher limit absorbs larger bursts, for example when a large cluster starts.</remarks>
    /// <value>4,096 by default; 16 to 1,048,576.</value>
    [Between(16, 1 << 20)]
    public int LoopInbox { get; set; } = 4096;

    /// <summary>The number of membership changes that may wait for one watcher.</summary>
    /// <remarks>Further ones are lost, and the watcher sees a gap in the versions. A higher limit gives slow watchers more time.</remarks>
    /// <value>1,024 by default; up to 1,048,576.</value>
    [Between(1, 1 << 20)]
    public int MembershipFeed { get; set; } = 1024;

    /// <summary>The longest frame that peers are told to send, without its length field.</summary>
    internal int FrameBytesMax => ControlBytes + FrameCodec.HeaderBytesMax;

    /// <summary>The longest frame of any topic on a lane, without its length field.</summary>
    internal int LaneFrameBytesMax => Math.Max(ControlBytes, ProtocolBytes) + FrameCodec.HeaderBytesMax;

    /// <summary>Returns the longest payload that this node sends.</summary>
    internal int PayloadBytesMax(Profile profile, string topic = "") => profile switch
    {
        Profile.Control => Topics.PayloadBytesMax(topic, ControlBytes),
        Profile.Ephemeral => EphemeralBytes,
        _ => DurableBytes,
    };
}
