using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>This node's view of one member at one instant. Immutable and thread-safe.</summary>
/// <param name="Id">The stable name.</param>
/// <param name="Generation">The generation of its process.</param>
/// <param name="Incarnation">Its incarnation.</param>
/// <param name="Status">Its status in this node's view.</param>
/// <param name="Address">The address it announced.</param>
/// <param name="Since">When this node learned of the status, on this node's clock.</param>
public sealed record Member(
    MemberId Id, Generation Generation, Incarnation Incarnation, MemberStatus Status, MemberAddress Address, MeshInstant Since)
{
    /// <summary>The version of the fact.</summary>
    public FactKey Key => new(Generation, Incarnation, Status);

    /// <summary>Whether it counts as a member: alive, or suspect and not yet declared dead.</summary>
    public bool IsPresent => Status <= MemberStatus.Suspect;
}
