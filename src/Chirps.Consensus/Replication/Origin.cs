using System.Globalization;

namespace Chirps.Consensus.Replication;

/// <summary>
/// Identifies the founding of a group. If a mesh has two groups, the one with the higher rank remains and the other one is abandoned.
/// </summary>
/// <param name="Rank">Higher for groups that replace another one, then for older groups.</param>
/// <param name="Number">A random number, which distinguishes two groups founded at the same time.</param>
internal readonly record struct Origin(ulong Rank, ulong Number) : IComparable<Origin>
{
    private const int InstantBits = 48;
    private const ulong InstantMask = (1UL << InstantBits) - 1;

    /// <summary>Whether this is the default value, which identifies no group.</summary>
    public bool IsNone => this == default;

    /// <summary>Whether the group was recovered, or founded in place of a lost one.</summary>
    public bool IsReplacement => Rank > InstantMask;

    /// <summary>Returns the origin of a group that is founded now.</summary>
    public static Origin Found(DateTimeOffset now, ulong chance) => new(InstantMask - ((ulong)now.ToUnixTimeMilliseconds() & InstantMask), chance);

    /// <summary>Returns the origin of a group that continues this one after a recovery, or replaces it after its loss. It ranks above this one.</summary>
    public Origin Recover(ulong chance) => new(Rank + (1UL << InstantBits), chance);

    public static Origin Parse(string text)
        => text.Split('-') is [var rank, var number]
            && ulong.TryParse(rank, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var first)
            && ulong.TryParse(number, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var second) ? new Origin(first, second) : default;

    public int CompareTo(Origin other) => (Rank, Number).CompareTo((other.Rank, other.Number));

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Rank:x}-{Number:x}");
}
