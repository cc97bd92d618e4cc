using Chirps.Iggy.Embedded.Log;

namespace Chirps.Iggy.Backup;

/// <summary>Looks for damaged messages in a backup. Unlike <see cref="ExtractedStore"/>, it needs no disk space, and does not tell which messages they are.</summary>
internal static class ArchiveScan
{
    /// <summary>Whether the intact frames of a segment end before the next segment, or before the end mark, or whether an index lacks its segment.</summary>
    public static async Task<bool> HasDamageAsync(Stream archive, CancellationToken cancellationToken)
    {
        var parts = new List<(string? Log, ulong Offset, ulong NextOffset)>();
        var marks = new List<(string? Log, ulong End)>();
        var indexed = new List<(string? Log, ulong Offset)>();
        await foreach (var (name, entry) in RepackedArchive.ReadAsync(archive, cancellationToken).ConfigureAwait(false))
        {
            var content = entry.DataStream ?? Stream.Null;
            var file = Path.GetFileName(name);
            if (file == CleanShutdownMarker.Name)
            {
                marks.Add((Path.GetDirectoryName(name), CleanShutdownMarker.Read(content)));
            }
            else if (LogSegment.BaseOfIndex(file) is { } first)
            {
                indexed.Add((Path.GetDirectoryName(name), first));
            }
            else if (LogSegment.BaseOf(file) is { } offset)
            {
                parts.Add((Path.GetDirectoryName(name), offset, offset + CountIntact(content, entry.Length)));
            }
        }

        var logs = parts.OrderBy(static part => part.Offset).ToLookup(static part => part.Log);
        return marks.Exists(mark => logs[mark.Log].LastOrDefault().NextOffset < mark.End)
            || indexed.Exists(index => logs[index.Log].All(part => part.Offset > index.Offset))
            || logs.Any(static log => log.Zip(log.Skip(1)).Any(static pair => pair.First.NextOffset < pair.Second.Offset));
    }

    /// <summary>Counts the messages before the first frame that cannot be read.</summary>
    private static ulong CountIntact(Stream segment, long length)
    {
        var count = 0ul;
        var start = new byte[FrameHeader.Bytes];
        while (TryFill(segment, start) && FrameHeader.TryRead(start, out var header) && header.BodyBytes <= length)
        {
            var body = new byte[header.BodyBytes];
            if (!TryFill(segment, body) || !header.Matches(body))
            {
                break;
            }

            count += (ulong)header.Count;
        }

        return count;
    }

    private static bool TryFill(Stream stream, byte[] buffer) => stream.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false) == buffer.Length;
}
