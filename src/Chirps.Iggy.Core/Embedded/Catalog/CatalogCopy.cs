using System.Text.Json;
using Chirps.Iggy.Embedded.Log;

namespace Chirps.Iggy.Embedded.Catalog;

/// <summary>What one of the two logs of the catalog contains.</summary>
/// <param name="Path">Its folder.</param>
/// <param name="Version">Its next offset. Both logs give a change the same offsets, so the higher one is newer.</param>
/// <param name="State">The catalog; <see langword="null"/> if the log is empty or damaged.</param>
/// <param name="Damage">What is damaged, if anything.</param>
internal sealed record CatalogCopy(string Path, ulong Version, CatalogState? State, string? Damage)
{
    private const int DeviceError = 5; // EIO

    /// <summary>Why the other log is used instead.</summary>
    public string Problem => Damage ?? (State is null ? "it is missing or empty" : "it lacks the last changes");

    /// <summary>Reads a log, and changes nothing.</summary>
    /// <exception cref="IOException">It cannot be opened for a reason that says nothing about its content.</exception>
    public static CatalogCopy Read(string path)
    {
        try
        {
            return Read(path, new LogCheck(path));
        }
        catch (Exception exception) when (exception is JsonException or IOException { HResult: DeviceError })
        {
            return new CatalogCopy(path, 0, null, exception.Message.TrimEnd('.'));
        }
    }

    private static CatalogCopy Read(string path, LogCheck log)
    {
        var entries = log.ReadPayloads().ConvertAll(static entry => (entry.Offset, Record: CatalogRecord.Decode(entry.Payload)));

        // A complete catalog begins with this record. An interrupted rewrite can leave any part of the history before it.
        var start = entries.FindLastIndex(static entry => entry.Record is StoreRecord);
        if (start >= 0 && !log.LacksEnd && log.Gaps.TrueForAll(gap => gap.NextOffset <= entries[start].Offset))
        {
            return new CatalogCopy(path, log.NextOffset, entries.Skip(start).Aggregate(new CatalogState(), static (state, entry) => entry.Record.ApplyTo(state)), null);
        }

        var isEmpty = entries.Count == 0 && log.Gaps.Count == 0;
        return new CatalogCopy(path, log.NextOffset, null, isEmpty ? null : "some of its entries are damaged or missing");
    }
}
