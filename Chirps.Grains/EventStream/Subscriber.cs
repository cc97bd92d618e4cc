using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.Logging;
using Orleans.Streams;

namespace Chirps.Grains.EventStream;

/// <summary>Offers messages to one subscriber, and follows the position that it asks for. One call at a time.</summary>
internal sealed partial class Subscriber(DeliveryServices services, Subscription subscription)
{
    /// <summary>A grain that deactivates during each rewind, and asks for the same one again, would never reach the message.</summary>
    private const int RewindsMax = 8;

    private object? _handshake;

    /// <summary>The last event that the subscriber has accepted.</summary>
    private (long Sequence, int Index)? _accepted;

    /// <summary>Whether the subscriber has asked for a position, by a handshake or in its notice.</summary>
    private bool _hasPosition;

    /// <summary>The offsets of the messages that were given up, until a later one is accepted. The token of the subscriber's last handled event leads to them again.</summary>
    private (ulong First, ulong Last)? _skipped;

    /// <summary>The end of the call with several messages that is running or has failed; otherwise 0.</summary>
    private ulong _batchEnd;
    private ulong _singlyUntil;
    private bool _hasBegun;
    private bool _wasActivated;

    // Of the current attempt.
    private bool _hasAccepted;
    private int _rewinds;

    public Subscription Subscription
    {
        get;
        set
        {
            if (value.State.SubscriptionId != field.State.SubscriptionId)
            {
                _handshake = null;
            }

            field = value;
        }
    } = subscription;

    public EventPosition Next { get; private set; } = subscription.Lineage.Start;

    /// <summary>Whether there may be messages between <see cref="Next"/> and those that it is owed.</summary>
    public bool IsBehind { get; set; }

    /// <summary>Whether it has named a position behind the start of its <see cref="Subscription.Successor"/>, so that earlier events would arrive out of order.</summary>
    public bool IsOvertaken { get; private set; }

    /// <summary>When the first call began that it has not answered.</summary>
    public long? UnansweredSince { get; set; }

    /// <summary>Counts how often it has asked for another position.</summary>
    public int Moves { get; private set; }

    public bool Needs(StreamMessage message) => Next.FirstIndexIn(message) != EventPosition.End;

    public void MoveTo(EventPosition position, bool isBehind = true) => (Next, IsBehind, _hasPosition, Moves) = (position, isBehind, true, Moves + 1);

    public void BeginAttempt() => (_hasAccepted, _rewinds) = (false, 0);

    /// <summary>Moves past a message if it needs no call.</summary>
    public bool TryPassOver(StreamMessage message)
    {
        if (!Needs(message))
        {
            return true;
        }

        if ((message.Stored.Subscription == Subscription.Id && !_hasBegun && !IsBehind) || HasEventsFor(message))
        {
            return false;
        }

        Next = EventPosition.After(message);
        return true;
    }

    /// <summary>Makes one call for a message that is not passed over.</summary>
    /// <returns>How many messages the subscriber has accepted; 0 if it may have another position now.</returns>
    public async ValueTask<int> OfferAsync(ArraySegment<StreamMessage> messages, CancellationToken cancellationToken)
    {
        if (_rewinds > RewindsMax)
        {
            throw new InvalidOperationException(
                $"{Subscription.Grain} keeps asking for another position in stream {Subscription.State.Stream}. Resume the subscription with the token of the last handled event.");
        }

        if (messages[0].Stored.Count == 0 || (Subscription.IsInherited && !_wasActivated))
        {
            await (messages[0].Stored.Count == 0 ? BeginAsync(messages[0].Stored.Start, cancellationToken) : ActivateAsync(cancellationToken));
            return 0;
        }

        var cluster = services.Classes.ClusterOf(Subscription);
        var count = cluster == services.Cluster ? CountBatch(messages) : 1;
        var last = messages[count - 1];
        IBatchContainer batch = count == 1 ? BatchOf(last) : Combine(messages[..count]);
        _batchEnd = count > 1 ? last.Offset + 1 : 0;
        var expected = await services.Calls.DeliverAsync(cluster, Subscription, last, batch, _handshake, cancellationToken);
        _batchEnd = 0;
        if (expected is not null)
        {
            Follow(expected);
            return 0;
        }

        _handshake = services.Orleans.HandshakeAfter.Call(batch.SequenceToken);
        (Next, _accepted, _hasAccepted) = (EventPosition.After(last), (last.Sequence, last.Stored.Count - 1), true);
        if (last.Offset > _skipped?.Last)
        {
            _skipped = null;
        }

        return count;
    }

    /// <summary>After a failure, returns whether the call had several messages. They are then offered singly.</summary>
    public bool TrySplitBatch()
    {
        _singlyUntil = Math.Max(_singlyUntil, _batchEnd);
        return Interlocked.Exchange(ref _batchEnd, 0) > 0;
    }

    /// <summary>Records that a message was given up.</summary>
    public void Skip(StreamMessage message)
    {
        _skipped = (_skipped is { } earlier && earlier.Last < message.Offset ? earlier.First : message.Offset, message.Offset);
        Next = EventPosition.After(message);
    }

    /// <summary>Moves to the token of a notice that was given up, because the subscriber has never answered.</summary>
    /// <returns><see langword="false"/> for any other message, and if it has a position.</returns>
    public bool TryBeginUnasked(StreamMessage message)
    {
        if (_hasPosition || message.Stored is not { Count: 0, Start: { } start })
        {
            return false;
        }

        _hasBegun = true;
        MoveTo(PositionOf(start));
        return true;
    }

    /// <summary>Calls <c>OnErrorAsync</c>, and ignores its failure.</summary>
    public async Task ReportAsync(Exception error, CancellationToken cancellationToken)
        => await services.Calls.ReportAsync(Subscription, error, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Finds the position of a new subscription, which must not wait for the next event. The token of its notice applies unless the subscriber names another one.</summary>
    private async Task BeginAsync(StreamSequenceToken? start, CancellationToken cancellationToken)
    {
        var handshake = await services.Calls.AskAsync(Subscription, cancellationToken);
        _hasBegun = true;
        if (handshake is not null && !handshake.Equals(_handshake))
        {
            Follow(handshake);
            IsBehind |= Subscription.Grain.IsClient() && services.Orleans.TokenOf.Call(handshake) is DeliveryMark;
        }
        else if (start is not null && !_hasPosition)
        {
            MoveTo(PositionOf(start));
        }
        else if (Subscription.Record is { IsRenewed: true } && !_hasPosition)
        {
            await ReportAsync(DurableStream.ClientSubscriptions.Missed(Subscription.State.Stream), cancellationToken);
        }
    }

    /// <summary>A grain that subscribes again when it is activated would drop an event for its former subscription.</summary>
    private async Task ActivateAsync(CancellationToken cancellationToken)
    {
        await services.Calls.AskAsync(Subscription, cancellationToken);
        await services.Registry.SyncAsync(cancellationToken);
        _wasActivated = true;
    }

    private bool HasEventsFor(StreamMessage message)
    {
        var isSkipped = message.Offset >= _skipped?.First && message.Offset <= _skipped?.Last;
        return Next.FirstIndexIn(message) < message.Stored.Count && !isSkipped && !Subscription.HasEndedAt(message) && message.IsFor(Subscription.Grain) && PassesFilter(message);
    }

    private int CountBatch(ArraySegment<StreamMessage> messages)
    {
        var (first, count) = (messages[0], 1);
        var room = first.Offset < _singlyUntil ? 0 : services.Options.EventsPerCallMax - first.Stored.Count;
        while (count < messages.Count && messages[count].Stored.Count <= room && messages[count].Stored.Context.AsSpan().SequenceEqual(first.Stored.Context) && HasEventsFor(messages[count]))
        {
            room -= messages[count++].Stored.Count;
        }

        return count;
    }

    private EventBatch BatchOf(StreamMessage message) => new(message.Stored, new DeliveryMark(message.Sequence, message.StoredAt.UtcTicks, IsBehind), Next.FirstIndexIn(message), services.Serializer)
    {
        NeedsObserver = Subscription.IsInherited,
    };

    /// <summary>Orleans' own class, which older subscribers know too. It takes the mark of the part that it has when it is created.</summary>
    private BatchContainerBatch Combine(ArraySegment<StreamMessage> messages)
    {
        var combined = new BatchContainerBatch([BatchOf(messages[^1])]);
        combined.BatchContainers.InsertRange(0, messages[..^1].Select(BatchOf));
        return combined;
    }

    /// <summary>Continues at the position of a handshake.</summary>
    private void Follow(object handshake)
    {
        var token = services.Orleans.TokenOf.Call(handshake);
        if (token?.SequenceNumber > Subscription.Successor?.After.Sequence)
        {
            // The successor waits for this subscription. So if it has got an event, the earlier ones were handled, by a silo that had this partition before.
            IsOvertaken = token is not DeliveryMark;
            if (!IsOvertaken)
            {
                Next = Subscription.End;
            }

            return;
        }

        // As in Orleans, an implicit subscription continues after its token, and an explicit one with it. But not twice in a row, or a grain that deactivates after each event would never advance.
        var isLastAccepted = token is not (null or DeliveryMark) && (token.SequenceNumber, token.EventIndex) == _accepted;
        if (isLastAccepted && !handshake.Equals(_handshake) && (Subscription.IsImplicit || _hasAccepted))
        {
            (_handshake, _hasPosition) = (handshake, true);
            return;
        }

        _rewinds++;
        if (_rewinds > RewindsMax)
        {
            // The owed message fails.
            _handshake = null;
            MoveTo(Next, isBehind: false);
            return;
        }

        // A mark before the start is that of a client which has subscribed again.
        (_handshake, _accepted) = (handshake, null);
        var (next, isBehind) = token switch
        {
            DeliveryMark mark
                => (new EventPosition(mark.SequenceNumber, EventPosition.End, mark.StoredTicks), IsBehind || mark.IsReplay || mark.SequenceNumber < Subscription.Lineage.Start.Sequence),
            not null => (PositionOf(token), true),
            null when OrleansStreams.WantsEarliest(handshake) => (default, true),
            null => (Next, IsBehind),
        };
        MoveTo(next, isBehind);
    }

    private EventPosition PositionOf(StreamSequenceToken token) => new(token.SequenceNumber, Math.Clamp(token.EventIndex, 0, EventPosition.End - 1) + (Subscription.IsImplicit ? 1 : 0));

    /// <summary>As in Orleans, all events of a message are delivered if one of them passes, or if the filter throws.</summary>
    private bool PassesFilter(StreamMessage message)
    {
        try
        {
            return services.Filter is null || BatchOf(message).GetEvents<object>().Any(item => services.Filter.ShouldDeliver(Subscription.State.Stream, item.Item1, Subscription.State.FilterData));
        }
        catch (Exception exception)
        {
            LogFilterFailed(services.Log, Subscription.State.Stream, exception);
            return true;
        }
    }

    [LoggerMessage(4181, LogLevel.Warning, "The filter of stream {Stream} failed, so the event is delivered")]
    private static partial void LogFilterFailed(ILogger logger, QualifiedStreamId stream, Exception exception);
}
