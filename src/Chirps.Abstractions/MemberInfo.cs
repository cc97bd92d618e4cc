namespace Chirps;

/// <summary>The state of a member, as seen by this node.</summary>
[GenerateSerializer, Alias("Chirps.MemberState")]
public enum MemberState
{
    /// <summary>Healthy, as far as this node knows.</summary>
    Alive,

    /// <summary>Did not answer, and still has time to refute the suspicion. Counts as a member.</summary>
    Suspect,

    /// <summary>Declared failed. If the node restarts under the same name, it has a higher generation and is alive at once.</summary>
    Dead,

    /// <summary>Announced that it leaves the mesh.</summary>
    Left,
}

/// <summary>A member as seen by this node.</summary>
/// <param name="Id">The stable name of the member.</param>
/// <param name="State">The state of the member.</param>
/// <param name="Generation">Identifies the process: it increases with each start of the node.</param>
/// <param name="Incarnation">How often the member has refuted a false report about itself in this generation.</param>
/// <param name="Address">The address of the member's mesh socket, <c>ip:port</c>.</param>
/// <param name="Since">When this node learned of the current state, by its own clock.</param>
[GenerateSerializer, Immutable, Alias("Chirps.MemberInfo")]
public sealed record MemberInfo(
    [property: Id(0)] NodeId Id,
    [property: Id(1)] MemberState State,
    [property: Id(2)] ulong Generation,
    [property: Id(3)] uint Incarnation,
    [property: Id(4)] string Address,
    [property: Id(5)] DateTimeOffset Since);
