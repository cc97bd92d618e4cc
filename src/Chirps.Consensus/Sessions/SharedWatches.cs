using System.Diagnostics;
using System.Runtime.CompilerServices;
using Chirps.Consensus.Wire;

namespace Chirps.Consensus.Sessions;

/// <summary>The watches of this node for leases or for values. All watches of one name share one request. Thread-safe.</summary>
/// <remarks>
/// Any voter can report a change, but it may be behind. Versions and fences only grow, so a higher one is certainly new. Everything else, such as "does not exist", is confirmed by the leader.
/// </remarks>
/// <typeparam name="T">The reply that describes a lease or a value.</typeparam>
/// <param name="client">Sends the requests.</param>
/// <param name="read">Returns the request that reads a name at the leader.</param>
/// <param name="watch">Returns the request that waits until a name has another revision.</param>
/// <param name="revisionOf">Returns the version or the fence; 0 if the value does not exist or the lease is free.</param>
internal sealed class SharedWatches<T>(ConsensusClient client, Func<string, VoterRequest> read, Func<string, long, WatchRequest> watch, Func<T, long> revisionOf)
    where T : Reply
{
    private static readonly Backoff _backoff = new(TimeSpan.FromMilliseconds(20), TimeSpan.FromSeconds(1));

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Feed> _feeds = [];

    /// <summary>Yields a state that is at least as recent as the call, and then the latest one after each change.</summary>
    /// <exception cref="ConsensusLimitException">The node watches too many names.</exception>
    public async IAsyncEnumerable<T> WatchAsync(string name, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        client.ThrowIfEnded(cancellationToken);
        var (feed, firstRead) = Join(name);
        try
        {
            await client.IdleAfterLeaveAsync(Waits.ForEitherAsync(firstRead, feed.Loop, cancellationToken), cancellationToken).ConfigureAwait(false);
            for (var known = WatchRequest.NothingKnown; ;)
            {
                var (changed, current) = (feed.Changed.Next, feed.Current!);
                if (revisionOf(current) != known)
                {
                    known = revisionOf(current);
                    cancellationToken.ThrowIfCancellationRequested();
                    yield return current;
                }

                await client.IdleAfterLeaveAsync(Waits.ForEitherAsync(changed, feed.Loop, cancellationToken), cancellationToken).ConfigureAwait(false);
            }
        }
        finally
        {
            Leave(name, feed);
        }
    }

    private (Feed Feed, Task FirstRead) Join(string name)
    {
        lock (_gate)
        {
            if (!_feeds.TryGetValue(name, out var feed) || feed.Loop.IsCompleted)
            {
                client.TakeWait();
                var created = _feeds[name] = feed = new Feed();
                feed.Loop = Task.Run(() => RunAsync(name, created));
            }

            feed.Watches++;
            feed.NextRead ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            feed.Joined.Raise();
            return (feed, feed.NextRead.Task);
        }
    }

    private void Leave(string name, Feed feed)
    {
        lock (_gate)
        {
            if (--feed.Watches > 0)
            {
                return;
            }

            if (_feeds.GetValueOrDefault(name) == feed)
            {
                _feeds.Remove(name);
            }
        }

        client.Node.Quotas.Waits.Return();
        _ = feed.Stop.CancelAsync();
    }

    private async Task RunAsync(string name, Feed feed)
    {
        using var closing = client.Node.Channel.Closed.UnsafeRegister(_ => feed.Stop.CancelGuarded(), null);
        var stop = feed.Stop.Token;
        (Task<T> Reply, long Known)? poll = null;
        for (var (mustRead, misses) = (true, 0); ;)
        {
            var joined = feed.Joined.Next;
            var waiting = TakeNextRead(feed);
            if (mustRead || waiting is not null)
            {
                feed.Publish((T)await client.AskLeaderAsync(read(name), stop).ConfigureAwait(false));
                waiting?.SetResult();
            }

            var known = revisionOf(feed.Current!);
            if (poll?.Known != known)
            {
                (poll, misses) = ((PollAsync(name, known, misses: 0, stop), known), 0);
            }
            else if (mustRead)
            {
                // The leader has not confirmed the change, so the voter is behind.
                poll = (PollAsync(name, known, ++misses, stop), known);
            }

            mustRead = false;
            if (await Task.WhenAny(poll.Value.Reply, joined).ConfigureAwait(false) == joined)
            {
                continue;
            }

            var reported = await poll.Value.Reply.ConfigureAwait(false);
            mustRead = known == 0 || revisionOf(reported) <= known;
            if (!mustRead)
            {
                feed.Publish(reported);
            }
        }
    }

    private TaskCompletionSource? TakeNextRead(Feed feed)
    {
        lock (_gate)
        {
            (var waiting, feed.NextRead) = (feed.NextRead, null);
            return waiting;
        }
    }

    /// <summary>Waits until a voter reports another revision. Pauses longer after each miss, which is a poll that failed or was outdated.</summary>
    private async Task<T> PollAsync(string name, long known, int misses, CancellationToken stop)
    {
        while (true)
        {
            if (misses > 0)
            {
                await Task.Delay(_backoff.After(misses), stop).ConfigureAwait(false);
            }

            var sentAt = Stopwatch.GetTimestamp();
            var reply = await client.WatchAsync(watch(name, known), isRetry: misses > 0, stop).ConfigureAwait(false);
            if (reply is T reported)
            {
                return reported;
            }

            if (reply is LimitReply refused)
            {
                throw client.Refusal(refused.Limit, refused.Max);
            }

            var hasWaited = reply is not NoReply && Stopwatch.GetElapsedTime(sentAt) > VoterRequest.LongestWait / 2;
            misses = hasWaited ? 0 : misses + 1;
        }
    }

    /// <summary>What the watches of one name share.</summary>
    private sealed class Feed
    {
        private volatile T? _current;

        public T? Current => _current;

        /// <summary>Ends only with an exception, which the watches rethrow.</summary>
        public Task Loop { get; set; } = Task.CompletedTask;

        public CancellationTokenSource Stop { get; } = new();

        public ChangeSignal Changed { get; } = new();

        public ChangeSignal Joined { get; } = new();

        public int Watches { get; set; }

        /// <summary>Completed by the next read that starts. New watches wait for it.</summary>
        public TaskCompletionSource? NextRead { get; set; }

        public void Publish(T state)
        {
            _current = state;
            Changed.Raise();
        }
    }
}
