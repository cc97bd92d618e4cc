namespace Chirps.Channels.Groups.Core;

/// <content>
/// Memory is a cache. When it is full and nothing in it can start, keys give up their messages, and keep only an offset. So failing, slow and busy keys can have any backlog.
/// </content>
internal sealed partial class PartitionWork
{
    /// <summary>Reading pauses at this many messages in memory.</summary>
    public const int CachedMax = 1024;

    /// <summary>The same limit in bytes.</summary>
    public const long BytesMax = 4 * 1024 * 1024;

    /// <summary>New messages are not read while this many keys have unprocessed ones.</summary>
    public const int KeysMax = 16 * 1024;

    /// <summary>A key keeps its messages for at least this long. If it still has them then, it is so much slower than reading that a second read costs little.</summary>
    public const long KeptMilliseconds = 100;

    /// <summary>The same for a running message. Until then it counts, so that quick handlers without a limit do not run far ahead.</summary>
    private const long RunningKeptMilliseconds = 2000;

    /// <summary>A key that is read again gets at least one of this many parts of the memory. With less, it would miss messages in reads for other keys.</summary>
    private const int SharesMax = 128;

    /// <summary>The keys that take their unread messages when a read has them.</summary>
    private readonly HashSet<KeyQueue> _behind = [];

    private (int Count, long Bytes) _cached;
    private long _evictAt = long.MinValue;
    private long _tickets;
    private bool _isFull;
    private bool _wasRefill;
    private bool _wasOldest;

    /// <summary>Lowers <see cref="BytesMax"/> on a node with many partitions or little memory.</summary>
    public long CachedBytesMax { get; set; } = BytesMax;

    /// <summary>The messages in memory.</summary>
    public (int Count, long Bytes) Cached => _cached;

    /// <summary>Whether a key waits for messages that were read before.</summary>
    public bool NeedsRefill => Refills().Any();

    /// <summary>Returns what to read next: new messages, and those that keys wait for, in turn.</summary>
    /// <returns><see langword="null"/> if there is no space. That lasts until an eighth is free, because otherwise single messages would be polled.</returns>
    public (ulong From, int Count)? TakeRead(long now, int batch)
    {
        if (_isFull && _ready.Count == 0 && now >= _evictAt)
        {
            Evict(now);
        }

        var (count, bytes) = _isFull ? (CachedMax / 8 * 7, CachedBytesMax / 8 * 7) : (CachedMax, CachedBytesMax);
        _isFull = _cached.Count >= count || _cached.Bytes >= bytes;
        if (_isFull)
        {
            return null;
        }

        (ulong From, int Count)? front = _keys.Count < KeysMax ? (Next, batch) : null;
        var read = _wasRefill ? front ?? NextRefill(batch) : NextRefill(batch) ?? front;
        _wasRefill = read?.From < Next;
        return read;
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
        foreach (var key in _behind.Where(key => key.Unread >= from && (key.Unread >= key.End || (key.Unread < to && !HasShare(key)))).ToArray())
        {
            SkipTo(key, to);
        }
    }

    private void Add(long now, ulong from, ConsumedMessage message)
    {
        var (hash, isNew) = (KeyOf(message.Header), message.Offset >= Next);
        if (!_keys.TryGetValue(hash, out var key) && isNew)
        {
            _keys[hash] = key = new KeyQueue(hash);
        }

        if (isNew && message.IsForeign)
        {
            _foreignEnd = message.Offset + 1;
        }

        if (isNew)
        {
            key!.End = message.Offset + 1;
        }

        // A key that is behind takes a message only if the batch has all its earlier unread ones.
        var takes = key?.Unread is { } unread ? from <= unread && unread <= message.Offset && _behind.Contains(key) && !HasShare(key) : isNew;
        if (key is null || !takes)
        {
            return;
        }

        if (key.State == KeyState.Reading && key.Unread != message.Offset)
        {
            key.ResetAttempts(); // if it had any, their message has expired
        }

        key.Cached.Enqueue((message, now));
        Count(key, message, 1);
        key.Unread = key.Unread is null ? null : message.Offset + 1;
        if (key.State == KeyState.Reading)
        {
            Offer(key);
        }
    }

    /// <summary>Records that a key has no unread message before an offset.</summary>
    private void SkipTo(KeyQueue key, ulong offset)
    {
        key.Unread = Math.Max(offset, key.Unread!.Value) < key.End ? offset : null;
        if (key.Unread is null)
        {
            _behind.Remove(key);
        }

        if (key.State == KeyState.Reading)
        {
            key.ResetAttempts();
            Offer(key);
        }
    }

    private bool HasShare(KeyQueue key)
    {
        var shares = Math.Min(2 * _behind.Count, SharesMax);
        return key.Cached.Count * shares >= CachedMax || key.Bytes * shares >= CachedBytesMax;
    }

    private IEnumerable<KeyQueue> Refills() => _behind.Where(static key => key.State == KeyState.Reading);

    /// <summary>
    /// Every second read is at the oldest offset, so that keys catch up with each other, and then share their reads. The others are for the key that has waited longest.
    /// A retry needs only its one message.
    /// </summary>
    private (ulong From, int Count)? NextRefill(int batch)
    {
        _wasOldest = !_wasOldest;
        if (Refills().MinBy(key => _wasOldest ? (long)key.Unread!.Value : key.Ticket)?.Unread is not { } from)
        {
            return null;
        }

        var to = Refills().Where(key => key.Unread >= from && key.Unread < from + (ulong)batch).Max(static key => key.Attempts > 0 ? key.Unread!.Value + 1 : key.End);
        return (from, (int)Math.Min(to - from, (ulong)batch));
    }

    /// <summary>Frees half of the memory, beginning with the keys that have the most.</summary>
    private void Evict(long now)
    {
        _evictAt = now + (KeptMilliseconds / 2);
        var waiting = _keys.Values.Where(key => key.Cached.TryPeek(out var first) && now - first.ReadAt >= KeptMilliseconds);
        foreach (var key in waiting.OrderByDescending(key => Math.Max(key.Bytes * CachedMax, key.Cached.Count * CachedBytesMax)))
        {
            if (_cached.Count <= CachedMax / 2 && _cached.Bytes <= CachedBytesMax / 2)
            {
                return;
            }

            Evict(key, keepsFirst: key.State == KeyState.Queued || (key.State == KeyState.Running && now - key.StartedAt < RunningKeptMilliseconds));
        }
    }

    private void Evict(KeyQueue key, bool keepsFirst)
    {
        (ConsumedMessage, long)? kept = keepsFirst ? key.Cached.Dequeue() : null;
        if (key.Cached.TryPeek(out var oldest))
        {
            key.Unread = oldest.Message.Offset;
        }

        while (key.Cached.TryDequeue(out var dropped))
        {
            Count(key, dropped.Message, -1);
        }

        key.Cached.TrimExcess(1);
        if (kept is { } first)
        {
            key.Cached.Enqueue(first);
        }

        _behind.Remove(key);
        if (keepsFirst && key.Unread is not null)
        {
            _behind.Add(key);
        }
    }

    /// <summary>Passes the first message of a key, whether or not it is still in memory.</summary>
    private void DropFirst(KeyQueue key)
    {
        if (key.Cached.TryDequeue(out var first))
        {
            Count(key, first.Message, -1);
        }
        else
        {
            key.Unread = key.Unread + 1 < key.End ? key.Unread + 1 : null;
        }
    }

    private void Count(KeyQueue key, ConsumedMessage message, int sign)
    {
        var bytes = sign * message.Bytes;
        _cached = (_cached.Count + sign, _cached.Bytes + bytes);
        key.Bytes += bytes;
    }
}
