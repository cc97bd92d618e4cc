using System.Collections.Immutable;

namespace Chirps.Node.Requests;

/// <summary>A member that this node sends requests to. Thread-safe.</summary>
internal sealed class AskedMember
{
    private const int FailingCount = 3;
    private const int TopicsMax = 64;

    /// <summary>After this time, a failing responder gets requests again.</summary>
    private const long FailingMilliseconds = 1000;

    private int _open;

    /// <summary>How often in a row the responder of a topic has thrown, and when it last did. A concurrent change can be lost, which only delays the result.</summary>
    private volatile ImmutableDictionary<string, (int Count, long At)> _failures = ImmutableDictionary<string, (int, long)>.Empty;

    /// <summary>The last generation that was found to support requests. Saves each request a search of the key-values.</summary>
    public ulong Generation { get; set; }

    /// <summary>The number of this node's requests that wait for its answer.</summary>
    public int Open => Volatile.Read(ref _open);

    public void RequestSent() => Interlocked.Increment(ref _open);

    public void RequestEnded() => Interlocked.Decrement(ref _open);

    /// <summary>Whether its responder keeps throwing. That takes no time, so it would otherwise look like the least busy one.</summary>
    public bool IsFailing(string topic, long now) => _failures.TryGetValue(topic, out var failures) && failures.Count >= FailingCount && now - failures.At < FailingMilliseconds;

    public void Record(string topic, RequestOutcome? outcome, long now)
    {
        var failures = _failures;
        if (outcome is RequestOutcome.Failed or RequestOutcome.Unreadable)
        {
            var kept = failures.Count < TopicsMax ? failures : failures.Clear();
            _failures = kept.SetItem(topic, (Math.Min(failures.GetValueOrDefault(topic).Count + 1, FailingCount), now));
        }
        else if (!failures.IsEmpty && outcome is RequestOutcome.Answered or RequestOutcome.Null)
        {
            _failures = failures.Remove(topic);
        }
    }
}
