using Medallion.Threading;

namespace Chirps.DistributedLock.Locks;

/// <summary>A held lock. It may be disposed more than once. Thread-safe.</summary>
internal sealed class LeaseHandle : IDistributedSynchronizationHandle
{
    private readonly Lease _lease;

    /// <summary>Unlike <see cref="Lease.Lost"/>, it is not canceled by a release. Its callbacks run with those of the lease, which need no thread pool and may dispose of the handle.</summary>
    private readonly CancellationTokenSource _lost = new();

    private readonly CancellationTokenRegistration _watching;
    private volatile bool _isDisposed;

    public LeaseHandle(Lease lease)
    {
        _lease = lease;
        _watching = lease.Lost.UnsafeRegister(static lost => ((CancellationTokenSource)lost!).Cancel(), _lost);
    }

    public CancellationToken HandleLostToken
    {
        get
        {
            // After a pause of the process, the clock tells of the loss before the lease's token does.
            var isHeld = _lease.IsHeld;
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return isHeld ? _lost.Token : new CancellationToken(canceled: true);
        }
    }

    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    public ValueTask DisposeAsync()
    {
        _isDisposed = true;
        _watching.Unregister();
        return _lease.DisposeAsync();
    }
}
