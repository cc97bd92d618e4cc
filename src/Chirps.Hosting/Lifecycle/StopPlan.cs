using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Chirps.Hosting;

/// <summary>
/// Divides the host's shutdown time, and runs the phases of the stop in one order, whatever that of the services. See "Stop" in <c>docs/reference/life-cycle.md</c>. Thread-safe.
/// </summary>
/// <remarks>The phases run when the host stops the node, or when the time for work is over, because Kestrel can wait for a response during all of the shutdown time.</remarks>
internal sealed partial class StopPlan : IDisposable
{
    // When each part of the stop must have ended, as a share of the shutdown time.
    private const double WorkShare = 0.8;
    private const double CanceledWorkShare = 0.85;
    private const double DependentShare = 0.9;
    private const double HandOverShare = 0.95;

    /// <summary>The time of a phase that begins late.</summary>
    private static readonly TimeSpan _phaseTimeMin = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan _cancelTimeMax = TimeSpan.FromSeconds(5);

    /// <summary>An application with a shorter shutdown time does not expect its services to finish.</summary>
    private static readonly TimeSpan _reportedTimeMin = TimeSpan.FromSeconds(5);

    private readonly HostOptions _host;
    private readonly ILogger _log;
    private readonly CancellationToken _applicationStopping;
    private readonly CancellationTokenSource _begun = new();
    private readonly CancellationTokenSource _aborted = new();
    private readonly GuardedTimer _overdue;
    private readonly Lock _gate = new();
    private readonly List<(ShutdownPhase Phase, Func<CancellationToken, Task> Run)> _steps = [];
    private readonly List<Task> _phases = [];
    private Stopwatch? _sinceBegin;

    public StopPlan(IOptions<HostOptions> host, IServiceProvider services, ILogger<HandlerLifeCycle> log)
    {
        (_host, _log) = (host.Value, log.Guarded());
        _overdue = new GuardedTimer(OnOverdue, _log);
        _applicationStopping = services.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? default;
        _applicationStopping.Register(Begin);
    }

    /// <summary>Canceled when the stop begins, and new work must be refused.</summary>
    public CancellationToken Begun => _begun.Token;

    /// <summary>Whether the stop has begun. The application's callbacks can learn of it before <see cref="Begun"/> is canceled.</summary>
    public bool HasBegun => Volatile.Read(ref _sinceBegin) is not null || _applicationStopping.IsCancellationRequested;

    /// <summary>How long running work can still continue before it is canceled.</summary>
    public TimeSpan WorkTimeLeft => TimeUntil(WorkShare, TimeSpan.Zero);

    /// <summary>How long the last wait for work can take. If it begins late, it gets a moment for the messages that have just arrived.</summary>
    public TimeSpan LastWorkTime => TimeUntil(WorkShare, CancelTime / 3);

    /// <summary>How long to wait for the end of canceled work.</summary>
    public TimeSpan CancelTime => IsLimited ? TimeSpan.FromTicks(Math.Min(_cancelTimeMax.Ticks, (_host.ShutdownTimeout * (CanceledWorkShare - WorkShare)).Ticks)) : _cancelTimeMax;

    /// <summary>
    /// Stops a service that needs the node until its end, if the host has not done that when the time for work is over. Its token is canceled at the end of the shutdown time.
    /// </summary>
    public Func<CancellationToken, Task>? StopDependent { get; set; }

    /// <summary>How long a step that finishes work can take. It gets a moment even if it begins late.</summary>
    public TimeSpan StepTime => TimeUntil(WorkShare, _phaseTimeMin);

    private bool IsLimited => _host.ShutdownTimeout >= TimeSpan.Zero && _host.ShutdownTimeout.TotalMilliseconds < int.MaxValue;

    /// <summary>Adds a step. The steps of a phase run at the same time, and must end soon after their token is canceled.</summary>
    public void Add(ShutdownPhase phase, Func<CancellationToken, Task> step)
    {
        lock (_gate)
        {
            _steps.Add((phase, step));
        }
    }

    /// <summary>Whether a phase has a step.</summary>
    public bool Has(ShutdownPhase phase) => StepsOf(phase).Length > 0;

    /// <summary>Begins the stop, unless it has begun.</summary>
    public void Begin()
    {
        if (Interlocked.CompareExchange(ref _sinceBegin, Stopwatch.StartNew(), null) is null)
        {
            GuardedWork.TryRun(_begun.Cancel, _log);
            _overdue.Change(WorkTimeLeft, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Runs the phases up to one, or waits for them if they have begun. Each runs once. Does not throw.</summary>
    /// <param name="last">The last phase.</param>
    /// <param name="cancellationToken">Ends the time of all phases.</param>
    public async Task RunAsync(ShutdownPhase last, CancellationToken cancellationToken)
    {
        Begin();
        using var aborting = cancellationToken.Register(() => _aborted.CancelGuarded());
        Task running;
        lock (_gate)
        {
            while (_phases.Count <= (int)last)
            {
                _phases.Add(RunPhaseAsync((ShutdownPhase)_phases.Count, after: _phases.LastOrDefault(Task.CompletedTask)));
            }

            running = _phases[(int)last];
        }

        await running.ConfigureAwait(false);
    }

    public void Dispose()
    {
        _overdue.Dispose();
        _aborted.CancelGuarded();
    }

    private void OnOverdue()
    {
        bool isFirst;
        lock (_gate)
        {
            isFirst = _phases.Count == 0;
        }

        // First, because a logger can block.
        _ = RunOverdueAsync();
        if (isFirst && _host.ShutdownTimeout >= _reportedTimeMin)
        {
            LogOverdue(_log, (_host.ShutdownTimeout * WorkShare).TotalSeconds);
        }
    }

    private async Task RunOverdueAsync()
    {
        if (StopDependent is not null && _host.ShutdownTimeout >= _reportedTimeMin)
        {
            await Task.Run(StopInTimeAsync).WaitAsync(TimeUntil(DependentShare, TimeSpan.Zero)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await RunAsync(ShutdownPhase.Leave, CancellationToken.None).ConfigureAwait(false);
    }

    private async Task StopInTimeAsync()
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(_aborted.Token);
        using var timer = limit.CancelGuardedAfter(TimeUntil(1, TimeSpan.Zero), _log);
        await RunStepAsync(ShutdownPhase.FinishWork, StopDependent!, limit.Token).ConfigureAwait(false);
    }

    private TimeSpan TimeUntil(double share, TimeSpan least)
    {
        var elapsed = Volatile.Read(ref _sinceBegin)?.Elapsed ?? TimeSpan.Zero;
        return IsLimited ? TimeSpan.FromTicks(Math.Max(least.Ticks, ((_host.ShutdownTimeout * share) - elapsed).Ticks)) : Timeout.InfiniteTimeSpan;
    }

    private TimeSpan TimeFor(ShutdownPhase phase) => phase switch
    {
        ShutdownPhase.FinishWork => TimeUntil(CanceledWorkShare, _phaseTimeMin),
        ShutdownPhase.ReleaseLeases => StepTime,
        ShutdownPhase.HandOver => TimeUntil(HandOverShare, _phaseTimeMin),
        _ => Timeout.InfiniteTimeSpan, // until the host gives up
    };

    private Func<CancellationToken, Task>[] StepsOf(ShutdownPhase phase)
    {
        lock (_gate)
        {
            return [.. _steps.Where(step => step.Phase == phase).Select(static step => step.Run)];
        }
    }

    private async Task RunPhaseAsync(ShutdownPhase phase, Task after)
    {
        await after.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(_aborted.Token);
        using var timer = limit.CancelGuardedAfter(TimeFor(phase));
        await Task.WhenAll(StepsOf(phase).Select(step => RunStepAsync(phase, step, limit.Token))).ConfigureAwait(false);
    }

    private async Task RunStepAsync(ShutdownPhase phase, Func<CancellationToken, Task> step, CancellationToken limit)
    {
        try
        {
            await step(limit).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException)
        {
            // The time is over, or the host is being disposed.
        }
        catch (Exception exception)
        {
            LogStepFailed(_log, phase, exception);
        }
    }

    [LoggerMessage(2047, LogLevel.Error, "A step of the stop failed in the phase {Phase}; the stop continues")]
    private static partial void LogStepFailed(ILogger logger, ShutdownPhase phase, Exception exception);

    [LoggerMessage(2734, LogLevel.Warning, "The services of the host have not stopped within {Seconds:0.#} s, so the node cancels its work and leaves before them")]
    private static partial void LogOverdue(ILogger logger, double seconds);
}
