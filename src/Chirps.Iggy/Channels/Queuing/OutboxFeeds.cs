using Chirps.Iggy.Durable;
using Chirps.Node;

namespace Chirps.Channels.Queuing;

/// <summary>Distributes changes of the outbox to its watchers.</summary>
internal sealed class OutboxFeeds
{
    private readonly Lock _posting = new();
    private readonly FeedList<OutboxFeed> _feeds = new();

    public OutboxFeed Watch() => _feeds.Add(new OutboxFeed(_feeds.Remove));

    public void Post(OutboxChange change, Losses losses)
    {
        lock (_posting)
        {
            foreach (var feed in _feeds.All)
            {
                if (!feed.TryPost(change))
                {
                    losses.Report(LossCause.WatcherFull, "the outbox");
                }
            }
        }
    }

    /// <summary>Ends all feeds.</summary>
    public void Close() => _feeds.Close();
}
