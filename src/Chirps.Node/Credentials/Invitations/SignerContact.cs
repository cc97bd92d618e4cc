using Chirps.Engine.Membership;

namespace Chirps.Node.Credentials;

/// <summary>The member that has accepted this node's invitation.</summary>
/// <param name="Id">The name in its certificate.</param>
/// <param name="Address">The address at which it has answered. Invitations and membership use the same port number.</param>
internal sealed record SignerContact(MemberId Id, MemberAddress Address);
