using System.ComponentModel;
using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>Two processes claim one name. The one with the later generation is kept; with equal generations, the one known first.</summary>
/// <param name="Member">The name; that of this node when another process claims it.</param>
/// <param name="Generation">The generation that was claimed.</param>
/// <param name="Held">The address of the process that is kept.</param>
/// <param name="Claimed">The address of the other process, if known.</param>
/// <param name="At">When the conflict was detected.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record IdentityConflict(MemberId Member, Generation Generation, MemberAddress Held, MemberAddress Claimed, MeshInstant At);
