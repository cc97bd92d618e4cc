using Medallion.Threading;

namespace Chirps.DistributedLock.Locks;

/// <summary>A lock that is held while its lease is. Not reentrant. Thread-safe.</summary>
internal sealed class LeaseLock(ILeases leases, Lazy<Task> founded, string name) : IDistributedLock
{
    public string Name => name;

    public IDistributedSynchronizationHandle Acquire(TimeSpan? timeout = null, CancellationToken cancellationToken = default)
        => AcquireAsync(timeout, cancellationToken).AsTask().GetAwaiter().GetResult();

    public IDistributedSynchronizationHandle? TryAcquire(TimeSpan timeout = default, CancellationToken cancellationToken = default)
        => TryAcquireAsync(timeout, cancellationToken).AsTask().GetAwaiter().GetResult();

    public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default)
        => WaitOrThrowAsync(Checked(timeout ?? Timeout.InfiniteTimeSpan), cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default)
        => WaitAsync(Checked(timeout), cancellationToken);

    /// <summary>Accepts the same range as the other providers of DistributedLock.</summary>
    private static TimeSpan Checked(TimeSpan timeout) => timeout == Timeout.InfiniteTimeSpan || timeout.TotalMilliseconds is >= 0 and <= int.MaxValue
        ? timeout
        : throw new ArgumentOutOfRangeException(nameof(timeout), timeout, "Use zero to 24 days, or Timeout.InfiniteTimeSpan.");

    private async ValueTask<IDistributedSynchronizationHandle> WaitOrThrowAsync(TimeSpan timeout, CancellationToken cancellationToken)
        => await WaitAsync(timeout, cancellationToken).ConfigureAwait(false)
            ?? throw new TimeoutException($"The lock '{name}' was not acquired within {timeout}: it is held, or no majority of the voters can be reached.");

    private async ValueTask<IDistributedSynchronizationHandle?> WaitAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        // If that wait has failed, the acquisition fails for the same reason, or works by now.
        await founded.Value.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        var lease = timeout == Timeout.InfiniteTimeSpan
            ? await leases.AcquireAsync(name, cancellationToken).ConfigureAwait(false)
            : await leases.TryAcquireAsync(name, timeout, cancellationToken).ConfigureAwait(false);
        return lease is null ? null : new LeaseHandle(lease);
    }
}
