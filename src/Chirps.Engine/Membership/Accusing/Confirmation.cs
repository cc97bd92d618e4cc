using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>A further accuser of a suspect.</summary>
/// <param name="By">The accuser.</param>
/// <param name="At">When this node counted it.</param>
/// <param name="IsWitness">Whether the accuser is a helper whose indirect probe for this node failed, rather than a member that gossiped its own accusation.</param>
public readonly record struct Confirmation(MemberId By, MeshInstant At, bool IsWitness);
