namespace Chirps.Iggy.Embedded.Log;

/// <summary>Opens the segments in a directory, after a clean stop or a crash.</summary>
/// <remarks>
/// Only the last segment can end with an interrupted write, so only it is read completely. For the others, the index is
/// sufficient, and the checksum of each message is verified when it is read.
/// </remarks>
internal sealed class LogRecovery
{
    private LogRecovery(List<LogSegment> segments) => Segments = segments;

    /// <summary>The segments, at least one. The last one is active.</summary>
    public List<LogSegment> Segments { get; }

    /// <summary>Number of bytes truncated from the end. An interrupted write leaves them, and so does damage after a crash.</summary>
    public long TornBytes { get; private set; }

    /// <summary>The offsets of confirmed messages that can no longer be read.</summary>
    public List<(ulong Offset, ulong NextOffset)> Gaps { get; } = [];

    /// <inheritdoc cref="SegmentList.LacksEnd"/>
    public bool LacksEnd { get; private set; }

    public static LogRecovery Open(DiskDirectory directory, LogSettings settings)
    {
        var recovery = new LogRecovery([]);
        try
        {
            recovery.Run(directory, settings);
            return recovery;
        }
        catch (Exception exception)
        {
            recovery.Segments.ForEach(segment => segment.Dispose());
            if (exception is NewerFormatException newer)
            {
                throw newer.In(directory.FullPath);
            }

            throw;
        }
    }

    /// <summary>Creates an empty segment and syncs its name to stable storage.</summary>
    public static LogSegment Create(DiskDirectory directory, ulong baseOffset, int strideBytes)
    {
        var name = LogSegment.NameOf(baseOffset);
        directory.Delete(LogSegment.IndexNameOf(baseOffset));
        var file = directory.Create(name);
        try
        {
            directory.Sync();
        }
        catch
        {
            file.Dispose();
            directory.Delete(name);
            throw;
        }

        return new LogSegment(baseOffset, file, new SparseIndex(strideBytes), new SegmentSummary(baseOffset, 0, 0));
    }

    /// <summary>Writes the index of a closed segment. If that fails, the index is rebuilt when needed.</summary>
    public static void WriteIndex(DiskDirectory directory, LogSegment segment)
    {
        var name = LogSegment.IndexNameOf(segment.BaseOffset);
        try
        {
            directory.Delete(name);
            using var file = directory.Create(name);
            file.Write(segment.Index.ToFile(segment.Summary), 0);
        }
        catch (IOException)
        {
            // An incomplete file does not match its checksum and is ignored.
        }
    }

    private void Run(DiskDirectory directory, LogSettings settings)
    {
        var list = new SegmentList(directory);
        var bases = list.Bases;
        LacksEnd = list.LacksEnd;
        if (list.MissingStart is { } missing)
        {
            Gaps.Add(missing);
        }

        // The loss is reported once, and the last segment is about to outgrow its index.
        if (list.StrayIndexes.Count > 0)
        {
            list.StrayIndexes.ForEach(offset => directory.Delete(LogSegment.IndexNameOf(offset)));
            directory.Sync();
        }

        foreach (var (baseOffset, nextBase) in bases.Zip(bases.Skip(1)))
        {
            var segment = Followed(directory, baseOffset, nextBase, settings.IndexStrideBytes);
            Segments.Add(segment);
            if (segment.Summary.NextOffset < nextBase)
            {
                Gaps.Add((segment.Summary.NextOffset, nextBase));
            }
        }

        if (bases.Count == 0)
        {
            Segments.Add(Create(directory, list.StartOffset, settings.IndexStrideBytes));
            return;
        }

        OpenLast(directory, bases[^1], list.MarkedEnd, settings);
    }

    private void OpenLast(DiskDirectory directory, ulong baseOffset, ulong durable, LogSettings settings)
    {
        var file = directory.Open(LogSegment.NameOf(baseOffset));
        var last = new LogSegment(baseOffset, file, new SparseIndex(settings.IndexStrideBytes), default);
        Segments.Add(last);
        var scan = SegmentScan.Last(file, baseOffset, durable, settings.IndexStrideBytes);
        var next = Math.Max(durable, scan.Summary.NextOffset);
        Gaps.AddRange(scan.GapsBefore(next));
        TornBytes = scan.TornBytes;
        if (TornBytes > 0)
        {
            file.Truncate(scan.Summary.EndPosition);
            file.Sync();
        }

        // The code that created an empty segment may not have synced its name.
        if (file.Length == 0)
        {
            directory.Sync();
        }

        Segments[^1] = new LogSegment(baseOffset, file, scan.Index, scan.Summary);
        // No message is missing, and nothing unreadable follows the last valid frame: appends continue in this segment.
        if (scan.Summary.NextOffset >= durable && scan.Summary.EndPosition == file.Length)
        {
            return;
        }

        // Confirmed messages are missing at the end. Their offsets are not assigned again, and the damaged bytes are kept.
        Segments.Add(Create(directory, next, settings.IndexStrideBytes));
        WriteIndex(directory, Segments[^2]);
    }

    private static LogSegment Followed(DiskDirectory directory, ulong baseOffset, ulong nextBase, int strideBytes)
    {
        var file = directory.Open(LogSegment.NameOf(baseOffset));
        try
        {
            if (TryReadIndex(directory, baseOffset, strideBytes, out var summary) is { } index && summary.NextOffset <= nextBase && summary.EndPosition <= file.Length)
            {
                return new LogSegment(baseOffset, file, index, summary);
            }

            var scan = SegmentScan.Followed(file, baseOffset, nextBase, strideBytes);
            var segment = new LogSegment(baseOffset, file, scan.Index, scan.Summary);
            WriteIndex(directory, segment);
            return segment;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <returns><see langword="null"/> if the index is missing or damaged.</returns>
    public static SparseIndex? TryReadIndex(DiskDirectory directory, ulong baseOffset, int strideBytes, out SegmentSummary summary)
    {
        summary = default;
        try
        {
            using var file = directory.Open(LogSegment.IndexNameOf(baseOffset));
            var bytes = new byte[SmallFile.IsTooLarge(file.Length) ? 0 : file.Length];
            return file.Read(bytes, 0) == bytes.Length ? SparseIndex.FromFile(bytes, strideBytes, out summary) : null;
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }
}
