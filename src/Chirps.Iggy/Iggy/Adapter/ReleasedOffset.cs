using System.Globalization;

namespace Chirps.Iggy.Adapter;

/// <summary>The progress of a reader in a form that does not hold up retention: as the name of a consumer group without members.</summary>
/// <param name="Reader">The hash of the reader's name, which may be too long for the name of the group.</param>
/// <param name="Partition">The partition.</param>
/// <param name="Done">The offset of the first unprocessed message.</param>
/// <param name="StoredAt">When that message was stored, in microseconds. Emptying a channel keeps its groups, and this time shows that the offset is obsolete.</param>
internal sealed record ReleasedOffset(ulong Reader, uint Partition, ulong Done, ulong StoredAt)
{
    private const string Prefix = "chirps.released";

    /// <summary>The name of the group.</summary>
    public string Name => string.Create(CultureInfo.InvariantCulture, $"{Prefix}/{Reader}/{Partition}/{Done}/{StoredAt}");

    /// <returns><see langword="null"/> for any other group.</returns>
    public static ReleasedOffset? Parse(string group)
        => group.Split('/') is [Prefix, var first, var second, var third, var fourth]
            && ulong.TryParse(first, CultureInfo.InvariantCulture, out var reader)
            && uint.TryParse(second, CultureInfo.InvariantCulture, out var partition)
            && ulong.TryParse(third, CultureInfo.InvariantCulture, out var done)
            && ulong.TryParse(fourth, CultureInfo.InvariantCulture, out var storedAt)
            ? new ReleasedOffset(reader, partition, done, storedAt)
            : null;
}
