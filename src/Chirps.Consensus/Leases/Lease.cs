using Chirps.Consensus.Sessions;
using Chirps.Engine.Time;

namespace Chirps;

/// <summary>A lease held by this process. Dispose it to release it to the next one in line.</summary>
/// <remarks>
/// When the lease is revoked or its node stops, <see cref="Lost"/> is canceled first. The next one in line gets the lease when it is disposed, or after about one lease time.
/// So stop the work, and dispose the lease afterwards.
/// </remarks>
public sealed class Lease : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly Session _session;
    private readonly ILogger? _log;
    private readonly Func<Lease, Task> _release;
    private readonly CancellationTokenSource _lost = new();
    private readonly TaskCompletionSource _disposed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private MeshInstant _guaranteedUntil = MeshInstant.Never; // set when the lease is revoked
    private Task? _notifying;

    internal Lease(string name, long fence, long attempt, Session session, ILogger? log, Func<Lease, Task> release)
    {
        (Name, Fence, Attempt, _session, _log, _release) = (name, fence, attempt, session, log, release);
        Lost = _lost.Token;
    }

    /// <summary>The name of the lease.</summary>
    public string Name { get; }

    /// <summary>A fencing token: higher than that of every earlier holder.</summary>
    /// <remarks>
    /// Store it with the data that you write, and reject writes with a lower one. Only this protects the data from a holder that was paused after it checked its lease and before it wrote.
    /// </remarks>
    public long Fence { get; }

    /// <summary>Canceled when the lease expires, is revoked or is released, or when its node stops.</summary>
    public CancellationToken Lost { get; }

    /// <summary>Whether the lease is held at this moment. Checks the clock, so it is correct even if <see cref="Lost"/> is not canceled yet, for example after a pause of the process.</summary>
    public bool IsHeld => Volatile.Read(ref _notifying) is null && !Lost.IsCancellationRequested && _session.IsValid;

    /// <summary>The number of the attempt within the session.</summary>
    internal long Attempt { get; }

    /// <summary>Whether an operator or a program has revoked the lease.</summary>
    internal bool WasRevoked { get; set; }

    /// <summary>Whether its user disposed it while it was held.</summary>
    internal bool WasReleased { get; private set; }

    /// <summary>Whether it has ended, and not by its user.</summary>
    internal bool WasLost => !IsHeld && !WasReleased;

    /// <summary>Whether it was disposed after its expiry, and before the end of its session revoked it.</summary>
    internal bool HasExpiredUnreported { get; private set; }

    /// <summary>Whether Chirps still needs the lease after the work that uses it. Disposing it then has no effect while it is held.</summary>
    internal bool IsLent { get; set; }

    /// <summary>Whether the voters have not renewed its session in time.</summary>
    internal bool HasExpired => !_session.IsValid;

    /// <summary>The lease time that the last renewal has granted.</summary>
    internal TimeSpan Time => _session.Time;

    /// <summary>The promised time: how long no other process can hold the lease, unless it is disposed. Continues to count down after a revocation.</summary>
    internal TimeSpan Left
    {
        get
        {
            lock (_gate)
            {
                return Disposed.IsCompleted ? TimeSpan.Zero : _session.LeftUntil(_guaranteedUntil);
            }
        }
    }

    /// <summary>Completes when the lease is no longer in use, which is before the voters have released it.</summary>
    internal Task Disposed => _disposed.Task;

    /// <summary>Releases the lease. When this returns, the next one in line has it. If no leader can be reached, that takes slightly longer.</summary>
    public ValueTask DisposeAsync()
    {
        var isHeld = IsHeld;
        if ((IsLent && isHeld) || !_disposed.TrySetResult())
        {
            return default;
        }

        WasReleased = isHeld;
        var notifying = Revoke();
        HasExpiredUnreported = !isHeld && notifying is not null;

        // After a revocation, this call can come from a callback of Lost, which must not wait for itself. Without callbacks, a caller that blocks needs no thread of the pool.
        var release = notifying is { IsCompleted: false } ? ReleaseAfterAsync(notifying) : _release(this);
        _ = Task.WhenAll(release, _notifying!).ContinueWith(
            static (_, source) => ((IDisposable)source!).Dispose(), _lost, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        return new(release);
    }

    /// <summary>Tells the user to stop, and releases the lease when the promised time is over, unless the user disposes it earlier.</summary>
    internal void Abandon()
    {
        _ = Revoke();
        _ = DisposeWhenDueAsync();
    }

    /// <summary>Cancels <see cref="Lost"/>, and stops extending the promised time.</summary>
    /// <returns>The callbacks of <see cref="Lost"/>, which run on the thread pool; <see langword="null"/> if the lease was revoked before.</returns>
    internal Task? Revoke() => Revoke(static lost => lost.CancelAsync());

    /// <summary>Cancels <see cref="Lost"/> and the tokens that are linked to it, without the thread pool.</summary>
    /// <returns><see langword="false"/> if the lease was revoked before.</returns>
    internal bool Expire() => Revoke(Watchdog.CancelAsync) is not null;

    private Task? Revoke(Func<CancellationTokenSource, Task> cancel)
    {
        lock (_gate)
        {
            if (_notifying is not null)
            {
                return null;
            }

            _guaranteedUntil = _session.Until;
            _notifying = cancel(_lost);
            GuardedCancellation.Observe(_notifying, _log);
            return _notifying;
        }
    }

    /// <summary>A callback that throws must not prevent the release.</summary>
    private async Task ReleaseAfterAsync(Task notifying)
    {
        await notifying.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _release(this).ConfigureAwait(false);
    }

    private async Task DisposeWhenDueAsync()
    {
        for (var left = Left; left > TimeSpan.Zero; left = Left)
        {
            await Disposed.WaitAsync(left + TimeSpan.FromMilliseconds(1), _session.Lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await DisposeAsync().ConfigureAwait(false);
    }
}
