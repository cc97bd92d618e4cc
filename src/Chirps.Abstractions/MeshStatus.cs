namespace Chirps;

/// <summary>The status of this node.</summary>
/// <param name="Self">This node as a member.</param>
/// <param name="Joined">Whether the node is part of the mesh: it has exchanged state with at least one other member or was started without seeds, and has not started to leave.</param>
/// <param name="MembershipVersion">The version of the last membership event.</param>
/// <param name="Alive">The number of live members, including this node.</param>
/// <param name="Suspect">The number of suspect members.</param>
/// <param name="Dead">The number of members declared dead and not yet forgotten.</param>
/// <param name="Left">The number of members that left and are not yet forgotten.</param>
/// <param name="LocalHealth">Lifeguard's local health multiplier: 0 is healthy. Each higher step makes this node slower to accuse others.</param>
/// <param name="Connections">The number of open connections to peers.</param>
/// <param name="PendingControl">Control messages sent and not yet acknowledged.</param>
/// <param name="Subscriptions">The subscriber queues on this node.</param>
/// <param name="Transport">The name and version of the transport.</param>
[GenerateSerializer, Immutable, Alias("Chirps.MeshStatus")]
public sealed record MeshStatus(
    [property: Id(0)] MemberInfo Self,
    [property: Id(1)] bool Joined,
    [property: Id(2)] ulong MembershipVersion,
    [property: Id(3)] int Alive,
    [property: Id(4)] int Suspect,
    [property: Id(5)] int Dead,
    [property: Id(6)] int Left,
    [property: Id(7)] int LocalHealth,
    [property: Id(8)] int Connections,
    [property: Id(9)] int PendingControl,
    [property: Id(10)] IReadOnlyList<SubscriptionStatus> Subscriptions,
    [property: Id(11)] string Transport);

/// <summary>The queue of one subscriber.</summary>
/// <param name="Topic">The topic; <c>*</c> for all topics.</param>
/// <param name="Queued">The number of waiting messages.</param>
/// <param name="Capacity">The maximum number of waiting messages.</param>
/// <param name="Received">Messages added to the queue since it was created.</param>
/// <param name="Dropped">Messages lost because the queue was full.</param>
[GenerateSerializer, Immutable, Alias("Chirps.SubscriptionStatus")]
public sealed record SubscriptionStatus(
    [property: Id(0)] string Topic,
    [property: Id(1)] int Queued,
    [property: Id(2)] int Capacity,
    [property: Id(3)] long Received,
    [property: Id(4)] long Dropped);
