using System.Diagnostics;
using Chirps.Channels.Groups;
using Chirps.Channels.Retries;
using Chirps.Grains.Delivery;
using Chirps.Iggy.Channels;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>Messages that one call delivers to a subscriber.</summary>
/// <remarks>
/// <para>Both sides read from <see cref="Token"/> after the delivery how far the call came.</para>
/// <para>Another process gets one message at a time, as a <see cref="DurableBatch"/>, because how far a longer call came there would not be known here.</para>
/// </remarks>
[Immutable]
internal sealed class DurableCall : StreamCall, IDurableDelivery
{
    private readonly DurableMessage[] _messages;
    private readonly Func<bool> _hasCursorEnded;
    private long _attemptStart;
    private volatile bool _wasRead;
    private bool _isGivenUp;

    /// <param name="stream">The stream.</param>
    /// <param name="messages">Messages that a cursor has taken.</param>
    /// <param name="first">The first of them that the call carries.</param>
    /// <param name="end">The index after the last.</param>
    /// <param name="hasCursorEnded">Returns whether the subscription or the delivery of its queue has ended.</param>
    public DurableCall(StreamId stream, DurableMessage[] messages, int first, int end, Func<bool> hasCursorEnded)
        : base(stream, first, end)
    {
        (_messages, _hasCursorEnded) = (messages, hasCursorEnded);
        Token = messages[end - 1].At.Behind();
    }

    /// <summary>The position behind the last message.</summary>
    public DurableToken Token { get; private set; }

    public override StreamSequenceToken SequenceToken => Token;

    public DurableCursor? Cursor { get; init; }

    /// <summary>Its first unfinished message.</summary>
    public ChannelItem Item => _messages[First].Item;

    /// <summary>Set after the first failure.</summary>
    public SiloCrashes? SiloCrashes { get; set; }

    /// <summary>The duration of the last attempt, once Orleans has given up the call.</summary>
    public TimeSpan FailedAfter { get; private set; }

    /// <summary>Why the last attempt failed, once Orleans has given up the call. A handler that was still running then may change <see cref="StreamCall.Outcome"/> later.</summary>
    public DeadLetterReason Reason { get; private set; }

    /// <summary>Whether the message is delivered again although Orleans has given up the call.</summary>
    public bool IsRepeated { get; set; }

    /// <summary>Whether the retry rule allows no further attempt.</summary>
    public bool IsExhausted { get; set; }

    /// <summary>When its first attempt failed.</summary>
    public long? FailingSince { get; set; }

    /// <summary>The attempts that failed while a silo was dead and Orleans did not know it. The retry rule does not count them.</summary>
    public int UnsettledAttempts { get; set; }

    /// <summary>Whether the subscriber has taken a message in the current attempt.</summary>
    public bool WasRead => _wasRead;

    /// <summary>Whether its current message is left to another subscription, silo or member of the group.</summary>
    public bool IsWithdrawn => IsRepeated || _hasCursorEnded() || _messages[Current].Item.Share is { Claim.IsActive: false };

    /// <summary>Whether its message has ended so many processes that it becomes a dead letter without another attempt. Such a message is alone in its call.</summary>
    public bool HasCrashedTooOften { get => field || Item.Share?.CrashesOf(Item) >= OwnedPartition.CrashesMax; set; }

    object IDurableDelivery.Identity => this;

    bool IDurableDelivery.StaysUnread(bool isSilo) => !WasRead && (!isSilo || Token.IsNamed);

    /// <returns><see langword="null"/> for any other call to a subscriber.</returns>
    public static DurableCall? Of(IGrainCallContext context) => DurableDeliveryFilter.BatchOf(context) as DurableCall;

    /// <summary>Records that an attempt has failed. That ends a series of crashes, unless it has ended another silo.</summary>
    public void Survive()
    {
        if (SiloCrashes is not { Count: > 0 })
        {
            _messages[Current].Item.Share?.Fail(_messages[Current].Item);
        }
    }

    public void ThrowIfCrashedTooOften()
    {
        if (HasCrashedTooOften)
        {
            throw new CrashedHandlerException(OwnedPartition.CrashesMax);
        }
    }

    /// <summary>Ends Orleans' attempts if the call is withdrawn.</summary>
    public void ThrowIfWithdrawn()
    {
        if (IsWithdrawn)
        {
            IsRepeated = true;
            throw new InvalidOperationException($"The message of {StreamId} is no longer delivered from here. It stays unread.");
        }
    }

    public override bool ImportRequestContext()
    {
        if (Attempts > 0)
        {
            ThrowIfWithdrawn();
        }

        // Orleans also calls this before OnErrorAsync.
        if (!_isGivenUp)
        {
            ThrowIfCrashedTooOften();
        }

        _wasRead = false;
        _attemptStart = Stopwatch.GetTimestamp();
        return base.ImportRequestContext();
    }

    /// <summary>Records that Orleans has given up the call, and keeps only the message at which it failed.</summary>
    public void Fail()
    {
        _isGivenUp = true;
        (Reason, FailedAfter) = (HasCrashedTooOften ? DeadLetterReason.Unanswered : Outcome, Stopwatch.GetElapsedTime(_attemptStart));
        Isolate();
    }

    /// <summary>Returns the first unfinished message, in the form for another process.</summary>
    public DurableBatch ToBatch()
    {
        Isolate();
        return new DurableBatch(StreamId, _messages[First].Entry, _messages[First].At);
    }

    protected override bool MayDeliver(int index)
    {
        _wasRead = true;
        if (index == First && Attempts > 0 && _messages[index].Item.Share is { IsOwned: false })
        {
            // The call has waited in the grain's queue, or the process was frozen.
            ThrowIfWithdrawn();
        }

        return _messages[index].Item.Share is not { Claim.IsActive: false };
    }

    protected override Tuple<T, StreamSequenceToken>? EventAt<T>(int index)
        => DurableEvents.ToEvent<T>(_messages[index].Entry, _messages[index].At);

    protected override void EndAt(int end)
    {
        if (End != end)
        {
            Token = _messages[end - 1].At.Behind();
            base.EndAt(end);
        }
    }
}
