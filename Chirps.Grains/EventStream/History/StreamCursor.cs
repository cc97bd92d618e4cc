namespace Chirps.Grains.EventStream;

/// <summary>Messages of one stream, the offset to continue at, and the gap before that offset if there is one.</summary>
internal readonly record struct StreamPage(StreamMessage[] Messages, ulong Next, DurableGapException? Gap = null);

/// <summary>Reads the messages of one stream from its partition. One call at a time.</summary>
internal sealed class StreamCursor(PartitionHistory history, StreamId stream)
{
    private const int PageBytesMax = 256 * 1024;

    private readonly string _key = StoredEvents.KeyOf(stream);
    private Stack<OffsetRange> _found = new();
    private OffsetRange _searched;

    /// <summary>Whether a range may have messages of the stream, as far as that is known without reading.</summary>
    public bool MayHave(ulong from, ulong to) => history.Keys.Find(KeyIndex.HashOf(_key), from, to).Range.First < to;

    /// <summary>Reads the next messages in a range: enough for one call, if there are so many.</summary>
    public async Task<StreamPage> ReadAsync(ulong from, ulong to, CancellationToken cancellationToken)
    {
        var (messages, bytes) = (new List<StreamMessage>(), 0);
        while (messages.Count < history.Services.Options.EventsPerCallMax)
        {
            if (await FindAsync(from, to, cancellationToken) is not { } range)
            {
                return new StreamPage([.. messages], Math.Max(from, to));
            }

            (var read, from) = await history.ReadAsync(range, cancellationToken);
            if (read.Count == 0)
            {
                return new StreamPage([.. messages], from, new DurableGapException(history.Partition, range.First, from, Math.Max(from, history.Keys.End)));
            }

            foreach (var candidate in read.Where(one => one.Header?.OrderingKey == _key))
            {
                if (bytes >= PageBytesMax)
                {
                    return new StreamPage([.. messages], candidate.Offset);
                }

                if (StreamMessage.TryRead(history.Services.Serializer, candidate) is { } message && message.Stored.Stream == stream)
                {
                    messages.Add(message);
                    bytes += candidate.Bytes;
                }
            }
        }

        return new StreamPage([.. messages], from);
    }

    private async Task<OffsetRange?> FindAsync(ulong from, ulong to, CancellationToken cancellationToken)
    {
        for (; from < to; from = _searched.End)
        {
            var end = _searched.End;
            if (from < _searched.First || from >= end)
            {
                (_found, end) = await history.Pass.FindAsync(KeyIndex.HashOf(_key), from, to).WaitAsync(cancellationToken);
            }

            _searched = new OffsetRange(from, end);
            while (_found.TryPeek(out var range))
            {
                if (range.End > Math.Max(from, range.First))
                {
                    return range.First < to ? new OffsetRange(Math.Max(from, range.First), Math.Min(to, range.End)) : null;
                }

                _found.Pop();
            }
        }

        return null;
    }
}
