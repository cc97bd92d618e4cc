using Chirps.Channels.Steering;

namespace Chirps.Channels.Groups.Protocol;

/// <summary>The id of a member: <c>NODE/RANDOM/KIND</c>. The kind is part of it, because the snapshots of older versions would drop another field.</summary>
internal static class GroupMemberId
{
    private const string Steerable = "/steerable";
    private const string Hold = "/hold";

    public static string New(string node) => Create(node, Steerable);

    /// <summary>Returns an id for a <see cref="GroupHold"/>.</summary>
    public static string OfHold(string node) => Create(node, Hold);

    public static string NodeOf(string id) => id.Split('/')[0];

    public static bool IsHold(string id) => id.EndsWith(Hold, StringComparison.Ordinal);

    /// <summary>Whether the member runs 0.5 or an older version, which ignores pauses and positions.</summary>
    public static bool IsOlder(string id) => id.AsSpan().Count('/') < 2;

    private static string Create(string node, string kind) => $"{node}/{Guid.NewGuid().ToString("N")[..12]}{kind}";
}
