using System.IO.Hashing;
using System.Text;
using Chirps.Channels.Retries;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol;

namespace Chirps.Channels.Groups.Core;

/// <summary>
/// The unprocessed messages of a partition, by key. Keys take turns, and the messages of one key are handled in order. Does no I/O. Times are monotonic milliseconds. Not thread-safe.
/// </summary>
/// <param name="wantsRead">Called when a key begins to wait for a read.</param>
internal sealed partial class PartitionWork(Action wantsRead)
{
    /// <summary>Retries that are due take their turns in rounds of this size, so that they never fill the memory.</summary>
    private const int RoundKeys = CachedMax / 4;

    private readonly Dictionary<ulong, KeyQueue> _keys = [];
    private readonly Queue<KeyQueue> _ready = new();
    private readonly PriorityQueue<KeyQueue, long> _delayed = new();

    /// <summary>The retries of the current round that have not started.</summary>
    private readonly HashSet<KeyQueue> _round = [];

    /// <summary>In an outage, they wait here, and alternate with the others. Before that, one queue finds out soonest how many keys fail.</summary>
    private readonly Queue<KeyQueue> _retries = new();

    /// <summary>The keys whose handlers still run with a message from before the partition has changed.</summary>
    private readonly HashSet<ulong> _runningBefore = [];

    /// <summary>The offset after the newest message that was started, and when that message was stored.</summary>
    private (ulong Next, ulong StoredAt) _started;

    private bool _isOutage;
    private bool _isRetryNext;
    private ulong _recordBefore;
    private int _recorded;

    /// <summary>No message of another program was read from this offset on.</summary>
    private ulong _foreignEnd;

    /// <summary>The first offset that was never read.</summary>
    public ulong Next { get; private set; }

    /// <summary>All earlier messages are processed.</summary>
    public ulong Done => _keys.Count > 0 ? _keys.Values.Min(static key => key.First) : Next;

    /// <summary>The keys that have unprocessed messages.</summary>
    public IReadOnlyCollection<KeyQueue> Keys => _keys.Values;

    /// <inheritdoc cref="Failure.FailingKeys"/>
    public int FailingKeys { get; private set; }

    /// <summary>Whether a message waits for a place or for its retry.</summary>
    public bool HasWaiting => _ready.Count > 0 || _retries.Count > 0 || _delayed.Count > 0;

    /// <summary>When the next message is retried; <see langword="null"/> if none is waiting.</summary>
    public long? NextDue => _delayed.TryPeek(out _, out var due) ? due : null;

    /// <summary>Whether the member stops. If its process is then killed, as after a grace period, the running messages are not to blame.</summary>
    public bool IsLeaving { get; set; }

    /// <summary>Returns the hash of the key of a message. Those of another program share one key if they have none, because their sender relies on the order of the partition.</summary>
    public static ulong KeyOf(DurableHeader? header)
    {
        var topic = header is { IsForeign: false } own ? own.Topic : null;
        return XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(header?.OrderingKey ?? topic ?? ""));
    }

    /// <summary>Starts, or starts again after the partition has changed.</summary>
    /// <param name="now">The time.</param>
    /// <param name="done">All earlier messages are processed.</param>
    /// <param name="progress">Further progress.</param>
    /// <param name="recordBefore">Earlier messages may have ended the process of the previous owner.</param>
    public void Begin(long now, ulong done, WorkProgress? progress = null, ulong recordBefore = 0)
    {
        foreach (var key in _keys.Values)
        {
            key.IsGone = true;
        }

        _runningBefore.UnionWith(_keys.Values.Where(static key => key.State == KeyState.Running).Select(static key => key.Hash));
        _keys.Clear();
        _behind.Clear();
        _round.Clear();
        _ready.Clear();
        _retries.Clear();
        _delayed.Clear();
        (Next, FailingKeys, _started, _cached, _recordBefore) = (done, 0, default, default, recordBefore);
        _foreignEnd = 0;
        if (progress is null || progress.Next <= done)
        {
            return;
        }

        if (progress.HidesForeignKeys)
        {
            Next = Math.Max(done, progress.Done);
            return;
        }

        _foreignEnd = progress.HasForeignKeys ? progress.Next : 0;
        (Next, _started) = (progress.Next, (progress.Next, progress.StoredAt));
        foreach (var saved in progress.Keys.DistinctBy(static key => key.Key))
        {
            var key = _keys[saved.Key] = new KeyQueue(saved.Key) { Unread = Math.Max(saved.From, done), End = Next };

            // The offset is stored more often, and may have passed the message that was failing.
            var known = saved.From >= done ? saved : default;
            (key.Attempts, key.Crashes, key.PausedUntil) = (known.Attempts, known.Crashes, now + known.Pause);
            if (known.FailingFor is { } time)
            {
                CountFailure(key, now - time - saved.Extended);
                key.Extended = saved.Extended;
                Retry(key, key.PausedUntil ?? now);
            }
            else
            {
                Offer(key);
            }
        }
    }

    /// <summary>Returns the key whose turn it is. Its first message is in memory, and now counts as running.</summary>
    public KeyQueue? TryStart(long now, bool isOutage)
    {
        _isOutage = isOutage;
        BeginRound(now);
        var isRetry = _retries.Count > 0 && (_isRetryNext || _ready.Count == 0);
        if (!(isRetry ? _retries : _ready).TryDequeue(out var key))
        {
            return null;
        }

        (key.State, key.StartedAt, _isRetryNext) = (KeyState.Running, now, !isRetry);
        _round.Remove(key);
        if (_runningBefore.Contains(key.Hash))
        {
            Retry(key, now + KeptMilliseconds);
            return TryStart(now, isOutage);
        }

        var message = key.Cached.Peek().Message;
        if (message.Offset >= _started.Next)
        {
            _started = (message.Offset + 1, IggyTime.ToMicroseconds(message.StoredAt));
        }

        return key;
    }

    /// <summary>Returns whether an attempt that starts must be written to the group log first, because its message may have ended a process. Call it once for each attempt.</summary>
    public bool MustRecord(KeyQueue key)
    {
        var isSuspect = key.Crashes > 0 || (key.First < _recordBefore && _recorded < OwnedPartition.RecordedMax);

        // Each record has all keys, so with many of them there are fewer records.
        _recorded += isSuspect ? 1 + (_keys.Count / CachedMax) : 0;
        return isSuspect;
    }

    /// <summary>Counts a key as failing until one of its messages succeeds, or it has none left.</summary>
    public void CountFailure(KeyQueue key, long now)
    {
        FailingKeys += key is { FailingSince: null, IsGone: false } ? 1 : 0;
        key.FailingSince ??= now;
    }

    /// <summary>Marks the running message of a key as processed, so that its next one can be handled.</summary>
    /// <param name="key">The key.</param>
    /// <param name="isHandled">Whether its handler succeeded. If not, the retry time of the key keeps running for its waiting messages.</param>
    public void Finish(KeyQueue key, bool isHandled = true)
    {
        if (key.IsGone)
        {
            Defer(key);
            return;
        }

        key.ResetAttempts();
        if (isHandled)
        {
            EndFailing(key);
        }

        DropFirst(key);
        Offer(key);
    }

    /// <summary>Ends an attempt, and schedules the next one.</summary>
    public void Retry(KeyQueue key, long at)
    {
        Defer(key);
        if (!key.IsGone)
        {
            _delayed.Enqueue(key, at);
        }
    }

    /// <summary>Ends an attempt. The key waits for <see cref="Offer"/>.</summary>
    public void Defer(KeyQueue key)
    {
        (key.State, key.IsRecorded) = (KeyState.Waiting, false);
        _behind.Remove(key);
        if (key.IsGone)
        {
            _runningBefore.Remove(key.Hash);
        }
    }

    /// <summary>Gives a key its next turn, or forgets it if it has no messages left.</summary>
    public void Offer(KeyQueue key)
    {
        if (key.IsGone)
        {
            return;
        }

        if (key.Unread is not null)
        {
            _behind.Add(key);
        }

        if (key.Cached.Count > 0)
        {
            key.State = KeyState.Queued;
            (_isOutage && _round.Contains(key) ? _retries : _ready).Enqueue(key);
        }
        else if (key.Unread is not null)
        {
            if (key.State != KeyState.Reading)
            {
                (key.State, key.Ticket) = (KeyState.Reading, ++_tickets);
            }

            wantsRead();
        }
        else
        {
            EndFailing(key);
            _round.Remove(key);
            _keys.Remove(key.Hash);
        }
    }

    /// <summary>Returns the progress; <see langword="null"/> if no message was started.</summary>
    public WorkProgress? Progress(long now)
    {
        if (_started.Next == 0)
        {
            return null;
        }

        var keys = _keys.Values.Where(key => key.First < _started.Next).Select(key => ProgressOf(key, now)).ToArray();
        return new WorkProgress(_started.Next, _started.StoredAt, keys) { HasForeignKeys = Array.Exists(keys, key => key.From < _foreignEnd) };
    }

    private KeyProgress ProgressOf(KeyQueue key, long now)
    {
        var progress = new KeyProgress(key.Hash, key.First, key.Attempts, key.Crashes, now - key.FailingSince - key.Extended) { Extended = key.Extended };
        var pause = key.PausedUntil > now ? key.PausedUntil - now : null;
        return key.IsRecorded && !IsLeaving
            ? progress with { Attempts = RetryRule.Next(key.Attempts), Crashes = RetryRule.Next(key.Crashes) }
            : progress with { Pause = pause };
    }

    private void BeginRound(long now)
    {
        if (_round.Count > 0)
        {
            return;
        }

        while (_round.Count < RoundKeys && _delayed.TryPeek(out var key, out var due) && due <= now)
        {
            _round.Add(key);
            Offer(_delayed.Dequeue());
        }
    }

    private void EndFailing(KeyQueue key)
    {
        FailingKeys -= key.FailingSince is null ? 0 : 1;
        (key.FailingSince, key.Extended) = (null, 0);
    }
}
