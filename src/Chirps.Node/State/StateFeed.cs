using System.Threading.Channels;
using Chirps.Engine.State;

namespace Chirps.Node;

/// <summary>A watcher's bounded queue of key-value changes. While it is full, new changes are lost, and the next one that fits reports it.</summary>
public sealed class StateFeed : IDisposable
{
    private readonly Channel<StateRecord> _queue;
    private readonly string? _prefix;
    private readonly Action<StateFeed> _remove;
    private volatile bool _isEnded;
    private bool _missed;

    internal StateFeed(string? prefix, int capacity, Action<StateFeed> remove)
    {
        _prefix = prefix;
        _remove = remove;
        _queue = Channel.CreateBounded<StateRecord>(new BoundedChannelOptions(capacity) { SingleWriter = true });
    }

    /// <summary>The changes, in order.</summary>
    public ChannelReader<StateRecord> Changes => _queue.Reader;

    /// <summary>Ends the feed. Waiting changes can still be read.</summary>
    public void Dispose()
    {
        _isEnded = true;
        _remove(this);
        _queue.Writer.TryComplete();
    }

    /// <summary>Called by the protocol loop only.</summary>
    /// <returns><see langword="false"/> if the watcher misses the change.</returns>
    internal bool TryPost(StateChange change, DateTimeOffset at)
    {
        if (_prefix is not null && !change.TryMatch(_prefix, out _))
        {
            return true;
        }

        _missed = !_queue.Writer.TryWrite(new StateRecord(change, at, _missed));
        return !_missed || _isEnded;
    }
}
