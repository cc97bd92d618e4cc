using Chirps.Channels.Crashes;
using Chirps.Channels.Retries;
using Chirps.Channels.Subscribing;
using Chirps.Node;
using Chirps.Node.Metrics;
using Chirps.Node.Tracing;

namespace Chirps.Hosting;

/// <summary>Passes the messages of a subscription to its handler, one after the other or concurrently. A message counts as processed when the handler has returned.</summary>
internal sealed class MessageHandler<T> : IHandler, IMeshSubscription
{
    private readonly MeshSubscription _subscription;
    private readonly Func<T, MeshMessage<T>, CancellationToken, ValueTask> _handler;
    private readonly HandlerServices _services;
    private readonly MessageValues _values;
    private readonly SubscribeOptions _options;
    private readonly HandlerFailures _failures;
    private readonly MeshMetrics _metrics;
    private readonly SubscriberRetries _retries;
    private readonly CancellationTokenSource _ending = new();
    private readonly HandlerPump<InboundMessage> _pump;
    private volatile bool _isStarted;
    private volatile bool _isDisposed;

    /// <summary>Whether the stop of the host has reported the unfinished messages.</summary>
    private volatile bool _isAbandoned;

    /// <summary>Set when a Durable message is left to the next subscription. Later ones must not overtake it, while other messages have no second chance.</summary>
    private volatile bool _leavesDurable;

    public MessageHandler(MeshSubscription subscription, Func<T, MeshMessage<T>, CancellationToken, ValueTask> handler, SubscribeOptions options, HandlerServices services)
    {
        (_subscription, _handler, _options, _services) = (subscription, handler, options, services);
        (_values, _failures, _metrics) = (services.Values, services.Failures, services.Node.Counters);
        _retries = new SubscriberRetries(options.Retry?.ToRule(_failures.Log));

        // OnError gets the payload after the handler, which may have changed its array.
        subscription.KeepsPayloads = MessageValues.IsBytes<T>() && options.OnError is null;
        if (options.OnMissed is { } onMissed)
        {
            subscription.Missed = sender => _failures.ReportMissed(onMissed, subscription.Topic, sender);
        }

        _pump = new HandlerPump<InboundMessage>(subscription.Queue, options.Concurrency, HandleAsync, _failures.Log, marksHandlers: true, _ending.Token)
        {
            IsRepeatable = static message => message.Profile == Profile.Durable,
        };
        services.Watch.Add(_pump, Topic, options, static message => message);
    }

    public string Topic => _subscription.Topic;

    public Task<bool> Announced => _subscription.WaitUntilAnnouncedAsync();

    /// <summary>Whether the host owns the subscription. That of a delegate takes messages until its owner disposes of it.</summary>
    public bool IsClass { get; init; }

    public Task Ended => _pump.Ended;

    public long LocalMessages => _subscription.IsLocalOnly ? _subscription.Received : 0;

    /// <summary>The same after a restart, if the program subscribes to this topic in the same order.</summary>
    private string Name => field ??= $"{_services.Node.Subscribers.Readers.Where(one => one.Topic == Topic).TakeWhile(one => one != _subscription).Count()} {Topic}";

    public IDisposable AddTopic(string topic) => _services.Node.Subscribers.AddTopic(_subscription, topic);

    public void Start()
    {
        _isStarted = true;
        _pump.Open();
    }

    public void BeginStop()
    {
        _subscription.ResumesAfterRestart = true;
        if (IsClass)
        {
            _services.Node.Subscribers.MakeLocalOnly(_subscription);
        }
    }

    public Task DrainAsync(CancellationToken cancellationToken) => _pump.DrainAsync(cancellationToken);

    public void Cancel()
    {
        // A host whose start has failed is disposed of without a stop.
        var endsWithHost = _services.LifeCycle.IsStopping || !_isStarted;
        if (endsWithHost && !_ending.IsCancellationRequested && _pump.Unfinished is > 0 and var count && !Interlocked.Exchange(ref _isAbandoned, true))
        {
            _failures.Abandoned(Topic, count);
        }

        Dispose();
    }

    public void Dispose()
    {
        _isDisposed = true;
        _subscription.Dispose();
        _ending.CancelGuarded(_failures.Log);
        _pump.Open();
        ReportDiscarded(_subscription.Discard());
    }

    public ValueTask DisposeAsync() => new(_pump.ForCaller(FinishAsync()));

    private async Task FinishAsync()
    {
        _isDisposed = true;
        _subscription.Dispose();
        await Ended.ConfigureAwait(false);
        _ending.CancelGuarded(_failures.Log);
    }

    private async ValueTask HandleAsync(InboundMessage message)
    {
        if (_leavesDurable && message.Profile == Profile.Durable)
        {
            return;
        }

        var isProcessed = true;
        using (MeshTracing.Enter(message))
        {
            long? begun = null; // when the first attempt failed
            for (var attempt = 1; ; attempt = RetryRule.Next(attempt))
            {
                var isRead = false;
                try
                {
                    // For each attempt, because a failed one may have changed its value.
                    var read = message.ToMessage(_values.ReadMessage<T>(message));
                    isRead = true;
                    _ending.Token.ThrowIfCancellationRequested();
                    using (_metrics.TimeHandler(HandlerCall.Message))
                    {
                        await CallAsync(message, attempt == 1 ? read : read with { Attempt = attempt }).ConfigureAwait(false);
                    }

                    _retries.Succeed();
                    break;
                }
                catch (Exception exception) when (isRead && message.Profile == Profile.Durable && _services.LifeCycle.IsCausedByStop(exception, _services.Node.Ended))
                {
                    _leavesDurable = true;
                    return;
                }
                catch (Exception) when (isRead && _ending.IsCancellationRequested && message.Profile == Profile.Durable)
                {
                    return; // not processed, so it is delivered again to the next subscription
                }
                catch (OperationCanceledException) when (isRead && _ending.IsCancellationRequested)
                {
                    ReportDiscarded(message.Profile == Profile.Control ? 1 : 0);
                    break; // the handler has stopped as requested
                }
                catch (Exception exception)
                {
                    begun ??= _failures.Time.GetTimestamp();
                    var kind = isRead || exception is OutOfMemoryException ? HandlerFailure.Threw : HandlerFailure.Unreadable;
                    var verdict = message.Profile == Profile.Durable ? Judge(exception, kind, attempt, begun.Value) : new Verdict(VerdictKind.GiveUp);
                    if (verdict.Kind == VerdictKind.GiveUp)
                    {
                        isProcessed = await GiveUpAsync(message, exception, kind, attempt).ConfigureAwait(false);
                        break;
                    }

                    _failures.Retry(message, exception, kind, attempt);
                    await Task.Delay(verdict.Kind == VerdictKind.Leave ? TimeSpan.Zero : verdict.Pause, _failures.Time, _ending.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    if (verdict.Kind == VerdictKind.Leave || _ending.IsCancellationRequested)
                    {
                        isProcessed = false;
                        break;
                    }
                }
            }
        }

        if (isProcessed)
        {
            // Last and guarded: the pump must not repeat a message that is disposed.
            GuardedWork.TryRun(static processed => processed.Dispose(), message, _failures.Log);
            return;
        }

        _leavesDurable = true;
    }

    private Verdict Judge(Exception exception, HandlerFailure kind, int attempts, long since) => _retries.Judge(
        kind == HandlerFailure.Unreadable ? new UnreadableMessageException(exception) : exception, attempts, since, _failures.Time, _services.LifeCycle.AreServicesEnding());

    private ValueTask CallAsync(InboundMessage message, MeshMessage<T> read)
        => message.Origin is (SubscriptionPosition { Backlog: { } backlog, Partition: var partition }, var offset) && backlog.Contains(partition, offset)
            ? CallGuardedAsync(read, backlog, partition, offset)
            : HandlerTimeout.CallAsync(_handler, read, _options.Timeout, _failures.Log, _ending.Token);

    private async ValueTask CallGuardedAsync(MeshMessage<T> read, BacklogGuard backlog, int partition, ulong offset)
    {
        var attempt = await backlog.BeginAsync(Name, partition, offset, _ending.Token).ConfigureAwait(false);
        try
        {
            _ending.Token.ThrowIfCancellationRequested();
            await HandlerTimeout.CallAsync(_handler, read, _options.Timeout, _failures.Log, _ending.Token).ConfigureAwait(false);
        }
        finally
        {
            await backlog.EndAsync(attempt, AttemptEnd.Survived).ConfigureAwait(false);
        }
    }

    private void ReportDiscarded(int count) => _metrics.Losses.Report(LossCause.Unsubscribed, Topic, _isAbandoned ? 0 : count);

    private ValueTask<bool> GiveUpAsync(InboundMessage message, Exception exception, HandlerFailure failure, int attempts)
        => _failures.GiveUpAsync(message, exception, failure, _options.OnError, () => _isDisposed || _subscription.IsLocalOnly, attempts);
}
