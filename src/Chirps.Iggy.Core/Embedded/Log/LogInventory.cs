namespace Chirps.Iggy.Embedded.Log;

/// <summary>The files that a log must have. A listing of its folder cannot tell a segment that retention has deleted from one that another program has.</summary>
/// <param name="NextOffset">How far the log is known to reach.</param>
/// <param name="Segments">The path and the minimum size of each segment that is not empty.</param>
internal sealed record LogInventory(ulong NextOffset, (string Path, long Bytes)[] Segments)
{
    /// <summary>Lists the folder of a closed log.</summary>
    /// <returns><see langword="null"/> if it has no files.</returns>
    public static LogInventory? Read(string path)
    {
        var directory = DiskDirectory.ForReading(path);
        try
        {
            var files = directory.Files();

            // Only the first byte is required, because opening the log cuts an interrupted write.
            var used = LogSegment.BasesIn(files).Select(offset => directory.PathOf(LogSegment.NameOf(offset))).Where(static file => new FileInfo(file).Length > 0);
            return files.Count > 0 ? new LogInventory(CleanShutdownMarker.Read(directory), [.. used.Select(static file => (file, 1L))]) : null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // An unreadable log fails when it is used, and must not stop the others.
            return new LogInventory(0, []);
        }
    }

    /// <summary>Returns the paths of the segments that are missing or cut.</summary>
    public string[] FindLost() => [.. Segments.Where(static segment => IsLost(new FileInfo(segment.Path), segment.Bytes)).Select(static segment => segment.Path)];

    // On Windows, the size in the directory lags behind that of an open file.
    private static bool IsLost(FileInfo file, long bytes) => file.Exists ? file.Length < bytes && file.LinkTarget is null && !OperatingSystem.IsWindows() : FileIdentity.IsMissing(file.FullName);
}
