using Chirps.Channels.Stores;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Postgres;

/// <summary>The statement of an append, and its result: the first offset, or each one if some messages were already stored. On request, the former end of the partition follows.</summary>
internal static class AppendRow
{
    public static string SqlFor(AppendWait wait) => wait.FindsDuplicates
        ? "select chirps.append($1, $2, $3, $4, $5, $6, $7) || e.next from chirps.lock_end($1, $2, $3) e"
        : "select chirps.append($1, $2, $3, $4, $5, $6, $7)";

    public static SendPlace PlaceOf(uint partition, long[] row, AppendWait wait)
    {
        var offsets = wait.FindsDuplicates ? row[..^1] : row;
        return new SendPlace(partition, (ulong)offsets[0])
        {
            Offsets = offsets.Length > 1 ? Array.ConvertAll(offsets, static offset => (ulong)offset) : null,
            FormerEnd = wait.FindsDuplicates ? (ulong)row[^1] : null,
        };
    }
}
