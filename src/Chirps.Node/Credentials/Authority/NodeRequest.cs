using Chirps.Engine.Membership;
using Chirps.Quic;

namespace Chirps.Node.Credentials;

/// <summary>A requested certificate.</summary>
/// <param name="Cluster">The cluster; a name that <see cref="MemberId"/> accepts.</param>
/// <param name="Node">The node; the same.</param>
/// <param name="Lifetime">How long it is valid from now, but no longer than the authority.</param>
/// <param name="Extra">Additional names in the certificate.</param>
public sealed record NodeRequest(string Cluster, string Node, TimeSpan Lifetime, ExtraNames Extra);
