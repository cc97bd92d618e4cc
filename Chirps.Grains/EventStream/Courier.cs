using Chirps.Channels.Retries;
using Chirps.Grains.Delivery;
using Chirps.Grains.DurableStream;
using Chirps.Grains.OrleansInternals;
using Chirps.Node;
using Microsoft.Extensions.Logging;
using Orleans.Streams;

namespace Chirps.Grains.EventStream;

/// <summary>Makes the attempts to deliver a message to a subscriber, and applies their verdicts. One call at a time.</summary>
internal sealed partial class Courier(ActiveStream stream, Seat seat, Subscriber subscriber)
{
    private const int QuickAttemptsMax = 10;

    private static readonly TimeSpan _absentPause = TimeSpan.FromSeconds(1);

    /// <summary>After waiting this long for a place, the pump lets the group read the messages of other streams.</summary>
    private static readonly TimeSpan _placeTime = TimeSpan.FromSeconds(1);

    /// <summary>How long an event waits for an observer after the silo's first minute. A grain that unsubscribes removes its observer first.</summary>
    private static readonly TimeSpan _observerTime = TimeSpan.FromSeconds(1);

    private Failing? _failing;
    private bool _isCounted;

    /// <summary>Whether its messages are those that the subscriber has asked for again. It only changes the log.</summary>
    public bool IsRewind { get; init; }

    private DeliveryServices Services => stream.Services;

    private Subscription Subscription => seat.Subscription;

    /// <summary>Orleans calls a client unavailable as soon as its gateway stops, although it connects again. The client inside a silo has ended with that silo.</summary>
    private bool MayReturn
        => Subscription.Grain.IsExternalClient() && subscriber.UnansweredSince is { } since && Services.Time.GetElapsedTime(since) < 2 * Services.Messaging.ClientDropTimeout;

    /// <returns>How many of the messages are delivered, not needed or given up. After a failure, the pause before the next attempt.</returns>
    public async ValueTask<(int Done, TimeSpan? Pause)> AttemptAsync(ArraySegment<StreamMessage> messages, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        await stream.RefreshAsync(cancellationToken);
        subscriber.Subscription = Subscription;
        if (seat.IsRemoved || Subscription.HasEndedAt(messages[0]) || subscriber.TryPassOver(messages[0]))
        {
            return (1, null);
        }

        if (Subscription is { Successor: not null, Record.Cluster: var cluster } && subscriber.IsOvertaken)
        {
            var cause = new StreamEventDeliveryFailureException($"Cluster '{cluster}' has stopped before it handled the event, and the grain may have handled later ones in another cluster.");
            await GiveUpAsync(messages[0], cause, attempts: 0, cancellationToken);
            return (1, null);
        }

        try
        {
            using var place = Services.Calls.LimitOf(Subscription.Grain).Enter(Subscription.Grain);
            if (!place.Granted.IsCompleted)
            {
                await WaitForAsync(place, cancellationToken);
            }

            subscriber.UnansweredSince ??= Services.Time.GetTimestamp();
            var done = await subscriber.OfferAsync(messages, cancellationToken);
            subscriber.UnansweredSince = null;
            if (done > 0)
            {
                _failing = null;
                Rest();
            }

            return (done, null);
        }
        catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
        {
            subscriber.BeginAttempt();
            if (seat.IsRemoved || subscriber.TrySplitBatch())
            {
                return (0, null);
            }

            stream.Wait(seat);
            var pause = await FailAsync(messages[0], failure, cancellationToken);
            if (pause is not null)
            {
                return (0, pause);
            }

            var hasMoved = subscriber.TryBeginUnasked(messages[0]);
            return (hasMoved ? 0 : 1, null);
        }
    }

    /// <summary>Returns the pause for a class that has been absent for a time; <see langword="null"/> if it is not, or has been for too long.</summary>
    public TimeSpan? PauseForClass(TimeSpan? absence) => absence < Services.Retry.Duration && !seat.IsRemoved ? _absentPause : null;

    /// <summary>Stops counting the subscription as failing.</summary>
    public void Rest()
    {
        // The next run of the pump may have begun.
        if (_isCounted && Interlocked.Exchange(ref _isCounted, false))
        {
            Services.Outages.Add(Subscription.Grain.Type, -1);
        }
    }

    private async Task WaitForAsync(CallLimit.Place place, CancellationToken cancellationToken)
    {
        await place.Granted.WaitAsync(_placeTime, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!place.Granted.IsCompleted)
        {
            stream.Wait(seat);
        }

        await place.Granted.WaitAsync(cancellationToken);
    }

    /// <returns>The pause before the next attempt; <see langword="null"/> if the message is given up.</returns>
    private async Task<TimeSpan?> FailAsync(StreamMessage message, Exception failure, CancellationToken cancellationToken)
    {
        if (failure is not (OrleansMessageRejectionException or ClientNotAvailableException or TimeoutException or OperationCanceledException))
        {
            subscriber.UnansweredSince = null; // the exception of a handler is an answer too
        }

        if (seat.IsClient && failure is ClientNotAvailableException && !MayReturn)
        {
            if (message.Recipients is not null && !await stream.TryReturnAsync(message, cancellationToken))
            {
                throw new OperationCanceledException();
            }

            await Services.Calls.UnsubscribeAsync(Subscription, cancellationToken);
            LogClientGone(Services.Log, Subscription.Grain, Subscription.State.Stream);
            stream.Remove(seat);
            return null;
        }

        if (_failing is not { } failing || message.Offset >= failing.Until)
        {
            _failing = failing = new Failing();
        }

        failing.SiloCrashes.Add(failure, Services.Silos.CurrentSnapshot);
        if (failing.SiloCrashes.AreTooMany && !seat.IsClient)
        {
            failure = new CrashedHandlerException(failing.SiloCrashes.Count);
        }

        if (PauseWithoutAttempt(failure, failing) is { } wait)
        {
            return wait;
        }

        var verdict = failure is AbsentClassException ? Verdict.Last(Services.LifeCycle.AreServicesEnding()) : Judge(message, failure, failing);
        if (verdict.Kind != VerdictKind.GiveUp)
        {
            return verdict.Pause;
        }

        if (message.Stored.Count > 0)
        {
            await GiveUpAsync(message, failure, Math.Max(1, failing.Attempts), cancellationToken);
        }

        (failing.Attempts, failing.Until, failing.SiloCrashes) = (0, stream.History.Keys.End, new());
        return null;
    }

    /// <summary>Returns the pause after a call that has not reached a subscriber which may come back. That happens in every rollout.</summary>
    private TimeSpan? PauseWithoutAttempt(Exception failure, Failing failing) => failure switch
    {
        AbsentClassException absent => PauseForClass(absent.Time),
        OrleansMessageRejectionException or SiloUnavailableException when failing.Rejections < QuickAttemptsMax => DurableBackoff.QuickPause(++failing.Rejections),
        OrleansException when MayReturn => DurableBackoff.Doubled(Services.Retry.FirstPause, Services.Retry.LongestPause, failing.Rejections++),
        _ => null,
    };

    private Verdict Judge(StreamMessage message, Exception failure, Failing failing)
    {
        var isAbandoned = DurableDeliveryFilter.LacksObserver(failure) && !Services.Explicit.AwaitsRenewals;
        var rule = isAbandoned ? Services.Retry with { Duration = _observerTime, OutageExtension = TimeSpan.Zero } : Services.Retry;
        var (choice, now) = (rule.ChoiceFor(failure), Services.Time.GetTimestamp());
        (failing.Attempts, failing.Rejections) = (RetryRule.Next(failing.Attempts), 0);
        failing.Since ??= choice.IsFinal ? null : now;
        var verdict = rule.Judge(new Failure(failing.Attempts, Services.Time.GetElapsedTime(failing.Since ?? now, now), choice, Random.Shared.NextDouble())
        {
            Extended = failing.Extended,
            FailingKeys = seat.IsClient || choice.IsFinal || isAbandoned ? 0 : CountAsFailing(),
            IsStopping = Services.LifeCycle.AreServicesEnding(),
        });
        failing.Extended = verdict.Extended;

        // Clients come and go in every rollout.
        if (!MayReturn && !(seat.IsClient && failure is OrleansMessageRejectionException or SiloUnavailableException))
        {
            Report(message, failure, failing.Attempts, verdict);
        }

        return verdict;
    }

    /// <returns>The number of failing subscriptions of its class.</returns>
    private int CountAsFailing() => Services.Outages.Add(Subscription.Grain.Type, Interlocked.Exchange(ref _isCounted, true) ? 0 : 1);

    private void Report(StreamMessage message, Exception failure, int attempts, Verdict verdict)
    {
        Services.Node.CountHandlerFailure(HandlerFailure.Threw);
        if (verdict.Kind != VerdictKind.GiveUp && IsRewind)
        {
            LogRewindRetry(Services.Log, Subscription.Grain, Subscription.State.Stream, message.Offset, verdict.Pause, failure);
        }
        else if (verdict.Kind != VerdictKind.GiveUp)
        {
            Services.Failures.Retry(message.Source!, attempts, verdict.Pause, failure);
        }
    }

    private async Task GiveUpAsync(StreamMessage message, Exception failure, int attempts, CancellationToken cancellationToken)
    {
        if (!await Services.Failures.GiveUpAsync(message.DeadLetterFor(Subscription.Grain), attempts, failure, () => cancellationToken.IsCancellationRequested))
        {
            throw new OperationCanceledException();
        }

        if (IsRewind)
        {
            LogRewindSkipped(Services.Log, Subscription.Grain, Subscription.State.Stream, message.Offset, failure);
        }

        subscriber.Skip(message);
        var error = new StreamEventDeliveryFailureException($"An event of stream {Subscription.State.Stream} was skipped after its last attempt: {failure.Readable().Message}");
        await subscriber.ReportAsync(error, cancellationToken);
    }

    [LoggerMessage(4180, LogLevel.Information, "The subscription of client {Client} to stream {Stream} was removed, because the client is no longer connected")]
    private static partial void LogClientGone(ILogger logger, GrainId client, QualifiedStreamId stream);

    [LoggerMessage(4182, LogLevel.Warning, "{Subscriber} has rewound stream {Stream}, and failed with the event at offset {Offset}; it will be retried in {Pause}")]
    private static partial void LogRewindRetry(ILogger logger, GrainId subscriber, QualifiedStreamId stream, ulong offset, TimeSpan pause, Exception exception);

    [LoggerMessage(4183, LogLevel.Error, "{Subscriber} has rewound stream {Stream}, and skips the event at offset {Offset} after its last attempt")]
    private static partial void LogRewindSkipped(ILogger logger, GrainId subscriber, QualifiedStreamId stream, ulong offset, Exception exception);

    /// <summary>Failures without a success in between.</summary>
    private sealed class Failing
    {
        public long? Since { get; set; }

        /// <inheritdoc cref="Failure.Extended"/>
        public TimeSpan Extended { get; set; }

        public int Attempts { get; set; }

        public int Rejections { get; set; }

        public SiloCrashes SiloCrashes { get; set; } = new();

        /// <summary>The messages before this offset have waited behind one that was given up, and share its retry duration.</summary>
        public ulong Until { get; set; } = ulong.MaxValue;
    }
}
