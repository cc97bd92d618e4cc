using Chirps.Channels.Groups;
using Chirps.Channels.Retries;
using Chirps.Grains.Delivery;
using Chirps.Grains.DurableStream;
using Chirps.Grains.OrleansInternals;
using Chirps.Node;
using Microsoft.Extensions.Logging;
using Orleans.Streams;

namespace Chirps.Grains.EventStream;

/// <content>One attempt to deliver, and the pause or dead letter after its failure.</content>
internal sealed partial class Pump
{
    private const int QuickAttemptsMax = 10;

    private static readonly TimeSpan _absentPause = TimeSpan.FromSeconds(1);

    /// <summary>After waiting this long for a place, the pump lets the group read the messages of other streams.</summary>
    private static readonly TimeSpan _placeTime = TimeSpan.FromSeconds(1);

    /// <summary>A grain that is activated for each attempt can rewind in between, which must not reset the attempts of its failing message.</summary>
    private Failing? _owedFailure, _rewindFailure;

    /// <summary>When the first call began that the subscriber has not answered.</summary>
    private long? _unansweredSince;

    /// <summary>Orleans calls a client unavailable as soon as its gateway stops, although it connects again. The client inside a silo has ended with that silo.</summary>
    private bool MayReturn => Subscription.Grain.IsExternalClient() && _unansweredSince is { } since && Services.Time.GetElapsedTime(since) < 2 * Services.Messaging.ClientDropTimeout;

    /// <returns>How many of the messages are delivered, not needed or given up.</returns>
    private async ValueTask<int> AttemptAsync(ArraySegment<StreamMessage> messages, bool isRewind, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        await stream.RefreshAsync(cancellationToken);
        _subscriber.Subscription = Subscription;
        if (IsRemoved || Subscription.HasEndedAt(messages[0]) || _subscriber.TryPassOver(messages[0]))
        {
            return 1;
        }

        if (Subscription is { Successor: not null, Record.Cluster: var cluster } && _subscriber.IsOvertaken)
        {
            var cause = new StreamEventDeliveryFailureException($"Cluster '{cluster}' has stopped before it handled the event, and the grain may have handled later ones in another cluster.");
            await GiveUpAsync(messages[0], cause, attempts: 0, isRewind, cancellationToken);
            return 1;
        }

        try
        {
            using var place = Services.Calls.LimitOf(Subscription.Grain).Enter(Subscription.Grain);
            if (!place.Granted.IsCompleted)
            {
                await WaitForAsync(place, cancellationToken);
            }

            _unansweredSince ??= Services.Time.GetTimestamp();
            var done = await _subscriber.OfferAsync(messages, cancellationToken);
            _unansweredSince = null;
            if (done > 0)
            {
                FailureOf(isRewind) = null;
                Services.Outages.Succeed(Subscription.Grain.Type);
            }

            return done;
        }
        catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
        {
            _subscriber.BeginAttempt();
            if (IsRemoved || _subscriber.TrySplitBatch())
            {
                return 0;
            }

            stream.Wait(this);
            return await FailAsync(messages[0], failure, isRewind, cancellationToken) ? 1 : 0;
        }
    }

    private async Task WaitForAsync(CallLimit.Place place, CancellationToken cancellationToken)
    {
        await place.Granted.WaitAsync(_placeTime, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!place.Granted.IsCompleted)
        {
            stream.Wait(this);
        }

        await place.Granted.WaitAsync(cancellationToken);
    }

    private ref Failing? FailureOf(bool isRewind) => ref isRewind ? ref _rewindFailure : ref _owedFailure;

    /// <returns>Whether the message is given up. If not, the next attempt is due.</returns>
    private async Task<bool> FailAsync(StreamMessage message, Exception failure, bool isRewind, CancellationToken cancellationToken)
    {
        if (failure is not (OrleansException or TimeoutException or OperationCanceledException))
        {
            _unansweredSince = null; // the exception of a handler is an answer too
        }

        if (IsClient && failure is ClientNotAvailableException && !MayReturn)
        {
            await Services.Calls.UnsubscribeAsync(Subscription, cancellationToken);
            LogClientGone(Services.Log, Subscription.Grain, Subscription.State.Stream);
            IsRemoved = true;
            return true;
        }

        if (FailureOf(isRewind) is not { } failing || message.Offset >= failing.Until)
        {
            FailureOf(isRewind) = failing = new Failing();
        }

        failing.SiloCrashes.Add(failure, Services.Silos.CurrentSnapshot);
        if (failing.SiloCrashes.AreTooMany && !IsClient)
        {
            failure = new CrashedHandlerException(failing.SiloCrashes.Count);
        }
        else if (PauseAfter(message, failure, failing, isRewind) is { } pause)
        {
            await Services.Reading.PauseAsync(pause, [], cancellationToken);
            return false;
        }

        if (message.Stored.Count > 0)
        {
            await GiveUpAsync(message, failure, Math.Max(1, failing.Attempts), isRewind, cancellationToken);
        }

        (failing.Attempts, failing.Until, failing.SiloCrashes) = (0, stream.History.Keys.End, new());
        return true;
    }

    /// <returns><see langword="null"/> after the last attempt.</returns>
    private TimeSpan? PauseAfter(StreamMessage message, Exception failure, Failing failing, bool isRewind)
    {
        if (failure is AbsentClassException absent)
        {
            return absent.Time < Services.Retry.Duration ? _absentPause : null;
        }

        // Orleans rejects calls for a moment when a silo stops. That is no failure of a subscriber.
        if (failure is OrleansMessageRejectionException or SiloUnavailableException && failing.Rejections < QuickAttemptsMax)
        {
            return DurableBackoff.QuickPause(++failing.Rejections);
        }

        if (MayReturn)
        {
            // Clients come and go in every rollout, so that uses up no attempts.
            return DurableBackoff.Doubled(Services.Retry.FirstPause, Services.Retry.LongestPause, failing.Rejections++);
        }

        var choice = Services.Retry.Choose(failure);
        (failing.Attempts, failing.Rejections) = (RetryRule.Next(failing.Attempts), 0);
        failing.Since ??= choice.IsFinal ? null : Services.Time.GetTimestamp();
        var time = Services.Time.GetElapsedTime(failing.Since ?? 0);
        if (!IsClient && !choice.IsFinal)
        {
            failing.Extension = Services.Outages.Fail(Subscription.Grain.Type, Subscription.Id, time) ?? failing.Extension;
        }

        var pause = Services.Retry.PauseAfter(failing.Attempts, time - failing.Extension, Random.Shared.NextDouble(), choice);
        if (pause is null && Services.LifeCycle.AreServicesEnding())
        {
            // The cause may be in this silo, so the next owner makes the last attempt.
            pause = _absentPause;
        }

        if (MayReturn || (IsClient && failure is OrleansMessageRejectionException or SiloUnavailableException))
        {
            // Clients come and go in every rollout.
            return pause;
        }

        Services.Node.CountHandlerFailure(HandlerFailure.Threw);
        if (pause is not null && isRewind)
        {
            LogRewindRetry(Services.Log, Subscription.Grain, Subscription.State.Stream, message.Offset, pause.Value, failure);
        }
        else if (pause is not null)
        {
            Services.Failures.Retry(message.Source!, failing.Attempts, pause.Value, failure);
        }

        return pause;
    }

    private async Task GiveUpAsync(StreamMessage message, Exception failure, int attempts, bool isRewind, CancellationToken cancellationToken)
    {
        if (!await Services.Failures.GiveUpAsync(message.DeadLetterFor(Subscription.Grain), attempts, failure, () => cancellationToken.IsCancellationRequested))
        {
            throw new OperationCanceledException();
        }

        if (isRewind)
        {
            LogRewindSkipped(Services.Log, Subscription.Grain, Subscription.State.Stream, message.Offset, failure);
        }

        _subscriber.Skip(message);
        var error = new StreamEventDeliveryFailureException($"An event of stream {Subscription.State.Stream} was skipped after its last attempt: {failure.Readable().Message}");
        await _subscriber.ReportAsync(error, cancellationToken);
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

        /// <summary>The part of the time since then that was an outage.</summary>
        public TimeSpan Extension { get; set; }

        public int Attempts { get; set; }

        public int Rejections { get; set; }

        public SiloCrashes SiloCrashes { get; set; } = new();

        /// <summary>The messages before this offset have waited behind one that was given up, and share its retry duration.</summary>
        public ulong Until { get; set; } = ulong.MaxValue;
    }
}
