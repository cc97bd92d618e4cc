using System.Collections.Concurrent;
using Chirps.Engine.Membership;

namespace Chirps.Node;

/// <summary>Passes membership changes to the watchers, and keeps the last ones of each member.</summary>
internal sealed class MembershipLog(int feedCapacity, Losses losses)
{
    /// <summary>How many changes are kept for each member.</summary>
    private const int HistoryMax = 32;

    private readonly ConcurrentDictionary<MemberId, MembershipRecord[]> _history = new();
    private readonly FeedList<MembershipFeed> _feeds = new();

    public MembershipFeed Watch() => _feeds.Add(new MembershipFeed(feedCapacity, _feeds.Remove));

    public IReadOnlyList<MembershipRecord> History(MemberId id) => _history.TryGetValue(id, out var records) ? records : [];

    /// <summary>Adds a change to the history of its member. Called by the protocol loop only.</summary>
    public void Append(MembershipRecord record)
    {
        var id = record.Change.Member.Id;
        var before = _history.GetValueOrDefault(id, []);
        _history[id] = [.. before.AsSpan(Math.Max(0, before.Length - HistoryMax + 1)), record];
    }

    /// <summary>Passes a change to the watchers. Called by the protocol loop only.</summary>
    public void Publish(MembershipRecord record)
    {
        foreach (var feed in _feeds.All)
        {
            if (!feed.TryPost(record))
            {
                losses.Report(LossCause.WatcherFull, "members");
            }
        }
    }

    /// <summary>Removes the history of members that the engine has forgotten.</summary>
    public void Keep(MembershipView view)
    {
        foreach (var (id, _) in _history)
        {
            if (!view.TryGet(id, out _))
            {
                _history.TryRemove(id, out _);
            }
        }
    }

    public void Close() => _feeds.Close();
}
