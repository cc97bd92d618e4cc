using System.IO.Hashing;
using System.Text;
using Chirps.Channels.Retries;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol;

namespace Chirps.Channels.Groups;

/// <summary>
/// Decides which messages of a partition are read and handled next, and tracks which are processed. Messages with the same key are handled one after the other, in order. Those behind a
/// blocked one, and most of a hot key, stay at the server and are read again later, so any number of them can wait. Does no I/O. Times are monotonic milliseconds. Not thread-safe.
/// </summary>
internal sealed partial class PartitionWork
{
    /// <summary>Reading pauses at this many messages that can be handled.</summary>
    public const int OpenMax = 1024;

    /// <summary>The same limit for the size of messages that can be handled, in bytes.</summary>
    public const long BytesMax = 4 * 1024 * 1024;

    /// <summary>The same limit for the first messages of blocked keys.</summary>
    public const long BlockedBytesMax = 32 * 1024 * 1024;

    /// <summary>Waiting messages of a key are read again when it has fewer than this many in memory.</summary>
    private const int RefillBelow = 64;

    private readonly Dictionary<ulong, KeyQueue> _keys = [];

    /// <summary>The keys with messages that must be read again.</summary>
    private readonly HashSet<KeyQueue> _behind = [];

    private readonly Queue<WorkItem> _ready = new();
    private readonly PriorityQueue<WorkItem, long> _delayed = new();

    /// <summary>The offset after the newest message that was started, and when that message was stored.</summary>
    private (ulong Next, ulong StoredAt) _started;

    private (int Count, long Bytes) _open;
    private (int Count, long Bytes) _blocked;
    private bool _isFull;
    private bool _wasRefill;

    /// <summary>Reading pauses at this many blocked keys.</summary>
    public int BlockedMax { get; init; } = OpenMax;

    /// <summary>Lowers <see cref="BytesMax"/> on a node with many partitions or little memory.</summary>
    public long OpenBytesMax { get; set; } = BytesMax;

    /// <summary>The first offset that was never read.</summary>
    public ulong Next { get; private set; }

    /// <summary>All earlier messages are processed.</summary>
    public ulong Done => _keys.Count > 0 ? _keys.Values.Min(static key => key.First) : Next;

    /// <summary>The number of messages in memory.</summary>
    public int InMemory => _open.Count + _blocked.Count;

    /// <summary>Whether a message waits for a place or for its retry.</summary>
    public bool HasWaiting => _ready.Count > 0 || _delayed.Count > 0;

    /// <summary>When the next message is retried; <see langword="null"/> if none is waiting.</summary>
    public long? NextDue => _delayed.TryPeek(out _, out var due) ? due : null;

    /// <summary>Whether waiting messages should be read again.</summary>
    public bool NeedsRefill => RefillFrom() is not null;

    /// <summary>New messages are not read while this many keys have unprocessed ones.</summary>
    private int KeysMax => BlockedMax + (3 * OpenMax);

    /// <summary>Whether it knows of more unprocessed messages than a number of running ones.</summary>
    public bool HasMoreThan(int running) => InMemory > running || _behind.Count > 0;

    /// <summary>Returns the hash of the key of a message.</summary>
    public static ulong KeyOf(DurableHeader? header) => XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(header?.OrderingKey ?? header?.Topic ?? ""));

    /// <summary>Starts, or starts again after the partition has changed.</summary>
    /// <param name="now">The time.</param>
    /// <param name="done">All earlier messages are processed.</param>
    /// <param name="progress">Further progress.</param>
    public void Begin(long now, ulong done, WorkProgress? progress = null)
    {
        foreach (var key in _keys.Values)
        {
            key.IsGone = true;
        }

        _keys.Clear();
        _behind.Clear();
        _hot.Clear();
        _ready.Clear();
        _delayed.Clear();
        (Next, _started, _open, _blocked) = (done, default, default, default);
        if (progress is null || progress.Next <= done)
        {
            return;
        }

        (Next, _started) = (progress.Next, (progress.Next, progress.StoredAt));
        foreach (var saved in progress.Keys.DistinctBy(static key => key.Key))
        {
            var key = new KeyQueue(saved.Key) { Saved = saved, Unread = Math.Max(saved.From, done), End = Next, FailingSince = now - saved.FailingFor };
            _keys[key.Hash] = key;
            _behind.Add(key);
        }
    }

    /// <summary>Returns the offset to read next: for new messages and for waiting ones in turn.</summary>
    /// <returns><see langword="null"/> if there is no space. That lasts until an eighth is free, because otherwise single messages would be polled.</returns>
    public ulong? TakeReadOffset(long now)
    {
        if (_isFull)
        {
            SetHotKeysAside(now);
        }

        var (count, bytes) = _isFull ? (OpenMax / 8 * 7, OpenBytesMax / 8 * 7) : (OpenMax, OpenBytesMax);
        _isFull = _open.Count >= count || _open.Bytes >= bytes;
        if (_isFull || (_blocked.Count >= BlockedMax && !IsProbing) || _blocked.Bytes >= BlockedBytesMax)
        {
            return null;
        }

        ulong? front = _keys.Count < KeysMax ? Next : null;
        var offset = _wasRefill ? front ?? RefillFrom() : RefillFrom() ?? front;
        _wasRefill = offset < Next;
        return offset;
    }

    /// <summary>Adds messages that were read. Those that are processed or already in memory are ignored.</summary>
    /// <param name="now">The time.</param>
    /// <param name="from">The offset that was requested.</param>
    /// <param name="messages">All messages from that offset on and before <paramref name="to"/>, in order.</param>
    /// <param name="to">The offset to continue at.</param>
    public void Add(long now, ulong from, IEnumerable<ConsumedMessage> messages, ulong to)
    {
        foreach (var message in messages)
        {
            Add(now, from, message);
        }

        Next = Math.Max(Next, to);
        foreach (var key in _behind.Where(key => !key.IsBlocked && key.Unread >= from && key.Unread <= to).ToArray())
        {
            if (key.HasDeclined)
            {
                key.HasDeclined = false;
                continue;
            }

            key.Unread = to < key.End ? to : null;
            if (key.Unread is null)
            {
                _behind.Remove(key);
                RemoveIfDone(key);
            }
        }
    }

    /// <summary>Returns the next message that can be handled.</summary>
    public WorkItem? TryStart(long now)
    {
        ReleaseDue(now);
        while (!IsDraining && _ready.TryDequeue(out var item))
        {
            _hasStartedAll |= _ready.Count == 0;
            if (_leftToNext?.Contains(item.Key.Hash) != true)
            {
                return Started(item);
            }
        }

        return null;
    }

    /// <summary>Marks a message as processed, so that the next one with the same key can be handled.</summary>
    /// <param name="item">The message.</param>
    /// <param name="isHandled">Whether its handler succeeded. If not, the retry time of the key keeps running for its waiting messages.</param>
    public void Finish(WorkItem item, bool isHandled = true)
    {
        StopAwaiting(item);
        var key = item.Key;
        if (key.IsGone)
        {
            return;
        }

        Count(ref key.IsBlocked ? ref _blocked : ref _open, item, -1);
        key.IsBlocked = false;
        if (isHandled)
        {
            (key.FailingSince, key.FailedAt, key.Extended) = (null, null, 0);
        }

        key.Items.Dequeue();
        if (key.Items.TryPeek(out var next))
        {
            _ready.Enqueue(next);
        }

        RemoveIfDone(key);
    }

    /// <summary>Records a failed attempt. For the last parameters, see <see cref="RetryRule.PauseAfter"/>.</summary>
    /// <returns>The pause before the next attempt; <see langword="null"/> if this was the last one. The message must then still be finished.</returns>
    public static TimeSpan? Fail(WorkItem item, RetryRule rule, long now, double chance, RetryChoice choice = default)
    {
        (item.Attempts, item.Crashes, item.IsRecorded) = (RetryRule.Next(item.Attempts), 0, false);
        if (choice.IsFinal)
        {
            return null;
        }

        item.Key.FailingSince ??= now;
        item.Key.FailedAt = now;
        item.PausedUntil = now + (long?)choice.Pause?.TotalMilliseconds;
        return rule.PauseAfter(item.Attempts, TimeSpan.FromMilliseconds(now - item.Key.FailingSince.Value), chance, choice);
    }

    /// <summary>Schedules the next attempt for a message.</summary>
    public void Retry(WorkItem item, long at)
    {
        StopAwaiting(item);
        item.IsRecorded = false;
        if (!item.Key.IsGone)
        {
            Block(item);
            _delayed.Enqueue(item, at);
        }
    }

    /// <summary>Ends an attempt without a result. The message waits for <see cref="Resume"/>.</summary>
    public void Defer(WorkItem item)
    {
        StopAwaiting(item);
        (item.IsRecorded, item.Crashes) = (false, 0);
        Block(item);
    }

    /// <summary>Lets a deferred message be handled again.</summary>
    public void Resume(WorkItem item)
    {
        if (!item.Key.IsGone)
        {
            _ready.Enqueue(item);
        }
    }

    /// <summary>Frees the memory of the messages behind a started one, so that other keys can be read.</summary>
    public void Block(WorkItem item)
    {
        var key = item.Key;
        if (key.IsGone || key.IsBlocked)
        {
            return;
        }

        Trim(key, count: 1, bytes: 0);
        Count(ref _open, item, -1);
        key.IsBlocked = true;
        Count(ref _blocked, item, 1);
    }

    /// <summary>Returns the progress; <see langword="null"/> if no message was started.</summary>
    public WorkProgress? Progress(long now)
        => _started.Next == 0 ? null : new WorkProgress(_started.Next, _started.StoredAt, [.. _keys.Values.Where(key => key.First < _started.Next).Select(key => ProgressOf(key, now))]);

    private KeyProgress ProgressOf(KeyQueue key, long now)
    {
        var progress = new KeyProgress(key.Hash, key.First, FailingFor: now - key.FailingSince);
        if (!key.Items.TryPeek(out var first))
        {
            return key.Saved is { } saved && saved.From == key.First ? saved : progress;
        }

        var pause = first.PausedUntil > now ? first.PausedUntil - now : null;
        return first.IsRecorded && !IsLeaving
            ? progress with { Attempts = RetryRule.Next(first.Attempts), Crashes = RetryRule.Next(first.Crashes) }
            : progress with { Attempts = first.Attempts, Crashes = first.Crashes, Pause = pause };
    }

    private static void Count(ref (int Count, long Bytes) sum, WorkItem item, int sign)
    {
        var bytes = sign * item.Message.Bytes;
        sum = (sum.Count + sign, sum.Bytes + bytes);
        item.Key.Bytes += bytes;
    }

    private ulong? RefillFrom() => _behind.Count == 0 ? null : _behind.Where(key => !key.IsBlocked && key.Items.Count < RefillBelow && !HasShare(key, parts: 2)).Min(static key => key.Unread);

    private void ReleaseDue(long now)
    {
        while (_delayed.TryPeek(out var delayed, out var due) && due <= now)
        {
            _delayed.Dequeue();
            _ready.Enqueue(delayed);
        }
    }

    private WorkItem Started(WorkItem item)
    {
        if (item.Message.Offset >= _started.Next)
        {
            _started = (item.Message.Offset + 1, IggyTime.ToMicroseconds(item.Message.StoredAt));
        }

        return item;
    }

    /// <summary>Keeps the first messages of a key in memory, at least one. The others are read again.</summary>
    private void Trim(KeyQueue key, int count, long bytes)
    {
        var (total, isKept) = (key.Items.Count, true);
        for (var index = 0; index < total; index++)
        {
            var item = key.Items.Dequeue();
            if (isKept && index > 0 && (index >= count || bytes <= 0))
            {
                (key.Unread, isKept) = (item.Message.Offset, false);
                _behind.Add(key);
            }

            if (isKept)
            {
                key.Items.Enqueue(item);
                bytes -= item.Message.Bytes;
            }
            else
            {
                Count(ref _open, item, -1);
            }
        }
    }

    private void Add(long now, ulong from, ConsumedMessage message)
    {
        var (hash, isNew) = (KeyOf(message.Header), message.Offset >= Next);
        if (!_keys.TryGetValue(hash, out var key) && isNew)
        {
            _keys[hash] = key = new KeyQueue(hash);
        }

        if (isNew)
        {
            key!.End = message.Offset + 1;
        }

        // A key that is behind takes a message only if the batch has all its earlier unread ones.
        var isNext = key?.Unread is { } unread ? from <= unread && unread <= message.Offset : isNew;
        if (key is null || !isNext || key.HasDeclined)
        {
            return;
        }

        if (key.IsBlocked)
        {
            key.Unread ??= message.Offset;
            _behind.Add(key);
            return;
        }

        if (HasShare(key, parts: 1))
        {
            (key.Unread, key.HasDeclined) = (message.Offset, true);
            _behind.Add(key);
            return;
        }

        var item = new WorkItem(message, key) { ReadAt = now };
        if (key.Saved is { } saved && saved.From == message.Offset)
        {
            (item.Attempts, item.Crashes, item.PausedUntil) = (saved.Attempts, saved.Crashes, now + saved.Pause);
        }

        key.Items.Enqueue(item);
        Count(ref _open, item, 1);
        if (item.PausedUntil is { } due)
        {
            key.Unread = message.Offset + 1;
            Retry(item, due);
        }
        else if (key.Items.Count == 1)
        {
            _ready.Enqueue(item);
        }
    }

    private void RemoveIfDone(KeyQueue key)
    {
        if (key is { Items.Count: 0, Unread: null })
        {
            _keys.Remove(key.Hash);
            _hot.Remove(key);
        }
    }
}
