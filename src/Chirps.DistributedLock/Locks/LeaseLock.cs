using Medallion.Threading;

namespace Chirps.DistributedLock.Locks;

/// <summary>A lock that is held while its lease is. Not reentrant. Thread-safe.</summary>
/// <remarks>The synchronous methods wait directly for the tasks of <see cref="ILeases"/>, which complete without the thread pool. An await in between would need it.</remarks>
internal sealed class LeaseLock(ILeases leases, Lazy<Task> founded, string name) : IDistributedLock
{
    public string Name => name;

    public IDistributedSynchronizationHandle Acquire(TimeSpan? timeout = null, CancellationToken cancellationToken = default)
        => TryAcquire(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken) ?? throw TimedOut(timeout);

    public IDistributedSynchronizationHandle? TryAcquire(TimeSpan timeout = default, CancellationToken cancellationToken = default)
    {
        Check(timeout);
        Task.WaitAny([founded.Value], cancellationToken);
        return HandleOf(AskAsync(timeout, cancellationToken).GetAwaiter().GetResult());
    }

    public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default)
        => WaitOrThrowAsync(Check(timeout ?? Timeout.InfiniteTimeSpan), cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default)
        => WaitAsync(Check(timeout), cancellationToken);

    /// <summary>Accepts the same range as the other providers of DistributedLock.</summary>
    private static TimeSpan Check(TimeSpan timeout) => timeout == Timeout.InfiniteTimeSpan || timeout.TotalMilliseconds is >= 0 and <= int.MaxValue
        ? timeout
        : throw new ArgumentOutOfRangeException(nameof(timeout), timeout, "Use zero to 24 days, or Timeout.InfiniteTimeSpan.");

    private static LeaseHandle? HandleOf(Lease? lease) => lease is null ? null : new LeaseHandle(lease);

    private TimeoutException TimedOut(TimeSpan? timeout) => new($"The lock '{name}' was not acquired within {timeout}: it is held, or no majority of the voters can be reached.");

    private async ValueTask<IDistributedSynchronizationHandle> WaitOrThrowAsync(TimeSpan timeout, CancellationToken cancellationToken)
        => await WaitAsync(timeout, cancellationToken).ConfigureAwait(false) ?? throw TimedOut(timeout);

    private async ValueTask<IDistributedSynchronizationHandle?> WaitAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        // If that wait has failed, the acquisition fails for the same reason, or works by now.
        await founded.Value.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        return HandleOf(await AskAsync(timeout, cancellationToken).ConfigureAwait(false));
    }

    private Task<Lease?> AskAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (timeout == Timeout.InfiniteTimeSpan)
        {
            return leases.AcquireAsync(name, cancellationToken)!;
        }

        return leases.TryAcquireAsync(name, timeout, cancellationToken);
    }
}
