using System.Globalization;
using Chirps.Engine.Membership;

namespace Chirps.Node.Credentials;

/// <summary>A revocation as nodes store it and pass it on. It may be forged: <see cref="RevocationList"/> verifies it.</summary>
/// <param name="What">What is revoked: <c>node/name</c> or <c>invitation/id</c>.</param>
/// <param name="Statement">The time in seconds since 1970, a space, and the signature of the authority.</param>
internal readonly record struct Revocation(string What, string Statement)
{
    private const string NodeKind = "node/";

    /// <summary>The node that is revoked; <see langword="null"/> for an invitation.</summary>
    public MemberId? Node => What.StartsWith(NodeKind, StringComparison.Ordinal) && MemberId.TryParse(What[NodeKind.Length..], out var node) ? node : null;

    /// <summary>The time of the revocation; <see langword="null"/> if the statement has none.</summary>
    public DateTimeOffset? Time => uint.TryParse(Statement.Split(' ')[0], NumberStyles.None, CultureInfo.InvariantCulture, out var seconds) ? DateTimeOffset.FromUnixTimeSeconds(seconds) : null;

    /// <summary>Returns <see cref="What"/> for a node.</summary>
    public static string OfNode(MemberId node) => NodeKind + node;

    /// <summary>Returns <see cref="What"/> for an invitation.</summary>
    public static string OfInvitation(string id) => $"invitation/{id.ToLowerInvariant()}";

    /// <summary>Parses lines of <see cref="ToString"/>, and skips others.</summary>
    public static IEnumerable<Revocation> Parse(IEnumerable<string> lines)
        => lines.Select(static line => line.Split(' ', 2)).Where(static parts => parts.Length == 2).Select(static parts => new Revocation(parts[0], parts[1]));

    /// <summary>Returns the line that is stored and sent.</summary>
    public override string ToString() => $"{What} {Statement}";
}
