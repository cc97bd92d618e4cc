using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Hosting;

/// <summary>Takes the handlers of a host through their start and stop, as <c>docs/reference/life-cycle.md</c> describes. Thread-safe.</summary>
/// <remarks>The stop has three steps: <see cref="BeginStop"/> with the <see cref="StopPlan"/>, <see cref="DrainClassesAsync"/> among the hosted services, and <see cref="EndAsync"/>.</remarks>
internal sealed class HandlerLifeCycle : IDisposable
{
    /// <summary>How far a drain follows messages that handlers send to each other. A handler that keeps sending to itself would otherwise use up the shutdown time.</summary>
    private const int RoundsMax = 8;

    /// <summary>How long classes can delay the cancellation of the host's start. It is short, because a handler may be the one that stops the host.</summary>
    private static readonly TimeSpan _earlyStopTime = TimeSpan.FromSeconds(10);

    private readonly IServiceProvider _services;
    private readonly StopPlan _stop;
    private readonly Lock _gate = new();
    private readonly Dictionary<HandlerClass, IHandler> _unstarted = [];
    private readonly List<IHandler> _classes = [];
    private readonly HashSet<IHandler> _delegates = [];
    private Task? _classesDrained;
    private bool _watchesForEarlyStop;

    public HandlerLifeCycle(IServiceProvider services, StopPlan stop)
    {
        (_services, _stop) = (services, stop);
        stop.Begun.Register(BeginStop);
    }

    /// <inheritdoc cref="StopPlan.HasBegun"/>
    public bool IsStopping => _stop.HasBegun;

    /// <inheritdoc cref="StopPlan.Begun"/>
    public CancellationToken Stopping => _stop.Begun;

    /// <summary>Whether services may have ended. After a failed start, they are disposed of without a stop, and those of the application first.</summary>
    public bool AreServicesEnding()
    {
        try
        {
            return _services.GetRequiredService<StopPlan>().HasBegun;
        }
        catch (ObjectDisposedException)
        {
            return true;
        }
    }

    /// <summary>Returns whether a handler may have failed only because a service has stopped before it, which is no reason for a dead letter.</summary>
    public bool IsCausedByStop(Exception exception, CancellationToken nodeEnded)
        => exception is ObjectDisposedException or OperationCanceledException && (AreServicesEnding() || nodeEnded.IsCancellationRequested);

    /// <summary>Subscribes to the topics of all classes, so that no sender is refused while the host starts.</summary>
    public void CreateClasses(Mesh mesh)
    {
        var classes = _services.GetServices<HandlerClass>();
        lock (_gate)
        {
            foreach (var added in IsStopping ? [] : classes)
            {
                _unstarted[added] = added.Create(_services, mesh);
            }
        }
    }

    /// <summary>Starts a class, unless the stop has begun.</summary>
    public void Start(HandlerClass added)
    {
        if (TakeUnstarted(added) is { } handler)
        {
            Start(handler, _classes);
            WatchForEarlyStop();
        }
    }

    /// <summary>Ends a class instead of starting it.</summary>
    public void LeaveOut(HandlerClass added) => TakeUnstarted(added)?.Cancel();

    /// <summary>Starts the handler of a delegate, which takes part in the stop unless it has ended before.</summary>
    public THandler StartDelegate<THandler>(THandler handler)
        where THandler : IHandler
    {
        Start(handler, _delegates);
        _ = ForgetAsync(handler);
        return handler;
    }

    /// <summary>Waits for the work that the classes have accepted. They are drained together because they can use each other, and stay usable afterwards.</summary>
    public Task DrainClassesAsync(CancellationToken cancellationToken)
    {
        BeginStop();
        lock (_gate)
        {
            var classes = _classes.ToArray();
            return _classesDrained ??= Task.Run(() => FinishOrCancelAsync(classes, limit => DrainAsync(classes, limit), _stop.WorkTimeLeft, cancellationToken), CancellationToken.None);
        }
    }

    /// <summary>Waits for the accepted work of classes and delegates, and ends the classes. Called before the node leaves.</summary>
    public Task EndAsync(CancellationToken cancellationToken)
    {
        BeginStop();
        IHandler[] classes, all;
        lock (_gate)
        {
            (classes, all) = (_classes.ToArray(), [.. _classes, .. _delegates]);
        }

        return FinishOrCancelAsync(all, FinishAsync, _stop.LastWorkTime, cancellationToken);

        async Task FinishAsync(CancellationToken limit)
        {
            await DrainAsync(all, limit).ConfigureAwait(false);

            // Requests of other nodes have arrived in the meantime, and their handlers may need the other ones.
            Array.ForEach(all, static handler => handler.RefuseOtherNodes());
            await DrainAsync(all, limit).ConfigureAwait(false);
            await WaitAsync(classes.Select(static handler => handler.DisposeAsync().AsTask()), limit).ConfigureAwait(false);
        }
    }

    /// <summary>Cancels all handlers.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            CancelUnstarted();
            Array.ForEach<IHandler>([.. _classes, .. _delegates], static handler => handler.Cancel());
        }
    }

    /// <summary>Waits for the accepted work, and for the messages that it sends to this node.</summary>
    private static async Task DrainAsync(IHandler[] handlers, CancellationToken limit)
    {
        for (var round = 0; round < RoundsMax; round++)
        {
            var before = handlers.Sum(static handler => handler.LocalMessages);
            await WaitAsync(handlers.Select(handler => handler.DrainAsync(limit)), limit).ConfigureAwait(false);
            handlers = Array.FindAll(handlers, static handler => handler.LocalMessages > 0);
            if (handlers.Sum(static handler => handler.LocalMessages) == before)
            {
                return;
            }
        }
    }

    /// <summary>Does not throw, so that one failed handler cannot cut short the stop of the others.</summary>
    private static async Task WaitAsync(IEnumerable<Task> tasks, CancellationToken limit)
        => await Task.WhenAll(tasks).WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private IHandler? TakeUnstarted(HandlerClass added)
    {
        lock (_gate)
        {
            _unstarted.Remove(added, out var handler);
            return handler;
        }
    }

    /// <summary>
    /// A host whose start is canceled stops no service, and disposes of them at once. So classes must finish within the callback. It runs before the one that cancels the start,
    /// because it is registered later.
    /// </summary>
    private void WatchForEarlyStop()
    {
        var wasWatching = Interlocked.Exchange(ref _watchesForEarlyStop, true);
        if (wasWatching || _services.GetService<IHostApplicationLifetime>() is not { } lifetime)
        {
            return;
        }

        var watch = lifetime.ApplicationStopping.Register(() => DrainClassesAsync(CancellationToken.None).Wait(_earlyStopTime));
        lifetime.ApplicationStarted.Register(() => watch.Unregister());
    }

    private void Start(IHandler handler, ICollection<IHandler> started)
    {
        using var detached = AmbientTransaction.Suppress();
        handler.Start(); // outside the lock, because it may resolve services that subscribe
        lock (_gate)
        {
            started.Add(handler);
            if (IsStopping)
            {
                handler.BeginStop();
            }
        }
    }

    private void BeginStop()
    {
        _stop.Begin();
        lock (_gate)
        {
            CancelUnstarted();
            Array.ForEach<IHandler>([.. _classes, .. _delegates], static handler => handler.BeginStop());
        }
    }

    private void CancelUnstarted()
    {
        foreach (var handler in _unstarted.Values)
        {
            handler.Cancel();
        }

        _unstarted.Clear();
    }

    private async Task FinishOrCancelAsync(IHandler[] handlers, Func<CancellationToken, Task> finish, TimeSpan time, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using var timer = limit.CancelGuardedAfter(time);
        await finish(limit.Token).ConfigureAwait(false);
        if (limit.IsCancellationRequested)
        {
            Array.ForEach(handlers, static handler => handler.Cancel());
            var ended = Task.WhenAll(handlers.Select(static handler => handler.Ended));
            await ended.WaitAsync(_stop.CancelTime, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task ForgetAsync(IHandler handler)
    {
        await handler.Ended.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            _delegates.Remove(handler);
        }
    }
}
