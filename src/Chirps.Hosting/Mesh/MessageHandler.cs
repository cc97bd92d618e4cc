using Chirps.Iggy.Consumers;
using Chirps.Node;
using Chirps.Node.Metrics;
using Chirps.Node.Tracing;

namespace Chirps.Hosting;

/// <summary>Passes the messages of a subscription to its handler, one after the other or concurrently. A message counts as processed when the handler has returned.</summary>
internal sealed class MessageHandler<T> : IMeshSubscription
{
    private readonly MeshSubscription _subscription;
    private readonly Func<T, MeshMessage<T>, CancellationToken, ValueTask> _handler;
    private readonly MessageValues _values;
    private readonly SubscribeOptions _options;
    private readonly HandlerFailures _failures;
    private readonly MeshMetrics _metrics;
    private readonly RetryRule _retry;
    private readonly CancellationTokenSource _ending = new();
    private readonly Task _running;
    private volatile bool _isDisposed;

    public MessageHandler(MeshSubscription subscription, Func<T, MeshMessage<T>, CancellationToken, ValueTask> handler, MessageValues values, SubscribeOptions options, HandlerFailures failures, MeshMetrics metrics)
    {
        (_subscription, _handler, _values, _options, _failures, _metrics) = (subscription, handler, values, options, failures, metrics);
        _retry = options.Retry?.ToRule() ?? HandlerPump.Retry;

        // OnError gets the payload after the handler, which may have changed its array.
        subscription.KeepsPayloads = MessageValues.IsBytes<T>() && options.OnError is null;
        if (options.OnMissed is { } onMissed)
        {
            subscription.Missed = sender => failures.ReportMissed(onMissed, subscription.Topic, sender);
        }

        _running = Task.Run(() => HandlerPump.RunAsync(subscription.Queue, options.Concurrency, HandleAsync, _ending.Token));
    }

    public string Topic => _subscription.Topic;

    public Task<bool> Announced => _subscription.WaitUntilAnnouncedAsync();

    public void Dispose()
    {
        _isDisposed = true;
        _subscription.Dispose();
        _ending.CancelGuarded();
    }

    public async ValueTask DisposeAsync()
    {
        _isDisposed = true;
        _subscription.Dispose();
        await _running.ConfigureAwait(false);
        _ending.CancelGuarded();
    }

    private async ValueTask HandleAsync(InboundMessage message)
    {
        using var span = MeshTracing.Enter(message);
        MeshMessage<T> read;
        try
        {
            read = message.ToMessage(_values.ReadMessage<T>(message));
        }
        catch (Exception exception)
        {
            await GiveUpAsync(message, exception, HandlerFailure.Unreadable, attempts: 1).ConfigureAwait(false);
            return;
        }

        var begun = 0L; // when the first attempt failed
        for (var attempt = 1; ; attempt = RetryRule.Next(attempt))
        {
            try
            {
                using (_metrics.TimeHandler(HandlerCall.Message))
                {
                    await HandlerTimeout.CallAsync(_handler, attempt == 1 ? read : read with { Attempt = attempt }, _options.Timeout, _ending.Token).ConfigureAwait(false);
                }

                break;
            }
            catch (Exception exception)
            {
                if (_ending.IsCancellationRequested && message.Profile == Profile.Durable)
                {
                    return; // not processed, so it is delivered again to the next subscription
                }

                if (_ending.IsCancellationRequested && exception is OperationCanceledException)
                {
                    break; // the handler has stopped as requested
                }

                begun = attempt == 1 ? _failures.Time.GetTimestamp() : begun;
                if (message.Profile != Profile.Durable || _retry.PauseAfter(attempt, _failures.Time.GetElapsedTime(begun), Random.Shared.NextDouble()) is not { } pause)
                {
                    await GiveUpAsync(message, exception, HandlerFailure.Threw, attempt).ConfigureAwait(false);
                    return;
                }

                _failures.Retry(message, exception, attempt);
                await Task.Delay(pause, _failures.Time, _ending.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        message.Dispose();
    }

    private async ValueTask GiveUpAsync(InboundMessage message, Exception exception, HandlerFailure failure, int attempts)
    {
        if (await _failures.GiveUpAsync(message, exception, failure, _options.OnError, () => _isDisposed, attempts).ConfigureAwait(false))
        {
            message.Dispose();
            return;
        }

        // Later messages must not overtake this one, which the next subscription gets again.
        _ending.CancelGuarded();
    }
}
