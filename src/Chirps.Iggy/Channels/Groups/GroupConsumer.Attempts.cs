using System.Diagnostics;
using Chirps.Channels.Groups.Core;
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
        => _calling.Value is { Partition: PartitionConsumer { Claim.State: var state } } attempt && state.Channel == channel && state.Group == group
            ? () => !attempt.HasReturned
            : null;

    private async Task RunAsync(Attempt attempt, PartitionConsumer partition, IPartitionHandler? handler)
    {
        Ending ending;
        try
        {
            ending = attempt.HasCrashedTooOften ? Ending.Failed(new CrashedHandlerException(attempt.Crashes)) : await TryAsync(attempt, partition, handler).ConfigureAwait(false);

            if (ending.Failure is not null && attempt.Token.IsCancellationRequested)
            {
                // It has not failed. Its message is handled again, by this member or the next one.
                partition.Claim.ReportCanceled(attempt.Token);
            }
            else if (ending.Failure is { } failure and not StoppedHandlerException)
            {
                ending = await FailAsync(attempt, partition, failure).ConfigureAwait(false);
            }
        }
        catch (Exception exception)
        {
            // An attempt that never ends would hold up its key and the handover.
            ChannelReader.LogBroken(_services.Log, exception);
            ending = new Ending { RetryAfter = TimeSpan.FromMilliseconds(ConsumerCore.WatchMilliseconds) };
        }

        if (ending.IsHandled)
        {
            _node.Subscribers.CountStored(attempt.Message.Payload.Length);
        }

        End(attempt, partition, ending);
    }

    /// <summary>Records the attempt if that is needed, and calls the handler if the claim still allows it.</summary>
    private async ValueTask<Ending> TryAsync(Attempt attempt, PartitionConsumer partition, IPartitionHandler? handler)
    {
        var hasTurn = attempt.IsLastChance && await WaitForTurnAsync(attempt).ConfigureAwait(false);
        try
        {
            if ((attempt.MustRecord && !await partition.RecordAsync(attempt, static key => key.IsRecorded = true).ConfigureAwait(false)) || !partition.MayServe)
            {
                return Ending.Repeated;
            }

            attempt.TimesOutAt = _settings.Timeout is { Ticks: >= 0 } timeout ? _services.Now + (long)timeout.TotalMilliseconds : long.MaxValue;
            var ending = await HandleAsync(attempt, partition, handler).ConfigureAwait(false);
            (attempt.TimesOutAt, attempt.HasReturned) = (long.MaxValue, true);
            if (attempt.IsLastChance)
            {
                // The message that crashes the process may be the next one.
                await partition.RecordAsync(attempt, static key => key.Acquit()).ConfigureAwait(false);
            }

            return ending;
        }
        finally
        {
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

    private async ValueTask<Ending> HandleAsync(Attempt attempt, PartitionConsumer partition, IPartitionHandler? handler)
    {
        var message = attempt.Message;
        var header = message.Header;
        var isForOtherGroup = header?.Group is { } only && only != _settings.Group;
        if (isForOtherGroup || partition.Origin?.Position?.Skips(header, message.Partition, message.Offset, message.StoredAt) == true)
        {
            return default;
        }

        _failures.CheckHeaders(message);
        using var span = MeshTracing.StartHandling(_node.Self.ToString(), _settings.Channel, header?.Trace ?? default);
        span.Activity?.SetTag("chirps.source", header?.Sender.ToString()).SetTag("messaging.message.id", header?.MessageId.ToString())
            .SetTag("messaging.consumer.group.name", _settings.Group).SetTag("chirps.attempt", attempt.Number);
        try
        {
            if (handler is not null)
            {
                var until = await handler.HandleAsync(attempt.Message, attempt.Token).ConfigureAwait(false);
                return new Ending { IsHandled = until is null, DeferredUntil = until };
            }

            _calling.Value = attempt;
            await _settings.Handle!(attempt.Message, attempt.Number, attempt.Token).ConfigureAwait(false);
            return new Ending { IsHandled = true };
        }
        catch (Exception exception)
        {
            span.Activity?.SetStatus(ActivityStatusCode.Error, exception.Readable().Message);
            return Ending.Failed(exception);
        }
    }

    private async Task<Ending> FailAsync(Attempt attempt, PartitionConsumer partition, Exception failure)
    {
        _node.CountHandlerFailure(failure is UnreadableMessageException ? HandlerFailure.Unreadable : HandlerFailure.Threw);
        var (choice, isStopping) = (_settings.Retry.ChoiceFor(failure), _settings.IsStopping());
        Verdict verdict;
        lock (_gate)
        {
            verdict = _core.Fail(attempt, choice, isStopping, _services.Now, Random.Shared.NextDouble());
            _lastFailure = FailureReports.CauseOf(failure).GetType();
            if (_core.Declines(attempt, _services.Now))
            {
                _member.Decline();
            }
        }

        if (verdict.Kind == VerdictKind.GiveUp)
        {
            return await GiveUpAsync(attempt, partition, failure).ConfigureAwait(false) ? default : Ending.Repeated;
        }

        _failures.Retry(attempt.Message, attempt.Key.Attempts, verdict.Pause, FailureReports.CauseOf(failure));
        return new Ending { RetryAfter = verdict.Pause };
    }

    /// <summary>Stores a message as a dead letter.</summary>
    /// <returns>Whether the message is processed.</returns>
    private async Task<bool> GiveUpAsync(Attempt attempt, PartitionConsumer partition, Exception failure)
    {
        if (!await _failures.GiveUpAsync(attempt.Message, attempt.Key.Attempts, failure, () => attempt.Partition.IsRevoked, partition.Origin).ConfigureAwait(false))
        {
            return false;
        }

        try
        {
            _settings.GivenUp?.Invoke(attempt.Message, FailureReports.CauseOf(failure));
        }
        catch (Exception exception)
        {
            LogBroken(_log, _settings.Channel, exception);
        }

        return true;
    }

    [LoggerMessage(3274, LogLevel.Error, "The error handler of a consumer of channel {Channel} failed")]
    private static partial void LogBroken(ILogger logger, string channel, Exception exception);

    /// <summary>How an attempt ends. With the default value, its message is processed without being handled.</summary>
    private readonly record struct Ending(bool IsHandled, TimeSpan? RetryAfter, Task? DeferredUntil, Exception? Failure)
    {
        public static Ending Repeated => new() { RetryAfter = TimeSpan.Zero };

        public static Ending Failed(Exception failure) => Repeated with { Failure = failure };
    }
}
