using System.Globalization;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>A file of a partition's log with consecutive frames, starting at a base offset. Only the last segment is written.</summary>
internal sealed class LogSegment(ulong baseOffset, IDataFile file, SparseIndex index, SegmentSummary summary) : IDisposable
{
    /// <summary>File name suffix of segments.</summary>
    public const string Suffix = ".log";

    private const string IndexSuffix = ".index";
    private const int Digits = 20;

    /// <summary>Offset of the first message.</summary>
    public ulong BaseOffset => baseOffset;

    public IDataFile File => file;

    public SparseIndex Index => index;

    /// <summary>The content of the segment. For the active segment, readers use the summary in their <see cref="LogView"/>.</summary>
    public SegmentSummary Summary { get; set; } = summary;

    public static string NameOf(ulong baseOffset) => baseOffset.ToString("D20", CultureInfo.InvariantCulture) + Suffix;

    public static string IndexNameOf(ulong baseOffset) => baseOffset.ToString("D20", CultureInfo.InvariantCulture) + IndexSuffix;

    /// <summary>The reverse of <see cref="NameOf"/>; <see langword="null"/> for other names.</summary>
    public static ulong? BaseOf(string name) => BaseOf(name, Suffix);

    /// <summary>The reverse of <see cref="IndexNameOf"/>; <see langword="null"/> for other names.</summary>
    public static ulong? BaseOfIndex(string name) => BaseOf(name, IndexSuffix);

    /// <summary>Returns the base offsets of the segments in a directory, ascending.</summary>
    public static List<ulong> BasesIn(DiskDirectory directory) => BasesIn(directory.Files());

    /// <summary>Returns the base offsets of the segments among the names of files, ascending.</summary>
    public static List<ulong> BasesIn(IReadOnlyList<string> files) => BasesIn(files, Suffix);

    /// <summary>Returns the base offsets of the indexes in a directory, ascending.</summary>
    public static List<ulong> IndexesIn(DiskDirectory directory) => BasesIn(directory.Files(), IndexSuffix);

    public void Dispose() => file.Dispose();

    private static List<ulong> BasesIn(IReadOnlyList<string> files, string suffix) => [.. files.Select(name => BaseOf(name, suffix)).OfType<ulong>().Order()];

    private static ulong? BaseOf(string name, string suffix)
    {
        // Another program's file can have a number as its name too, such as a date.
        if (name.Length != Digits + suffix.Length || !name.EndsWith(suffix, StringComparison.Ordinal))
        {
            return null;
        }

        return ulong.TryParse(name.AsSpan(0, Digits), NumberStyles.None, CultureInfo.InvariantCulture, out var parsed) ? parsed : null;
    }
}
