using Chirps.Engine.Membership;
using Chirps.Quic;

namespace Chirps.Node;

/// <summary>The state of a node.</summary>
/// <param name="Joined">Whether the node has exchanged state with at least one other member, or needs none, and has not begun to leave.</param>
/// <param name="LocalHealth">Lifeguard's health multiplier; 0 is healthy.</param>
/// <param name="Connections">The number of open connections.</param>
/// <param name="PendingControl">The number of unacknowledged Control messages.</param>
/// <param name="Subscriptions">The subscribers' queues.</param>
/// <param name="Transport">The provider and version of the transport.</param>
public sealed record NodeReport(
    bool Joined,
    int LocalHealth,
    int Connections,
    int PendingControl,
    IReadOnlyList<SubscriptionReport> Subscriptions,
    string Transport);

/// <summary>The state of one subscriber's queue.</summary>
/// <param name="Topic">The topic; <c>*</c> for all.</param>
/// <param name="Queued">The number of waiting messages.</param>
/// <param name="Capacity">The maximum number of waiting messages.</param>
/// <param name="Received">The number of messages that were put into the queue.</param>
/// <param name="Dropped">The number of messages that were dropped because the queue was full.</param>
public sealed record SubscriptionReport(string Topic, int Queued, int Capacity, long Received, long Dropped)
{
    /// <summary>The payload bytes of the waiting messages.</summary>
    public long QueuedBytes { get; init; }

    /// <summary>The maximum of <see cref="QueuedBytes"/>.</summary>
    public long CapacityBytes { get; init; }
}

/// <summary>The connection to one member, and the lanes, which outlive connections.</summary>
/// <param name="Connected">Whether a connection is open.</param>
/// <param name="Outgoing">Whether this node dialed it.</param>
/// <param name="Handshake">The kind of its handshake.</param>
/// <param name="ValidUntil">When the first certificate of the connection expires.</param>
/// <param name="Transport">The transport's measurements.</param>
/// <param name="Lanes">The lanes used so far.</param>
public sealed record LinkReport(bool Connected, bool Outgoing, HandshakeKind Handshake, DateTimeOffset ValidUntil, ConnectionStatistics Transport, IReadOnlyList<LaneReport> Lanes)
{
    /// <summary>The number of open byte streams with the member. They have their own connections.</summary>
    public int Streams { get; init; }
}

/// <summary>The state of one lane to a member.</summary>
/// <param name="Lane">The number of the lane.</param>
/// <param name="Unsettled">The number of messages that were sent and not acknowledged yet.</param>
/// <param name="Waiting">The number of messages that wait for room or for a connection.</param>
/// <param name="Bytes">The payload bytes of both.</param>
/// <param name="Delivered">The number of messages acknowledged so far.</param>
/// <param name="Retransmitted">The number of messages resent on another connection so far.</param>
public sealed record LaneReport(int Lane, int Unsettled, int Waiting, long Bytes, long Delivered, long Retransmitted);

/// <summary>A membership change with the wall-clock time at which this node saw it.</summary>
/// <param name="Change">The change.</param>
/// <param name="At">The time.</param>
public sealed record MembershipRecord(MembershipChange Change, DateTimeOffset At);
