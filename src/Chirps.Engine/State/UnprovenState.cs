using System.ComponentModel;
using Chirps.Engine.Membership;

namespace Chirps.Engine.State;

/// <summary>A member relayed key-values of another one without their owner's signature. They were refused.</summary>
/// <param name="Owner">The node that is said to own them.</param>
/// <param name="Teller">The member that relayed them.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record UnprovenState(MemberId Owner, MemberId Teller);
