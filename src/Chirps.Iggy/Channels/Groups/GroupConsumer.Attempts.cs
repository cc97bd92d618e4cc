using System.Diagnostics;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Retries;
using Chirps.Channels.Subscribing;
using Chirps.Node;
using Chirps.Node.Tracing;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Groups;

/// <content>One attempt to handle a message, and its retry or dead letter.</content>
internal sealed partial class GroupConsumer
{
    /// <summary>How long a message that may have ended a process waits for such a message of another group.</summary>
    private static readonly TimeSpan _suspectTimeout = TimeSpan.FromSeconds(30);

    private static readonly AsyncLocal<Attempt?> _calling = new();

    /// <summary>If the calling code is a handler of a group, or was started by one, returns a function that tells whether that handler still runs.</summary>
    public static Func<bool>? FindCaller(string channel, string group)
        => _calling.Value is { Partition.Claim.State: var state } attempt && state.Channel == channel && state.Group == group ? () => !attempt.HasReturned : null;

    private async Task RunAsync(Attempt attempt)
    {
        var item = attempt.Item;
        var isHandled = false;
        TimeSpan? retryAfter;
        try
        {
            var (hasRun, failure) = item.Crashes >= OwnedPartition.CrashesMax ? (true, new CrashedHandlerException(item.Crashes)) : await TryAsync(attempt).ConfigureAwait(false);
            isHandled = hasRun && failure is null;
            retryAfter = isHandled ? null : TimeSpan.Zero;

            // A canceled handler has not failed. Its message is handled again, by this member or the next one.
            if (failure is not (null or StoppedHandlerException) && !attempt.Token.IsCancellationRequested)
            {
                retryAfter = await FailAsync(attempt, failure).ConfigureAwait(false);
            }
        }
        catch (Exception exception)
        {
            // An attempt that never ends would hold up its key and the handover.
            ChannelReader.LogBroken(_services.Log, exception);
            retryAfter = _watchInterval;
        }

        End(attempt, isHandled, retryAfter);
        Pump();
    }

    /// <summary>Records the attempt if that is needed, and calls the handler if the claim still allows it.</summary>
    private async Task<(bool HasRun, Exception? Failure)> TryAsync(Attempt attempt)
    {
        var hasTurn = attempt.Item.Crashes > 0 && await WaitForTurnAsync(attempt).ConfigureAwait(false);
        try
        {
            var mayRun = await attempt.Partition.RecordIfSuspectAsync(attempt.Item).ConfigureAwait(false);
            if (!mayRun || !attempt.Partition.Claim.MayServe)
            {
                return (false, null);
            }

            attempt.TimesOutAt = _settings.Timeout is { Ticks: >= 0 } timeout ? _services.Now + (long)timeout.TotalMilliseconds : long.MaxValue;
            return (true, await HandleAsync(attempt).ConfigureAwait(false));
        }
        finally
        {
            (attempt.TimesOutAt, attempt.HasReturned) = (long.MaxValue, true);
            if (hasTurn)
            {
                _services.SuspectTurn.Release();
            }
        }
    }

    private async Task<bool> WaitForTurnAsync(Attempt attempt)
    {
        try
        {
            return await _services.SuspectTurn.WaitAsync(_suspectTimeout, attempt.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>Whether a message is a dead letter that was resent to another group.</summary>
    private bool IsForOtherGroup(WorkItem item) => item.Message.Header?.Group is { } only && only != _settings.Group;

    /// <returns>The error; <see langword="null"/> if the message was handled.</returns>
    private async Task<Exception?> HandleAsync(Attempt attempt)
    {
        var (item, header) = (attempt.Item, attempt.Item.Message.Header);
        if (IsForOtherGroup(item))
        {
            return null;
        }

        using var span = MeshTracing.StartHandling(_node.Self.ToString(), _settings.Channel, header?.Trace ?? default);
        span.Activity?.SetTag("chirps.source", header?.Sender.ToString()).SetTag("messaging.message.id", header?.MessageId.ToString())
            .SetTag("messaging.consumer.group.name", _settings.Group).SetTag("chirps.attempt", RetryRule.Next(item.Attempts));
        try
        {
            if (item.Handler is { } handler)
            {
                attempt.DeferredUntil = await handler.HandleAsync(item.Message, attempt.Token).ConfigureAwait(false);
            }
            else
            {
                _calling.Value = attempt;
                await _settings.Handle!(item.Message, RetryRule.Next(item.Attempts), attempt.Token).ConfigureAwait(false);
            }

            return null;
        }
        catch (Exception exception)
        {
            span.Activity?.SetStatus(ActivityStatusCode.Error, exception.Readable().Message);
            return exception;
        }
    }

    /// <returns>The pause before the next attempt; <see langword="null"/> if the message was given up.</returns>
    private async Task<TimeSpan?> FailAsync(Attempt attempt, Exception failure)
    {
        _node.CountHandlerFailure(failure is UnreadableMessageException ? HandlerFailure.Unreadable : HandlerFailure.Threw);
        var item = attempt.Item;
        var choice = failure is UnreadableMessageException or CrashedHandlerException ? new RetryChoice(IsFinal: true) : _settings.Retry.Choose(failure);

        // The time of an outage must be taken off first.
        Watch();

        // Crashes are already counted as attempts.
        var pause = failure is CrashedHandlerException ? null : attempt.Partition.Fail(item, _settings.Retry, choice);
        if (pause is null && failure is not CrashedHandlerException && _settings.IsStopping())
        {
            // A service that the handler or the serializer needs may have ended, so the next member makes the last attempt.
            pause = _watchInterval;
        }

        if (pause is null)
        {
            return await GiveUpAsync(attempt, failure).ConfigureAwait(false) ? null : TimeSpan.Zero;
        }

        _lastFailure = failure;
        _failures.Retry(item.Message, item.Attempts, pause.Value, failure);
        return pause;
    }

    /// <summary>Stores a message as a dead letter.</summary>
    /// <returns>Whether the message is processed.</returns>
    private async Task<bool> GiveUpAsync(Attempt attempt, Exception failure)
    {
        if (!await _failures.GiveUpAsync(attempt.Item.Message, attempt.Item.Attempts, failure, () => attempt.Partition.Claim.Revoked.IsCompleted).ConfigureAwait(false))
        {
            return false;
        }

        try
        {
            _settings.GivenUp?.Invoke(attempt.Item.Message, FailureReports.CauseOf(failure));
        }
        catch (Exception exception)
        {
            LogBroken(_log, _settings.Channel, exception);
        }

        return true;
    }

    [LoggerMessage(3274, LogLevel.Error, "The error handler of a consumer of channel {Channel} failed")]
    private static partial void LogBroken(ILogger logger, string channel, Exception exception);

    /// <summary>One attempt to handle a message.</summary>
    private sealed class Attempt(PartitionConsumer partition, WorkItem item)
    {
        public PartitionConsumer Partition => partition;

        public WorkItem Item => item;

        public long StartedAt { get; set; }

        public bool HasReturned { get; set; }

        public CancellationToken Token { get; set; }

        /// <summary>Set if the handler has deferred the message.</summary>
        public Task? DeferredUntil { get; set; }

        /// <summary>When the timeout cancels the token of the running handler.</summary>
        public long TimesOutAt { get; set; } = long.MaxValue;

        /// <summary>When its token was first seen canceled.</summary>
        public long? CanceledAt { get; set; }

        /// <summary>Whether it was reported for running unusually long.</summary>
        public bool IsLong { get; set; }

        /// <summary>Set when the handler has ignored its token.</summary>
        public DurableProblem? Stuck { get; set; }
    }
}
