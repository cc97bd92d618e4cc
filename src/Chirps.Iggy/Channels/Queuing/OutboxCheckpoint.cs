using System.Globalization;

namespace Chirps.Channels.Queuing;

/// <summary>Records on disk which messages have left the outbox. Messages that are not recorded are sent again after a restart.</summary>
internal sealed class OutboxCheckpoint
{
    /// <summary>The file with the position before which all messages have left.</summary>
    private readonly string _positionPath;

    /// <summary>The file with the ranges of later messages that have left. Exists only if there are some.</summary>
    private readonly string _behindPath;

    private readonly Dictionary<string, FileContent> _found = [];
    private ulong? _written;

    /// <summary>Reads the files, and changes nothing. Damaged ones are ignored: it is safer to send messages again than to skip them.</summary>
    /// <param name="directory">The directory of the outbox.</param>
    /// <param name="next">The position after the last message in the log.</param>
    /// <exception cref="IOException">The files exist but cannot be opened.</exception>
    public OutboxCheckpoint(string directory, ulong next)
    {
        (_positionPath, _behindPath) = (Path.Combine(directory, "position"), Path.Combine(directory, "behind"));
        _found[_positionPath] = CheckedFile.Read(_positionPath, IsValid);
        _found[_behindPath] = CheckedFile.Read(_behindPath, IsValid);
        _ = TryParse(_found[_positionPath].Text, out var position);
        var behind = RemovedRanges.TryParse(_found[_behindPath].Text, out var ranges) ? ranges : [];
        Left = RemovedRanges.Before(position).With(behind);

        // Positions outside of the log belong to another log, or this one has lost its end.
        if (position > next || behind.Exists(range => range.To > next))
        {
            Left = RemovedRanges.Before(0);
            foreach (var path in _found.Keys.Where(path => _found[path].IsReadable).ToArray())
            {
                _found[path] = FileContent.Damaged("it names messages after the end of the log, so the log may have lost some");
            }
        }

        _written = _found[_positionPath].State == FileState.Intact ? position : null;
    }

    /// <summary>The positions that were read.</summary>
    public RemovedRanges Left { get; }

    /// <summary>Whether the outbox has had a log, which is created before the first position is written.</summary>
    public bool ProvesLog => _found[_positionPath].State != FileState.Missing;

    /// <summary>The state of the files that were read.</summary>
    public IEnumerable<FileFinding> Findings => _found.Where(static file => file.Value.State != FileState.Missing)
        .Select(static file => file.Value.ToFinding(file.Key, FileVerdict.Repairable, "The node sends all messages in the log, so some may arrive twice"));

    /// <summary>Deletes the files that were ignored, because new messages could make their positions look valid, and adds a checksum to those of released versions.</summary>
    /// <exception cref="IOException">The disk has failed.</exception>
    public void Repair()
    {
        foreach (var (path, content) in _found)
        {
            if (content.IsDamaged)
            {
                FileSystem.Delete(path);
                DiskSync.Name(path);
            }
            else if (content.State == FileState.Released)
            {
                _ = CheckedFile.Load(path, IsValid);
            }
        }
    }

    /// <summary>Writes the positions.</summary>
    /// <exception cref="IOException">The disk is full or has failed. The previous content is still valid.</exception>
    public void Write(RemovedRanges left)
    {
        if (left.Next != _written)
        {
            CheckedFile.Write(_positionPath, left.Next.ToString(CultureInfo.InvariantCulture));
            _written = left.Next;
        }

        if (left.IsBroken)
        {
            CheckedFile.Write(_behindPath, left.TextBehindNext());
        }
        else if (File.Exists(_behindPath))
        {
            FileSystem.Delete(_behindPath);
        }
    }

    private static bool IsValid(string text) => TryParse(text, out _) || RemovedRanges.TryParse(text, out _);

    private static bool TryParse(string text, out ulong position) => ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out position);
}
