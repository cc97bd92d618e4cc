using System.Net;
using System.Text;
using Chirps.Engine.Membership;

namespace Chirps.Channels.Seeds;

/// <summary>What a node records in the store, so that others can dial it. It proves nothing: the handshake decides who joins.</summary>
/// <param name="Cluster">The name of its mesh.</param>
/// <param name="Node">Its name.</param>
/// <param name="Address">The address that it announces.</param>
/// <param name="Authorities">The ids of the authorities above its certificate.</param>
internal sealed record SeedRecord(string Cluster, MemberId Node, MemberAddress Address, IReadOnlyList<string> Authorities)
{
    private const string Version = "1";

    /// <summary>Reads the text of <see cref="ToBytes"/>, and ignores further fields.</summary>
    /// <returns><see langword="null"/> for anything else.</returns>
    public static SeedRecord? Parse(ReadOnlySpan<byte> bytes)
    {
        if (Encoding.UTF8.GetString(bytes).Split(' ') is not [Version, var cluster, var name, var address, var authorities, ..]
            || !MemberId.TryParse(name, out var node)
            || !IPEndPoint.TryParse(address, out var endpoint)
            || endpoint.Port == 0)
        {
            return null;
        }

        return new SeedRecord(cluster, node, MemberAddress.FromIPEndPoint(endpoint), authorities.Split(',', StringSplitOptions.RemoveEmptyEntries));
    }

    public byte[] ToBytes() => Encoding.UTF8.GetBytes($"{Version} {Cluster} {Node} {Address.ToIPEndPoint()} {string.Join(',', Authorities)}");
}
