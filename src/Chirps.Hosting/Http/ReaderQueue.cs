using Chirps.Node;

namespace Chirps.Hosting.Http;

/// <summary>The queue of one HTTP reader, limited in events and bytes. A reader that is too slow is disconnected, so that it delays no others.</summary>
/// <param name="bytesOf">Returns the size of an event.</param>
/// <param name="share">Returns how many bytes may currently wait.</param>
/// <param name="dropped">Called for each event that the reader does not get, with whether it is the first.</param>
internal sealed class ReaderQueue<T>(Func<T, int> bytesOf, Func<long> share, Action<bool>? dropped = null)
{
    public const int EventsMax = 4096;
    public const int BytesMax = 16 << 20;

    private readonly MessageQueue<T> _events = new(EventsMax, BytesMax);

    /// <summary>Adds an event, or ends the queue if it is full.</summary>
    public void Add(T item)
    {
        var (bytes, waiting) = (bytesOf(item), _events.Waiting);
        var exceedsShare = waiting.Count > 0 && waiting.Bytes + bytes > share();
        if (exceedsShare || !_events.TryWrite(item, bytes))
        {
            var isFirst = _events.TryComplete();
            dropped?.Invoke(isFirst);
        }
    }

    /// <summary>Yields the events. Ends after the last one that fit into the queue.</summary>
    public IAsyncEnumerable<T> ReadAsync(CancellationToken cancellationToken) => _events.Reader.ReadAllAsync(cancellationToken);
}
