using System.Globalization;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Embedded.Log;

namespace Chirps.Iggy.Embedded;

/// <summary>A copy of the end marks of all partitions, outside their folders. Without it, a partition that has lost its folder looks like one that was never used.</summary>
/// <remarks>An old copy stays true: the keys of partitions are never reused, and a log always keeps a segment.</remarks>
internal sealed class PartitionEnds
{
    /// <summary>The file has a line that identifies the store, and then the folder and the next offset of each used partition.</summary>
    public const string Name = "topics.ends";

    private readonly ServerDisk _disk;
    private readonly string _store;
    private readonly FileContent _content;
    private readonly Dictionary<string, ulong> _ends = [];

    /// <summary>Reads the file. One that is missing, damaged or of another store proves nothing.</summary>
    public PartitionEnds(ServerDisk disk, CatalogState catalog)
    {
        _disk = disk;
        _store = catalog.SinceMicroseconds.ToString(CultureInfo.InvariantCulture);
        _content = CheckedFile.Read(disk.At(Name), static _ => false);
        foreach (var path in catalog.Topics.SelectMany(static topic => topic.Partitions.Select(partition => Storage.PathOf(topic, partition.Key))))
        {
            _ends[path] = 0;
        }

        var lines = _content.Text.Split('\n');
        foreach (var line in lines[0] == _store ? lines : [])
        {
            if (line.Split(' ') is [var path, var number] && _ends.ContainsKey(path) && ulong.TryParse(number, CultureInfo.InvariantCulture, out var end))
            {
                _ends[path] = end;
            }
        }
    }

    /// <summary>The state of the file itself.</summary>
    public FileFinding[] Check() => _content.State == FileState.Missing ? [] : [_content.ToFinding(_disk.At(Name), FileVerdict.Repairable, "The server writes it again")];

    /// <summary>Returns the folder and the next offset of each partition that had messages, and whose files are gone or were overwritten with an older backup.</summary>
    /// <param name="marked">Returns the end mark of a folder, if the caller has read it. Folders whose marks are current are not read again.</param>
    public Dictionary<string, ulong> FindLost(Func<string, ulong>? marked = null) => _ends.Where(end => end.Value > (marked?.Invoke(end.Key) ?? 0) && IsLost(end.Key, end.Value)).ToDictionary();

    /// <summary>Updates the file.</summary>
    /// <param name="reached">The next offset of each partition, by its folder.</param>
    public void Save(Dictionary<string, ulong> reached)
    {
        _disk.ThrowIfLost();
        var ends = _ends.Select(end => (Path: end.Key, Next: Math.Max(end.Value, reached.GetValueOrDefault(end.Key)))).Where(static end => end.Next > 0).ToList();
        var text = string.Join('\n', ends.Select(static end => string.Create(CultureInfo.InvariantCulture, $"{end.Path} {end.Next}")).Prepend(_store));
        if (text != _content.Text && (ends.Count > 0 || _content.State != FileState.Missing))
        {
            CheckedFile.Write(_disk.At(Name), text);
        }
    }

    private bool IsLost(string path, ulong end)
    {
        try
        {
            var folder = DiskDirectory.ForReading(_disk.At(path));
            var bases = LogSegment.BasesIn(folder);
            return bases.Count == 0 ? CleanShutdownMarker.Read(folder) == 0 : IsOlderBackup(folder, bases[^1], end);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // An unreadable partition fails when it is used, and must not stop the others.
            return false;
        }
    }

    private static bool IsOlderBackup(DiskDirectory folder, ulong lastBase, ulong end)
    {
        // Only the backup of an open log has a mark without a position. Other logs may be short after a power failure, and reading them would delay the start.
        if (CleanShutdownMarker.ReadEnd(folder) is not { Position: < 0 } mark || mark.NextOffset >= end)
        {
            return false;
        }

        // A restored log keeps that mark until it is closed, so it may have grown before a crash.
        using var file = folder.Open(LogSegment.NameOf(lastBase));
        return SegmentScan.Last(file, lastBase, mark.NextOffset, new LogSettings().IndexStrideBytes).Summary.NextOffset < end;
    }
}
