namespace Chirps.Node;

/// <summary>The feeds of all watchers of something. Thread-safe.</summary>
/// <typeparam name="T">The type of a feed.</typeparam>
internal sealed class FeedList<T>
    where T : class, IDisposable
{
    private readonly Lock _writing = new();
    private volatile T[] _feeds = []; // replaced, never changed: reading it takes no lock
    private bool _isClosed;

    /// <summary>The current feeds.</summary>
    public T[] All => _feeds;

    /// <summary>Adds a feed. If the list is closed, ends the feed at once, because its reader would wait forever.</summary>
    public T Add(T feed)
    {
        lock (_writing)
        {
            if (!_isClosed)
            {
                _feeds = [.. _feeds, feed];
                return feed;
            }
        }

        feed.Dispose();
        return feed;
    }

    /// <summary>Removes a feed. Each feed calls this when it ends.</summary>
    public void Remove(T feed)
    {
        lock (_writing)
        {
            _feeds = [.. _feeds.Where(other => other != feed)];
        }
    }

    /// <summary>Ends all feeds, including those that are added later.</summary>
    public void Close()
    {
        lock (_writing)
        {
            _isClosed = true;
        }

        foreach (var feed in _feeds)
        {
            feed.Dispose();
        }
    }
}
