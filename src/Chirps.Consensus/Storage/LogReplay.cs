namespace Chirps.Consensus.Storage;

/// <summary>Reads the files of a log, oldest first, into the stored state of each group.</summary>
/// <param name="images">The state by group. New groups are added.</param>
internal sealed class LogReplay(SortedDictionary<ulong, GroupImage> images)
{
    /// <summary>Twice the size at which the next file begins. Only a huge batch makes a file larger.</summary>
    private const int UsualBytesMax = 128 * 1024 * 1024;

    private ulong _last;

    /// <summary>The number of the next batch.</summary>
    public ulong Next => _last + 1;

    /// <summary>Applies the batches of a file.</summary>
    /// <param name="segment">The file. Records which entries it contains.</param>
    /// <param name="file">The content of the file.</param>
    /// <param name="isNewest">Whether the file was written to last. Only its end can be an incomplete write.</param>
    /// <returns>The number of valid bytes. The rest was being written when the process or the machine stopped.</returns>
    /// <exception cref="InvalidDataException">Stored data is damaged or missing. The message is a <see cref="FileDamage.Problem"/>.</exception>
    /// <exception cref="NewerFormatException">An intact batch has an unknown record.</exception>
    public long Read(LogSegment segment, Stream file, bool isNewest)
    {
        var batches = new BatchReader(file);
        if (batches.Length > UsualBytesMax && !batches.MayBeLog())
        {
            throw new InvalidDataException("it is far too large, and does not begin like a log");
        }

        var position = 0L;
        while (batches.TryRead(position, out var number, out var records) && (_last == 0 || number == Next))
        {
            if (!LogRecords.TryApply(records, images, segment.RecordEntry))
            {
                throw new NewerFormatException(segment.Path, $"an unknown record in the batch at byte {position}");
            }

            _last = number;
            position += LogBatches.HeaderBytes + records.Length;
        }

        var laterThan = _last == 0 ? 0 : Next;
        var isDamaged = isNewest ? batches.FindLater(position, laterThan) >= 0 : position < batches.Length || batches.Length == 0;
        return isDamaged ? throw new InvalidDataException($"the log is readable up to byte {position} of this file, and has later writes") : position;
    }

    /// <summary>Applies every valid batch of a file, and skips the bytes between them.</summary>
    public void ReadAroundDamage(LogSegment segment, Stream file)
    {
        var batches = new BatchReader(file);
        var position = batches.FindLater(0, _last);
        while (position >= 0 && batches.TryRead(position, out _last, out var records))
        {
            _ = LogRecords.TryApply(records, images, segment.RecordEntry);
            position = batches.FindLater(position + LogBatches.HeaderBytes + records.Length, _last);
        }
    }
}
