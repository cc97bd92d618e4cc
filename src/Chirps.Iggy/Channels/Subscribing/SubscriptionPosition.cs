using Chirps.Channels.Crashes;
using Chirps.Channels.Reading;
using Chirps.Iggy.Backend;
using Chirps.Node;

namespace Chirps.Channels.Subscribing;

/// <summary>
/// The position of one subscription in one partition. Limits the messages and bytes in its queue, but not what the subscriber has already taken. Everything before
/// <see cref="Done"/> is processed, which means that the subscriber has disposed it. Thread-safe.
/// </summary>
/// <param name="subscription">The subscription.</param>
/// <param name="next">The offset to start with.</param>
/// <param name="memory">The bytes in the queues of all subscriptions of the node.</param>
/// <param name="progress">Notified when a message was processed.</param>
/// <param name="room">Raised when the queue has space again.</param>
internal sealed class SubscriptionPosition(MeshSubscription subscription, ulong next, OpenBytes memory, ProgressSignal progress, ChangeSignal room) : IStoredSource
{
    /// <summary>The maximum number of messages in the queue.</summary>
    public const int WaitingMax = 1024;

    /// <summary>The maximum size of the messages in the queue, in bytes. A single message can be larger.</summary>
    public const int WaitingBytesMax = 4 * 1024 * 1024;

    /// <summary>The maximum number of delivered messages that are not disposed. An offset is stored for each.</summary>
    public const int OpenMax = 65_536;

    /// <summary>If a subscriber has taken this many messages and never disposed one, the older half counts as processed, because released programs need not dispose messages.</summary>
    public const int NeverFinishedMax = WaitingMax;

    /// <summary>The pause in milliseconds before a queue that is full of other messages is tried again.</summary>
    private const long RetryPause = 20;

    private readonly Lock _gate = new();

    /// <summary>The offsets of delivered messages that are not processed, in ascending order.</summary>
    private readonly Queue<ulong> _open = new();

    /// <summary>The offsets of messages that were processed before an older one.</summary>
    private readonly HashSet<ulong> _early = [];

    /// <summary>Messages from this offset on are counted as waiting in the queue. Earlier ones were taken from it.</summary>
    private ulong _waitsFrom;

    /// <summary>Delivered messages from this offset on no longer exist at the server.</summary>
    private ulong _lostFrom = ulong.MaxValue;

    private int _waiting;
    private long _waitingBytes;
    private bool _isFull;
    private int _resumeAt; // a full queue accepts more when at most this many messages wait
    private long _hadRoomAt; // when the queue last had space
    private bool _hasEverFinished;
    private bool _hasFinished;

    public MeshSubscription Subscription => subscription;

    public int Partition { get; init; }

    public BacklogGuard? Backlog { get; init; }

    /// <summary>The name of the topic; see <see cref="NameOf"/>.</summary>
    public string Topic => NameOf(subscription);

    /// <summary>All earlier messages were delivered, or are not for this subscription. Modified only by <see cref="PartitionPositions"/>.</summary>
    public ulong Next { get; set; } = next;

    /// <summary>No message of the topic from this offset on was delivered, by this process or an earlier one.</summary>
    public ulong LastEnd { get; set; }

    /// <summary>Whether the subscription takes part in the current batch.</summary>
    public bool IsTaking { get; set; }

    /// <summary>The number of messages of its topic that were read while it had no space, and that it has not received yet.</summary>
    public long Missed { get; set; }

    /// <summary>Whether the subscription has ended. It receives no more messages, but messages that it still processes count.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>Whether older messages were counted as processed because the subscriber never disposes any.</summary>
    public bool NeverDisposes { get; private set; }

    /// <summary>All earlier messages are processed.</summary>
    public ulong Done
    {
        get
        {
            lock (_gate)
            {
                return _open.TryPeek(out var first) ? first : Next;
            }
        }
    }

    /// <summary>The number of delivered messages that are not processed.</summary>
    public int Open
    {
        get
        {
            lock (_gate)
            {
                return _open.Count - _early.Count;
            }
        }
    }

    /// <summary>
    /// Whether the subscription accepts more messages. Once full, it waits until half of them are processed or all are taken.
    /// Otherwise, each processed message would cause a request for a single new one.
    /// </summary>
    /// <param name="now">A monotonic time in milliseconds.</param>
    public bool IsReady(long now)
    {
        lock (_gate)
        {
            // Either the subscriber has taken everything, or the queue is full of messages from
            // elsewhere and has none of this partition. In the second case, try again periodically.
            if (_isFull && (subscription.Messages.Count == 0 || (_waiting == 0 && now - _hadRoomAt >= RetryPause)))
            {
                TakeAll();
                _isFull = !HasRoom(0);
            }

            if (!_isFull)
            {
                _hadRoomAt = now;
            }

            return !HasEnded && !_isFull;
        }
    }

    /// <summary>
    /// Returns the name under which the position of a subscription is stored.
    /// A subscription with a filter only looks for new topics and then subscribes to them by name, so it does not count as a subscriber of all topics.
    /// </summary>
    public static string NameOf(MeshSubscription subscription) => subscription.Filter is null ? subscription.Topic : "";

    /// <summary>Delivers a message if there is space.</summary>
    public bool Offer(IDurableSubscribers table, in DurableHeader header, ReadOnlySpan<byte> payload, ulong offset, bool isBroadcast)
    {
        var bytes = payload.Length + header.HeaderBytes;

        // The lock ensures that the message is recorded here before the subscriber can process it.
        lock (_gate)
        {
            if (!HasRoom(bytes) && subscription.Messages.Count == 0)
            {
                TakeAll();
            }

            _open.EnsureCapacity(_open.Count + 1); // a delivered message must be recorded, even on a full heap
            if (!HasRoom(bytes) || !table.Offer(subscription, header.Sender, header.MessageId, header.Topic, payload, header.Trace, isBroadcast, this, offset, header.Headers, header.ResentId))
            {
                (_isFull, _resumeAt) = (true, _waiting / 2);
                return false;
            }

            _open.Enqueue(offset);
            LastEnd = offset + 1;
            _waiting++;
            _waitingBytes += bytes;
            memory.Add(bytes);
            return true;
        }
    }

    /// <inheritdoc/>
    public void Finished(ulong offset, int bytes)
    {
        var hasRoom = false;
        lock (_gate)
        {
            (_hasFinished, _hasEverFinished) = (true, true);

            // Earlier messages were taken from the queue and are no longer counted; see TakeAll.
            if (offset >= _waitsFrom)
            {
                _waiting--;
                _waitingBytes -= bytes;
                memory.Add(-bytes);
            }

            if (offset < _lostFrom && _open.TryPeek(out var first) && offset >= first)
            {
                // Concurrent handlers can finish out of order. Only a continuous range from the oldest message on can be stored as one offset.
                _early.Add(offset);
                while (_open.TryPeek(out first) && _early.Remove(first))
                {
                    _open.Dequeue();
                }
            }

            if (_isFull && _waiting <= _resumeAt && HasRoom(0))
            {
                (_isFull, hasRoom) = (false, true);
            }
        }

        progress.Finished();
        if (hasRoom)
        {
            room.Raise();
        }
    }

    /// <summary>Returns whether a message was processed since the last call.</summary>
    public bool TakeFinished()
    {
        lock (_gate)
        {
            var had = _hasFinished;
            _hasFinished = false;
            return had;
        }
    }

    /// <summary>Ends the subscription. Messages in its queue no longer count toward the limits.</summary>
    /// <param name="lostFrom">Delivered messages from this offset on no longer exist at the server.</param>
    public void End(ulong lostFrom = ulong.MaxValue)
    {
        lock (_gate)
        {
            HasEnded = true;
            ForgetWaiting(ulong.MaxValue);
            if (lostFrom < Next)
            {
                (Next, LastEnd, _lostFrom) = (lostFrom, Math.Min(LastEnd, lostFrom), lostFrom);
                var kept = _open.Where(offset => offset < lostFrom && !_early.Contains(offset)).ToArray();
                _open.Clear();
                _early.Clear();
                Array.ForEach(kept, _open.Enqueue);
            }
        }
    }

    private bool HasRoom(int bytes)
        => _open.Count < OpenMax && (_waiting == 0 || (_waiting < WaitingMax && _waitingBytes + bytes <= WaitingBytesMax && memory.HasRoom));

    /// <summary>Records that the queue is empty, so the subscriber has taken all messages.</summary>
    private void TakeAll()
    {
        ForgetWaiting(LastEnd);
        if (!_hasEverFinished && _open.Count >= NeverFinishedMax)
        {
            NeverDisposes = true;
            while (_open.Count > NeverFinishedMax / 2)
            {
                _open.Dequeue();
            }

            progress.Passed();
        }
    }

    private void ForgetWaiting(ulong waitsFrom)
    {
        memory.Add(-_waitingBytes);
        (_waiting, _waitingBytes, _waitsFrom) = (0, 0, waitsFrom);
    }
}
