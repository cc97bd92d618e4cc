using System.ComponentModel;

namespace Chirps.Engine.Membership;

/// <summary>The source of a datagram, as the carrier knows it.</summary>
/// <param name="Id">The authenticated peer; the default value when the carrier does not authenticate each peer.</param>
/// <param name="Address">The address it was received from, to which answers are sent.</param>
/// <param name="CredentialHash">A hash of the credential the peer proved, constant for the life of its process; zero when unknown. A different hash for the same identity is a conflict.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct PeerSource(MemberId Id, MemberAddress Address, ulong CredentialHash = 0);
