using System.Threading.Channels;

namespace Chirps.Iggy.Durable;

/// <summary>The bounded queue of one watcher of the outbox. While it is full, new changes are lost, and the next one reports that.</summary>
public sealed class OutboxFeed : IDisposable
{
    private const int Capacity = 4096;

    private readonly Channel<OutboxChange> _queue = Channel.CreateBounded<OutboxChange>(new BoundedChannelOptions(Capacity) { SingleWriter = true });
    private readonly Action<OutboxFeed> _remove;
    private volatile bool _isEnded;
    private bool _missed;

    internal OutboxFeed(Action<OutboxFeed> remove) => _remove = remove;

    /// <summary>The changes in order. Completes when the node stops.</summary>
    public ChannelReader<OutboxChange> Changes => _queue.Reader;

    /// <summary>Stops the feed. Waiting changes can still be read.</summary>
    public void Dispose()
    {
        _isEnded = true;
        _remove(this);
        _queue.Writer.TryComplete();
    }

    /// <summary>Adds a change. Not thread-safe.</summary>
    /// <returns><see langword="false"/> if the watcher misses the change.</returns>
    internal bool TryPost(OutboxChange change)
    {
        _missed = !_queue.Writer.TryWrite(change with { Missed = _missed });
        return !_missed || _isEnded;
    }
}
