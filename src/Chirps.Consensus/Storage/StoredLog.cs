namespace Chirps.Consensus.Storage;

/// <summary>Reads and verifies the files of a log. Changes nothing.</summary>
internal sealed class StoredLog
{
    private readonly LogReplay _replay;

    /// <param name="directory">The directory, which need not exist.</param>
    /// <param name="images">Receives the stored state of each group.</param>
    /// <exception cref="IOException">A file cannot be read.</exception>
    public StoredLog(string directory, SortedDictionary<ulong, GroupImage> images)
    {
        _replay = new LogReplay(images);
        Mark = LogMark.Read(directory);
        Segments = [.. LogSegment.All(directory)];
        Damage = FindMissing(directory) ?? Replay() ?? FindCut();
    }

    /// <summary>The files, oldest first.</summary>
    public IReadOnlyList<LogSegment> Segments { get; }

    /// <summary>The paths of the files that were read to their end.</summary>
    public List<string> Verified { get; } = [];

    public LogMark? Mark { get; }

    /// <summary>The first damage; <see langword="null"/> if all that is known to be stored was read.</summary>
    public FileDamage? Damage { get; }

    public ulong NextBatch => _replay.Next;

    /// <summary>The number of valid bytes in the newest file.</summary>
    public long Length { get; private set; }

    /// <summary>The number of bytes after them, from a write that was interrupted.</summary>
    public long TornBytes { get; private set; }

    public static string DirectoryIn(string dataDirectory) => Path.Combine(dataDirectory, "log");

    private FileDamage? FindMissing(string directory)
    {
        var numbers = Segments.Select(static segment => segment.Number).ToHashSet();
        var number = Mark?.OldestFile ?? numbers.DefaultIfEmpty().Min();
        while (numbers.Contains(number))
        {
            number++;
        }

        var isNeeded = number == Mark?.OldestFile || numbers.Any(later => later > number);
        return isNeeded ? FileDamage.Missing(LogSegment.At(directory, number).Path) : null;
    }

    private FileDamage? Replay()
    {
        foreach (var segment in Segments)
        {
            try
            {
                using var file = File.OpenRead(segment.Path);
                Length = _replay.Read(segment, file, isNewest: segment == Segments[^1]);
                TornBytes = file.Length - Length;
                Verified.Add(segment.Path);
            }
            catch (InvalidDataException exception)
            {
                return new FileDamage(segment.Path, exception.Message);
            }
        }

        return null;
    }

    private FileDamage? FindCut() => Mark is { } mark && mark.NextBatch > NextBatch
        ? new FileDamage(Segments[^1].Path, $"the log is readable up to byte {Length} of this file, and lacks {mark.NextBatch - NextBatch} of its confirmed writes")
        : null;
}
