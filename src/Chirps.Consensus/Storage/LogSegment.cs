using System.Globalization;

namespace Chirps.Consensus.Storage;

/// <summary>A file of the log.</summary>
/// <param name="Number">The position of the file: files are read in the order of their numbers.</param>
/// <param name="Path">The path of the file.</param>
internal sealed record LogSegment(long Number, string Path)
{
    private const string Extension = ".log";

    /// <summary>The last index of each group in the file.</summary>
    public Dictionary<ulong, ulong> Last { get; } = [];

    public static LogSegment At(string directory, long number) => new(number, System.IO.Path.Combine(directory, number.ToString("D12", CultureInfo.InvariantCulture) + Extension));

    /// <summary>Returns the files of a log, oldest first. Other files in the directory are ignored.</summary>
    public static IEnumerable<LogSegment> All(string directory)
    {
        var paths = Directory.Exists(directory) ? Directory.GetFiles(directory, $"*{Extension}") : [];
        return paths.Select(Parse).OfType<LogSegment>().OrderBy(static segment => segment.Number);
    }

    public IDataFile Open(FileMode mode) => FileSystem.Open(Path, mode, FileShare.Read);

    /// <summary>Records that the file contains an entry of a group.</summary>
    public void RecordEntry(ulong group, ulong index) => Last[group] = Math.Max(Last.GetValueOrDefault(group), index);

    private static LogSegment? Parse(string path)
    {
        _ = long.TryParse(System.IO.Path.GetFileNameWithoutExtension(path), NumberStyles.None, CultureInfo.InvariantCulture, out var number);
        return System.IO.Path.GetFileName(path) == At("", number).Path ? new LogSegment(number, path) : null;
    }
}
