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
    /// <exception cref="InvalidDataException">Stored data is damaged or missing.</exception>
    public int Read(LogSegment segment, ReadOnlyMemory<byte> bytes, bool isNewest)
    {
        var position = 0;
        while (LogBatches.TryRead(bytes[position..], out var number, out var records) && (_last == 0 || number == Next))
        {
            if (!LogRecords.TryApply(records, images, segment.RecordEntry))
            {
                throw new InvalidDataException($"{segment.Path}: the batch at byte {position} has a record that this version cannot read.");
            }

            _last = number;
            position += LogBatches.HeaderBytes + records.Length;
        }

        if (position < bytes.Length && (!isNewest || LogBatches.HasLater(bytes.Span[position..], _last == 0 ? 0 : Next)))
        {
            throw new InvalidDataException($"{segment.Path} is damaged at byte {position}, and the data after it cannot be trusted. "
                + "Remove this node from its groups, and let it join under a new name.");
        }

        return position;
    }
}
