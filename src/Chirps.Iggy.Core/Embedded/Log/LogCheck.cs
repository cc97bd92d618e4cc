namespace Chirps.Iggy.Embedded.Log;

/// <summary>Verifies every message of a closed log, and changes nothing.</summary>
internal sealed class LogCheck
{
    private const int StrideBytes = 1024 * 1024;

    private readonly DiskDirectory _directory;
    private readonly SegmentList _list;
    private readonly List<(ulong BaseOffset, long End)> _segments = [];

    /// <summary>Reads the log. A missing directory is an empty log.</summary>
    /// <exception cref="IOException">A file cannot be read.</exception>
    public LogCheck(string path)
    {
        _directory = DiskDirectory.ForReading(path);
        _list = new SegmentList(_directory);
        NextOffset = _list.StartOffset;
        if (_list.MissingStart is { } missing)
        {
            Gaps.Add((path, missing.Offset, missing.NextOffset));
        }

        for (var index = 0; index < _list.Bases.Count; index++)
        {
            Scan(_list.Bases[index], index + 1 < _list.Bases.Count ? _list.Bases[index + 1] : null);
        }
    }

    public bool HasSegments => _segments.Count > 0;

    public ulong StartOffset => _list.StartOffset;

    public ulong NextOffset { get; private set; }

    /// <summary>The confirmed messages that cannot be read, with the segment in or after which they were.</summary>
    public List<(string Path, ulong Offset, ulong NextOffset)> Gaps { get; } = [];

    /// <inheritdoc cref="SegmentList.LacksEnd"/>
    public bool LacksEnd => _list.LacksEnd;

    /// <inheritdoc cref="SegmentScan.TornBytes"/>
    public long TornBytes { get; private set; }

    /// <summary>Whether those bytes are only the start of a frame, as in a copy of a log that was being written.</summary>
    public bool EndsInsideFrame { get; private set; }

    /// <summary>The path of the last segment, which must exist.</summary>
    public string LastSegment => _directory.PathOf(LogSegment.NameOf(_list.Bases[^1]));

    /// <summary>Returns the payloads of the intact frames, for a log whose messages have no user headers.</summary>
    public List<(ulong Offset, byte[] Payload)> ReadPayloads()
    {
        var payloads = new List<(ulong, byte[])>();
        foreach (var (baseOffset, end) in _segments)
        {
            using var file = _directory.Open(LogSegment.NameOf(baseOffset));
            using var walker = new FrameWalker(file, 0, end, baseOffset, StrideBytes);
            for (var step = walker.Next(); step != WalkStep.End; step = walker.Next())
            {
                var isIntact = step == WalkStep.Frame && walker.Header.Matches(walker.Body());
                for (var rest = isIntact ? walker.Body() : []; StoredMessage.TrySize(rest, out var size); rest = rest[size..])
                {
                    payloads.Add((StoredMessage.Offset(rest), rest[StoredMessage.HeaderBytes..size].ToArray()));
                }
            }
        }

        return payloads;
    }

    /// <summary>Describes the state of the log for an operator.</summary>
    /// <param name="loss">What a start does about lost entries.</param>
    /// <param name="isObsolete">Whether the entries of a range are no longer needed.</param>
    public List<FileFinding> ToFindings(string loss, Func<ulong, ulong, bool>? isObsolete = null)
    {
        var findings = new List<FileFinding>();
        foreach (var (path, offset, next) in Gaps)
        {
            var gap = new FileFinding(path, FileVerdict.Loss, $"the entries at offsets {offset} to {next - 1} are damaged or missing", loss);
            findings.Add(isObsolete?.Invoke(offset, next) == true ? gap with { Verdict = FileVerdict.Repairable, AtStart = "They are no longer needed" } : gap);
        }

        if (LacksEnd)
        {
            findings.Add(new FileFinding(_directory.FullPath, FileVerdict.Loss, "its newest segment is missing", loss));
        }

        if (TornBytes > 0)
        {
            const string Action = "The node removes them. After a crash, they are an interrupted write; after damage, confirmed entries are lost";
            findings.Add(new FileFinding(LastSegment, FileVerdict.Loss, $"its last {TornBytes} bytes cannot be read", Action));
        }

        var rebuilt = _list.Bases.SkipLast(1).Where(offset => LogRecovery.TryReadIndex(_directory, offset, StrideBytes, out _) is null).Select(LogSegment.IndexNameOf).ToList();
        if (CleanShutdownMarker.IsDamaged(_directory))
        {
            rebuilt.Add(CleanShutdownMarker.Name);
        }

        findings.AddRange(rebuilt.Select(name => new FileFinding(_directory.PathOf(name), FileVerdict.Repairable, "it is damaged or missing", "The node rebuilds it from the segments")));
        return findings.Count > 0 ? findings : [FileFinding.Intact(_directory.FullPath)];
    }

    private void Scan(ulong baseOffset, ulong? nextBase)
    {
        var name = LogSegment.NameOf(baseOffset);
        using var file = _directory.Open(name);
        var scan = nextBase is { } next ? SegmentScan.Followed(file, baseOffset, next, StrideBytes, verify: true) : SegmentScan.Last(file, baseOffset, _list.MarkedEnd, StrideBytes);
        NextOffset = nextBase ?? Math.Max(_list.MarkedEnd, scan.Summary.NextOffset);
        Gaps.AddRange(scan.GapsBefore(NextOffset).Select(gap => (_directory.PathOf(name), gap.Offset, gap.NextOffset)));
        _segments.Add((baseOffset, scan.Summary.EndPosition));
        TornBytes = scan.TornBytes;
        if (TornBytes > 0)
        {
            Span<byte> start = stackalloc byte[FrameHeader.Bytes];
            var read = file.Read(start, file.Length - TornBytes);
            EndsInsideFrame = read < FrameHeader.Bytes || (FrameHeader.TryRead(start, out var header) && header.BodyBytes > TornBytes - FrameHeader.Bytes);
        }
    }
}
