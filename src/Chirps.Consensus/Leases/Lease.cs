using Chirps.Consensus.Sessions;

namespace Chirps;

/// <summary>A lease held by this process. Dispose it to release it to the next one in line.</summary>
public sealed class Lease : IAsyncDisposable
{
    private readonly Session _session;
    private readonly Func<Lease, Task> _release;
    private readonly CancellationTokenSource _lost;
    private int _isReleased;

    internal Lease(string name, long fence, Session session, Func<Lease, Task> release)
    {
        (Name, Fence, _session, _release) = (name, fence, session, release);
        _lost = CancellationTokenSource.CreateLinkedTokenSource(session.Lost);
        Lost = _lost.Token;
    }

    /// <summary>The name of the lease.</summary>
    public string Name { get; }

    /// <summary>A fencing token: higher than that of every earlier holder.</summary>
    /// <remarks>
    /// Store it with the data that you write, and reject writes with a lower one. Only this protects the data from a holder that was paused after it checked its lease and before it wrote.
    /// </remarks>
    public long Fence { get; }

    /// <summary>Canceled when the lease is lost or released.</summary>
    public CancellationToken Lost { get; }

    /// <summary>Whether the lease is held at this moment. Checks the clock, so it is correct even if <see cref="Lost"/> is not canceled yet, for example after a pause of the process.</summary>
    public bool IsHeld => Volatile.Read(ref _isReleased) == 0 && _session.IsValid;

    /// <summary>How long the lease is held at least.</summary>
    internal TimeSpan Left => IsHeld ? _session.Left : TimeSpan.Zero;

    /// <summary>Releases the lease. When this returns, the next one in line has it. If no leader can be reached, that takes slightly longer.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isReleased, 1) == 0)
        {
            await _lost.CancelAsync().ConfigureAwait(false);
            await _release(this).ConfigureAwait(false);
            _lost.Dispose();
        }
    }
}
