using System.Threading.Channels;
using Chirps.Node;

namespace Chirps.Hosting.Http;

/// <summary>The queue of one HTTP reader, limited in events and bytes. A reader that is too slow is disconnected, so that it delays no others.</summary>
/// <param name="bytesOf">Returns the size of an event.</param>
/// <param name="share">Returns how many bytes may currently wait.</param>
internal sealed class ReaderQueue<T>(Func<T, int> bytesOf, Func<long> share)
{
    public const int EventsMax = 4096;
    public const int BytesMax = 16 << 20;

    private readonly Channel<T> _events = Channel.CreateBounded<T>(EventsMax);
    private readonly QueuedBytes _bytes = new(BytesMax);

    /// <summary>Adds an event, or ends the queue if it is full.</summary>
    public void Add(T item)
    {
        if (!_bytes.TryAdd(bytesOf(item), share()) || !_events.Writer.TryWrite(item))
        {
            _ = _events.Writer.TryComplete();
        }
    }

    /// <summary>Yields the events. Ends after the last one that fit into the queue.</summary>
    public async IAsyncEnumerable<T> ReadAsync([System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var item in _events.Reader.ReadAllAsync(cancellationToken))
        {
            _bytes.Remove(bytesOf(item));
            yield return item;
        }
    }
}
