using System.Globalization;

namespace Chirps.Consensus.Storage;

/// <summary>A file of the log.</summary>
/// <param name="Number">The position of the file: files are read in the order of their numbers.</param>
/// <param name="Path">The path of the file.</param>
internal sealed record LogSegment(long Number, string Path)
{
    private const string Extension = ".log";

    /// <summary>Twice the size at which the next file begins. Only a huge batch makes a file larger.</summary>
    private const int UsualBytesMax = 128 * 1024 * 1024;

    /// <summary>The last index of each group in the file.</summary>
    public Dictionary<ulong, ulong> Last { get; } = [];

    public static LogSegment At(string directory, long number) => new(number, System.IO.Path.Combine(directory, number.ToString("D12", CultureInfo.InvariantCulture) + Extension));

    /// <summary>Returns the files of a log, oldest first. Other files in the directory are ignored.</summary>
    public static IEnumerable<LogSegment> All(string directory) => (Directory.Exists(directory) ? Directory.GetFiles(directory, $"*{Extension}") : [])
        .Select(path => (Path: path, IsOurs: long.TryParse(System.IO.Path.GetFileNameWithoutExtension(path), NumberStyles.None, CultureInfo.InvariantCulture, out var number), Number: number))
        .Where(file => file.IsOurs && System.IO.Path.GetFileName(file.Path) == At("", file.Number).Path)
        .Select(file => new LogSegment(file.Number, file.Path))
        .OrderBy(segment => segment.Number);

    public IDataFile Open(FileMode mode) => FileSystem.Open(Path, mode, FileShare.Read);

    /// <exception cref="InvalidDataException">It is a large file of another program, which is not read.</exception>
    public byte[] ReadAll()
    {
        using var file = File.OpenRead(Path);
        Span<byte> header = stackalloc byte[LogBatches.HeaderBytes];
        if (file.Length > UsualBytesMax)
        {
            file.ReadExactly(header);
            if (!LogBatches.MayBeHeader(header))
            {
                throw new InvalidDataException("it is far too large, and does not begin like a log");
            }
        }

        return File.ReadAllBytes(Path);
    }

    /// <summary>Records that the file contains an entry of a group.</summary>
    public void RecordEntry(ulong group, ulong index) => Last[group] = Math.Max(Last.GetValueOrDefault(group), index);
}
