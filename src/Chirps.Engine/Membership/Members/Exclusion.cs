using System.ComponentModel;
using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>Why other members reject this process although it runs.</summary>
/// <param name="Held">The fact that excludes it: its own death, or a later process of its name.</param>
/// <param name="Address">The address in that fact.</param>
/// <param name="Since">Since when other members have reported such a fact without probing this process.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record Exclusion(FactKey Held, MemberAddress Address, MeshInstant Since);
