namespace Chirps.Consensus.Storage;

/// <summary>Reads the files of a log, oldest first, into the stored state of each group.</summary>
/// <param name="images">The state by group. New groups are added.</param>
internal sealed class LogReplay(SortedDictionary<ulong, GroupImage> images)
{
    private ulong _last;

    /// <summary>The number of the next batch.</summary>
    public ulong Next => _last + 1;

    /// <summary>Applies the batches of a file.</summary>
    /// <param name="segment">The file. Records which entries it contains.</param>
    /// <param name="bytes">The content of the file. Data that is kept is copied.</param>
    /// <param name="isNewest">Whether the file was written to last. Only its end can be an incomplete write.</param>
    /// <returns>The number of valid bytes. The rest was being written when the process or the machine stopped.</returns>
    /// <exception cref="InvalidDataException">Stored data is damaged or missing. The message is a <see cref="FileDamage.Problem"/>.</exception>
    /// <exception cref="NewerFormatException">An intact batch has an unknown record.</exception>
    public int Read(LogSegment segment, ReadOnlyMemory<byte> bytes, bool isNewest)
    {
        var position = 0;
        while (LogBatches.TryRead(bytes[position..], out var number, out var records) && (_last == 0 || number == Next))
        {
            if (!LogRecords.TryApply(records, images, segment.RecordEntry))
            {
                throw new NewerFormatException(segment.Path, $"an unknown record in the batch at byte {position}");
            }

            _last = number;
            position += LogBatches.HeaderBytes + records.Length;
        }

        var laterThan = _last == 0 ? 0 : Next;
        var isDamaged = isNewest ? LogBatches.FindLater(bytes.Span[position..], laterThan) >= 0 : position < bytes.Length || bytes.IsEmpty;
        return isDamaged ? throw new InvalidDataException($"the log is readable up to byte {position} of this file, and has later writes") : position;
    }

    /// <summary>Applies every valid batch of a file, and skips the bytes between them.</summary>
    public void ReadAroundDamage(LogSegment segment, ReadOnlyMemory<byte> bytes)
    {
        while (true)
        {
            var position = LogBatches.FindLater(bytes.Span, _last);
            if (position < 0 || !LogBatches.TryRead(bytes[position..], out _last, out var records))
            {
                return;
            }

            _ = LogRecords.TryApply(records, images, segment.RecordEntry);
            bytes = bytes[(position + LogBatches.HeaderBytes + records.Length)..];
        }
    }
}
