using System.Threading.Channels;

namespace Chirps.Node;

/// <summary>A watcher's bounded queue of membership changes. A gap in their versions means that some were lost.</summary>
public sealed class MembershipFeed : IDisposable
{
    private readonly Channel<MembershipRecord> _queue;
    private readonly Action<MembershipFeed> _remove;
    private volatile bool _isEnded;

    internal MembershipFeed(int capacity, Action<MembershipFeed> remove)
    {
        _remove = remove;
        _queue = Channel.CreateBounded<MembershipRecord>(new BoundedChannelOptions(capacity) { SingleWriter = true });
    }

    /// <summary>The changes, in order.</summary>
    public ChannelReader<MembershipRecord> Changes => _queue.Reader;

    /// <summary>Ends the feed. Waiting changes can still be read.</summary>
    public void Dispose()
    {
        _isEnded = true;
        _remove(this);
        _queue.Writer.TryComplete();
    }

    /// <returns><see langword="false"/> if the watcher misses the change.</returns>
    internal bool TryPost(MembershipRecord record) => _queue.Writer.TryWrite(record) || _isEnded;
}
