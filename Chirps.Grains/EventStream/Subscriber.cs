using System.Diagnostics.CodeAnalysis;
using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.Logging;
using Orleans.Streams;

namespace Chirps.Grains.EventStream;

/// <summary>Delivers to one subscription, in order, and follows the position that it asks for. Thread-safe: one delivery runs at a time.</summary>
[SuppressMessage("Design", "CA1001", Justification = "Its semaphore never creates a wait handle.")]
internal sealed partial class Subscriber(ActiveStream stream, PubSubSubscriptionState subscription)
{
    /// <summary>A grain that deactivates during each rewind, and asks for the same one again, would never reach the message.</summary>
    private const int RewindsMax = 8;

    private readonly IAddressable _consumer = stream.Services.Orleans.ConsumerOf(subscription.Consumer);
    private readonly SemaphoreSlim _turn = new(1);
    private object? _handshake;
    private EventPosition _next;

    /// <summary>Whether there may be messages between <see cref="_next"/> and the one that is being delivered.</summary>
    private bool _isBehind;

    /// <summary>The last event that the subscriber has accepted.</summary>
    private (long Sequence, int Index)? _accepted;

    /// <summary>Whether the subscriber has asked for a position, by a handshake or in its notice.</summary>
    private bool _hasPosition;

    /// <summary>The offsets of the messages that were given up, until a later one is accepted. The token of the subscriber's last handled event leads to them again.</summary>
    private (ulong First, ulong Last)? _skipped;
    private ulong? _offered;

    // Of the current delivery.
    private bool _hasAccepted;
    private int _rewinds;

    /// <summary>When the first call began that the subscriber has not answered.</summary>
    private long? _unansweredSince;

    private bool _isGone;
    private volatile Task _report = Task.CompletedTask;

    public GuidId Id => subscription.SubscriptionId;

    public GrainId Grain => subscription.Consumer;

    public bool IsImplicit { get; } = stream.Services.Orleans.IsImplicit(subscription.SubscriptionId.Guid);

    private DeliveryServices Services => stream.Services;

    /// <summary>Delivers a message unless the subscriber has it, and first the earlier ones that it asks for.</summary>
    public async Task DeliverAsync(StreamMessage message, CancellationToken cancellationToken)
    {
        await _turn.WaitAsync(cancellationToken);
        try
        {
            await _report.WaitAsync(cancellationToken);
            (_hasAccepted, _rewinds) = (false, 0);
            if (message.Stored.Subscription == Id.Guid && !_isGone)
            {
                await BeginAsync(message.Stored.Start, cancellationToken);
            }

            while (!_isGone && _next.FirstIndexIn(message) != EventPosition.End)
            {
                if (_isBehind)
                {
                    _isBehind = !await TryCatchUpAsync(message.Offset, cancellationToken);
                }
                else
                {
                    Follow(await OfferAsync(message, cancellationToken));
                }
            }
        }
        catch (ClientNotAvailableException) when (Grain.IsClient() && !MayReturn())
        {
            await Services.Explicit.UnregisterConsumer(Id, stream.Id).WaitAsync(cancellationToken);
            _isGone = true;
            LogClientGone(Services.Log, Grain, stream.Id);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Gives up a message, and calls <c>OnErrorAsync</c>. The next delivery waits for that.</summary>
    public void Skip(ulong offset, Exception cause)
    {
        // An unfinished rewind has not offered the messages in between.
        var first = _skipped is { } earlier && earlier.Last < offset && offset == _offered ? earlier.First : offset;
        _skipped = (first, offset);
        _report = ReportAsync(new StreamEventDeliveryFailureException($"An event of stream {stream.Id} was skipped after its last attempt: {cause.Readable().Message}"));
    }

    private async Task ReportAsync(Exception error)
    {
        if (!Grain.IsClient())
        {
            // Orleans calls OnSubscribed of a new activation only for a delivery, and drops an error that comes first.
            await Services.Orleans.Deliver(_consumer, Id, stream.Id, EventBatch.Empty(stream.Id.StreamId, Services.Serializer), null).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await Services.Orleans.Report(_consumer, Id, error).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Finds the position of a new subscription, which must not wait for the next event. The token of its notice applies unless the subscriber names another one.</summary>
    private async Task BeginAsync(StreamSequenceToken? start, CancellationToken cancellationToken)
    {
        if (start is not null && !_hasPosition)
        {
            (_next, _isBehind, _hasPosition) = (PositionOf(start), true, true);
        }

        var handshake = await AnswerAsync(Services.Orleans.Ask(_consumer, Id), cancellationToken);
        if (!Equals(handshake, _handshake))
        {
            Follow(handshake);
        }
    }

    /// <summary>Makes one attempt to deliver what the subscriber needs of a message.</summary>
    /// <returns><see langword="null"/> if the subscriber is past the message now; otherwise the handshake that it expects.</returns>
    private async ValueTask<object?> OfferAsync(StreamMessage message, CancellationToken cancellationToken)
    {
        var first = _next.FirstIndexIn(message);
        if (first == EventPosition.End)
        {
            return null;
        }

        var batch = new EventBatch(message.Stored, new DeliveryMark(message.Sequence, message.StoredAt.UtcTicks, _isBehind), first, Services.Serializer);
        var isSkipped = message.Offset >= _skipped?.First && message.Offset <= _skipped?.Last;
        if (first < message.Stored.Count && !isSkipped && message.IsFor(Grain) && PassesFilter(batch))
        {
            cancellationToken.ThrowIfCancellationRequested();
            _offered = message.Offset;
            batch.ImportRequestContext(); // ends with this method
            if (await AnswerAsync(Services.Orleans.Deliver(_consumer, Id, stream.Id, batch, _handshake), cancellationToken) is { } expected)
            {
                return expected;
            }

            _handshake = Services.Orleans.HandshakeAfter(batch.SequenceToken);
            (_accepted, _hasAccepted) = ((message.Sequence, message.Stored.Count - 1), true);
            if (message.Offset > _skipped?.Last)
            {
                _skipped = null;
            }
        }

        _next = EventPosition.After(message);
        return null;
    }

    private async ValueTask<object?> AnswerAsync(Task call, CancellationToken cancellationToken)
    {
        _unansweredSince ??= Services.Time.GetTimestamp();
        try
        {
            await call.WaitAsync(cancellationToken);
        }
        catch (Exception exception) when (exception is not (OrleansException or TimeoutException or OperationCanceledException))
        {
            _unansweredSince = null; // the exception of a handler is an answer too
            throw;
        }

        _unansweredSince = null;
        return Services.Orleans.AnswerOf(call);
    }

    /// <summary>Whether an unavailable client may connect again. The client inside a silo has ended with that silo.</summary>
    private bool MayReturn()
        => Grain.IsExternalClient() && _unansweredSince is { } since && Services.Time.GetElapsedTime(since) < Services.ClientGrace;

    /// <summary>Continues at the position of a handshake, if there is one.</summary>
    private void Follow(object? handshake)
    {
        if (handshake is null)
        {
            return;
        }

        var isNew = !handshake.Equals(_handshake);
        (_handshake, _hasPosition) = (handshake, true);
        var token = Services.Orleans.TokenOf(handshake);

        // As in Orleans, an implicit subscription continues after its token, and an explicit one with it. But not twice in a row, or a grain that deactivates after each event would never advance.
        var isLastAccepted = token is not (null or DeliveryMark) && (token.SequenceNumber, token.EventIndex) == _accepted;
        if (isLastAccepted && isNew && (IsImplicit || _hasAccepted))
        {
            return;
        }

        if (_rewinds++ >= RewindsMax)
        {
            throw new InvalidOperationException($"{Grain} keeps asking for another position in stream {stream.Id}. Resume the subscription with the token of the last handled event.");
        }

        _accepted = null;
        (_next, _isBehind) = token switch
        {
            DeliveryMark mark => (new EventPosition(mark.SequenceNumber, EventPosition.End, mark.StoredTicks), _isBehind || mark.IsReplay),
            not null => (PositionOf(token), true),
            null when OrleansStreams.WantsEarliest(handshake) => (default, true),
            null => (_next, _isBehind),
        };
    }

    private EventPosition PositionOf(StreamSequenceToken token) => new(token.SequenceNumber, Math.Clamp(token.EventIndex, 0, EventPosition.End - 1) + (IsImplicit ? 1 : 0));

    /// <summary>As in Orleans, all events of a message are delivered if one of them passes, or if the filter throws.</summary>
    private bool PassesFilter(EventBatch batch)
    {
        try
        {
            return Services.Filter is null || batch.GetEvents<object>().Any(item => Services.Filter.ShouldDeliver(stream.Id.StreamId, item.Item1, subscription.FilterData));
        }
        catch (Exception exception)
        {
            LogFilterFailed(Services.Log, stream.Id, exception);
            return true;
        }
    }

    [LoggerMessage(4180, LogLevel.Information, "The subscription of client {Client} to stream {Stream} was removed, because the client is no longer connected")]
    private static partial void LogClientGone(ILogger logger, GrainId client, QualifiedStreamId stream);

    [LoggerMessage(4181, LogLevel.Warning, "The filter of stream {Stream} failed, so the event is delivered")]
    private static partial void LogFilterFailed(ILogger logger, QualifiedStreamId stream, Exception exception);
}
