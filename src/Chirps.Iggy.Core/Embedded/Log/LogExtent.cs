namespace Chirps.Iggy.Embedded.Log;

/// <summary>The offsets and size of a log.</summary>
/// <param name="StartOffset">Offset of the oldest message; in an empty log, of the next one.</param>
/// <param name="NextOffset">Offset of the next message.</param>
/// <param name="SizeBytes">Size on disk, in bytes.</param>
/// <param name="Segments">Number of segment files.</param>
internal readonly record struct LogExtent(ulong StartOffset, ulong NextOffset, long SizeBytes, int Segments)
{
    /// <summary>The facts of a log that does not exist yet.</summary>
    public static LogExtent Empty { get; } = new(0, 0, 0, 1);

    public static LogExtent Of(PartitionLog log) => new(log.StartOffset, log.NextOffset, log.SizeBytes, log.SegmentCount);

    /// <summary>Reads the facts of a closed log from its files.</summary>
    /// <returns><see langword="null"/> if the log must be opened, because it was not closed cleanly.</returns>
    public static LogExtent? Read(DiskDirectory directory)
    {
        var bases = LogSegment.BasesIn(directory);
        if (bases.Count == 0 || CleanShutdownMarker.ReadEnd(directory) is not { } end)
        {
            return null;
        }

        var size = 0L;
        var last = 0L;
        foreach (var baseOffset in bases)
        {
            using var file = directory.Open(LogSegment.NameOf(baseOffset));
            last = file.Length;
            size += last;
        }

        // A log only grows at its end: if its last file is as long as at the clean stop, nothing was written since.
        return end.NextOffset >= bases[^1] && end.Position == last ? new LogExtent(bases[0], end.NextOffset, size, bases.Count) : null;
    }
}
