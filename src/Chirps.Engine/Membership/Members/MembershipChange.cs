namespace Chirps.Engine.Membership;

/// <summary>A membership change as this node sees it. Changes are about other members, never about the node itself.</summary>
/// <param name="Version">Counts the changes of this engine from 1 without gaps. A gap means that the reader missed changes because it did not take them in time.</param>
/// <param name="Kind">What happened.</param>
/// <param name="Member">The member after the change.</param>
/// <param name="OldStatus">The status before; <see langword="null"/> when the member was unknown.</param>
/// <param name="NewStatus">The status after. <see cref="MembershipChangeKind.Joined"/> comes with Suspect when the first news of a dead member's return is a newer suspicion.</param>
/// <param name="Accuser">The member that raised the suspicion or declared the death, if known.</param>
/// <param name="SinceLastAck">The time since the member last answered a probe of this node, if it ever did.</param>
public sealed record MembershipChange(
    ulong Version,
    MembershipChangeKind Kind,
    Member Member,
    MemberStatus? OldStatus,
    MemberStatus NewStatus,
    MemberId? Accuser,
    TimeSpan? SinceLastAck);
