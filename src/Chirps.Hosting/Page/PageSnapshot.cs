namespace Chirps.Hosting.Page;

/// <summary>All data that the page shows at one moment, except the details of the selected member. Immutable.</summary>
/// <param name="Node">The node that serves the page.</param>
/// <param name="Members">All members, this node included, in the order they joined.</param>
/// <param name="Links">This node's measurements of the other members. It knows only its own links.</param>
/// <param name="Events">The last transitions, oldest first.</param>
/// <param name="Samples">The counters of the last minutes, one sample per second, oldest first.</param>
internal sealed record PageSnapshot(
    PageNode Node,
    IReadOnlyList<PageMember> Members,
    IReadOnlyList<PageLink> Links,
    IReadOnlyList<PageEvent> Events,
    IReadOnlyList<PageSample> Samples);

/// <summary>The node that serves the page.</summary>
/// <param name="Id">Its name.</param>
/// <param name="Cluster">Its cluster.</param>
/// <param name="Software">The version of Chirps it runs.</param>
/// <param name="Transport">Provider and version of the transport.</param>
/// <param name="Joined">Whether it has joined and has not begun to leave.</param>
/// <param name="LocalHealth">The Lifeguard multiplier; 0 is healthy.</param>
/// <param name="Connections">Open connections to peers.</param>
/// <param name="PendingControl">Control messages sent and not yet acknowledged.</param>
/// <param name="MembershipVersion">The version of the last membership event.</param>
/// <param name="CertificateSeconds">Time until its certificate expires; <see langword="null"/> if unknown.</param>
/// <param name="Dashboard">Whether it serves the Orleans dashboard.</param>
/// <param name="TokenNeeded">Whether HTTP requires a token, so that the page offers to sign out.</param>
/// <param name="Queues">The queues of its subscribers.</param>
/// <param name="Troubles">Why the node is not ready; empty while it is ready.</param>
/// <param name="Waiting">Durable messages in the outbox on its disk; <see langword="null"/> if there are none.</param>
internal sealed record PageNode(
    string Id,
    string Cluster,
    string Software,
    string Transport,
    bool Joined,
    int LocalHealth,
    int Connections,
    int PendingControl,
    ulong MembershipVersion,
    long? CertificateSeconds,
    bool Dashboard,
    bool TokenNeeded,
    IReadOnlyList<PageQueue> Queues,
    IReadOnlyList<string> Troubles,
    PageOutbox? Waiting)
{
    /// <summary>Remarks of the readiness checks that do not make the node unready.</summary>
    public IReadOnlyList<string> Notes { get; init; } = [];

    /// <summary>The Orleans clusters that take calls of each other.</summary>
    public IReadOnlyList<PageCluster> Clusters { get; init; } = [];
}

/// <summary>An Orleans cluster.</summary>
/// <param name="Name">The name.</param>
/// <param name="Nodes">The number of present nodes that take its calls.</param>
/// <param name="IsAmbiguous">Whether two clusters use the name.</param>
internal sealed record PageCluster(string Name, int Nodes, bool IsAmbiguous);

/// <summary>The messages that wait for the server of durable messages, and their maximum number.</summary>
internal sealed record PageOutbox(int Messages, int MessagesMax);

/// <summary>The queue of one subscriber.</summary>
/// <param name="Topic">Its topic; <c>*</c> for all.</param>
/// <param name="Queued">Messages in it.</param>
/// <param name="Capacity">The maximum number of messages in it.</param>
/// <param name="Received">Messages added so far.</param>
/// <param name="Dropped">Messages lost because it was full.</param>
internal sealed record PageQueue(string Topic, int Queued, int Capacity, long Received, long Dropped);

/// <summary>One member, as known from gossip.</summary>
/// <param name="Id">Its name.</param>
/// <param name="State">Its state.</param>
/// <param name="Generation">Identifies the start of its process.</param>
/// <param name="Incarnation">How often it refuted a suspicion.</param>
/// <param name="Address">Its mesh address.</param>
/// <param name="Since">When it entered its state.</param>
/// <param name="Keys">The number of its key-values.</param>
/// <param name="StateVersion">The version up to which this node knows its key-values; 0 if it has written none.</param>
internal sealed record PageMember(string Id, MemberState State, ulong Generation, uint Incarnation, string Address, DateTimeOffset Since, int Keys, ulong StateVersion)
{
    /// <summary>The member that accused it, while it is suspect or dead.</summary>
    public string? Accuser { get; init; }

    /// <summary>The version of Chirps that it runs.</summary>
    public string Software { get; init; } = "";

    /// <summary>Its roles and its zone, such as <c>cache, web in eu-1</c>; empty if it has neither.</summary>
    public string Labels { get; init; } = "";

    /// <summary><c>Lasting</c> or <c>Temporary</c>; <see langword="null"/> if the member has not announced its disk.</summary>
    public string? Disk { get; init; }
}

/// <summary>This node's measurements of one member.</summary>
/// <param name="Id">Its name.</param>
/// <param name="Connected">Whether there is a connection.</param>
/// <param name="Outgoing">Whether this node dialed the member.</param>
/// <param name="RttMilliseconds">Smoothed round trip of the connection, in milliseconds.</param>
/// <param name="ProbeMilliseconds">The typical round trip of this node's probes.</param>
/// <param name="Phi">How late its heartbeat is; <see langword="null"/> until it is known.</param>
/// <param name="SentPerSecond">Bytes per second to the member; 0 for an idle connection.</param>
/// <param name="ReceivedPerSecond">Bytes per second from the member; 0 for an idle connection.</param>
internal sealed record PageLink(string Id, bool Connected, bool Outgoing, double? RttMilliseconds, double? ProbeMilliseconds, double? Phi, long SentPerSecond = 0, long ReceivedPerSecond = 0);

/// <summary>One transition in the timeline.</summary>
/// <param name="Version">Counts the events of this node without gaps.</param>
/// <param name="At">When this node saw it.</param>
/// <param name="Kind"><c>Joined</c>, <c>Left</c>, <c>StatusChanged</c> or <c>Updated</c>.</param>
/// <param name="Id">The member.</param>
/// <param name="Old">The state before; <see langword="null"/> if the member was unknown.</param>
/// <param name="New">The state after.</param>
/// <param name="Accuser">The member that raised the suspicion or declared the death, if known.</param>
/// <param name="Incarnation">The member's incarnation after the change.</param>
internal sealed record PageEvent(ulong Version, DateTimeOffset At, string Kind, string Id, MemberState? Old, MemberState New, string? Accuser, uint Incarnation);

/// <summary>The counters of this node at one moment. All count from the start of the process.</summary>
/// <param name="At">When the counters were read.</param>
/// <param name="Traffic">Messages and bytes of each profile.</param>
/// <param name="Drops">Messages and datagrams lost on this node.</param>
/// <param name="Retransmits">Control messages resent on another connection.</param>
internal sealed record PageSample(DateTimeOffset At, IReadOnlyList<PageTraffic> Traffic, long Drops, long Retransmits)
{
    /// <summary>The parts of <see cref="Drops"/>, without the reasons that have not occurred.</summary>
    public IReadOnlyList<PageLoss> Losses { get; init; } = [];
}

/// <summary>The messages lost for one reason.</summary>
/// <param name="Reason">The label <c>reason</c> of <c>chirps_message_drops_total</c>.</param>
/// <param name="Count">Their number.</param>
internal sealed record PageLoss(string Reason, long Count);

/// <summary>The counters of one profile.</summary>
/// <param name="Profile">The profile.</param>
/// <param name="Sent">Messages handed to a backend.</param>
/// <param name="Received">Messages put into a subscriber's queue.</param>
/// <param name="BytesSent">Payload bytes of the sent messages.</param>
/// <param name="BytesReceived">Payload bytes of the received messages.</param>
internal sealed record PageTraffic(MessageProfile Profile, long Sent, long Received, long BytesSent, long BytesReceived);
