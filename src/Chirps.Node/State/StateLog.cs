using Chirps.Engine.State;

namespace Chirps.Node;

/// <summary>Passes key-value changes to the watchers, and publishes the current key-values of all nodes.</summary>
internal sealed class StateLog(int feedCapacity, Losses losses)
{
    private readonly FeedList<StateFeed> _feeds = new();
    private ulong _last;

    /// <summary>The key-values of all nodes that have any, as of the last change. Written by the protocol loop, read by any thread.</summary>
    public IReadOnlyList<NodeStateView> Current { get; private set; } = [];

    public StateFeed Watch(string? prefix) => _feeds.Add(new StateFeed(prefix, feedCapacity, _feeds.Remove));

    /// <summary>Publishes a snapshot. Its changes must follow, so that a watcher that reads the snapshot on a change finds at least that change in it.</summary>
    public void Publish(IReadOnlyList<NodeStateView> current) => Current = current;

    /// <summary>Passes one change to the watchers.</summary>
    /// <returns>How many changes before it were lost because they were not read from the engine in time.</returns>
    public ulong Append(StateChange change, DateTimeOffset at)
    {
        // The engine numbers changes without a gap.
        var lost = change.Number - _last - 1;
        _last = change.Number;
        foreach (var feed in _feeds.All)
        {
            if (!feed.TryPost(change, at))
            {
                losses.Report(LossCause.WatcherFull, "key-values");
            }
        }

        return lost;
    }

    public void Close() => _feeds.Close();
}
