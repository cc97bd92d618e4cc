using System.Diagnostics;

namespace Chirps.Node;

/// <content>How a node leaves the mesh.</content>
public sealed partial class MeshNode
{
    /// <summary>How long a stopping node waits for acknowledgements. A peer that is silent for this long is declared dead, and learns from that of what it has missed.</summary>
    private static readonly TimeSpan _settleTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan _settlePause = TimeSpan.FromMilliseconds(2);

    /// <summary>Set by an explicit leave, and by the disposal. A node that only stops with its host still queues Durable messages.</summary>
    private volatile bool _refusesDurable;

    /// <inheritdoc />
    public async Task LeaveAsync(CancellationToken cancellationToken = default)
    {
        await HandOverAsync(cancellationToken).ConfigureAwait(false);
        _refusesDurable = true;
        await DepartAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Passes the duties of this node to other members. The first half of <see cref="LeaveAsync"/>.</summary>
    internal Task HandOverAsync(CancellationToken cancellationToken) => IsStopped ? Task.CompletedTask : Task.WhenAll(_handovers.Select(handOver => handOver(cancellationToken)));

    /// <summary>Waits for messages whose senders have not: answers, and reports of missed messages too. Does not throw.</summary>
    internal async Task SettleSendsAsync(CancellationToken cancellationToken)
    {
        var start = Stopwatch.GetTimestamp();
        while ((_missedEmits.HasUntold || _connections.HasPendingData) && !_leaving && !cancellationToken.IsCancellationRequested && Stopwatch.GetElapsedTime(start) < _settleTimeout)
        {
            await Task.Delay(_settlePause, CancellationToken.None).ConfigureAwait(false);
        }
    }

    /// <summary>Tells the other members that this node leaves. The second half of <see cref="LeaveAsync"/>.</summary>
    internal async Task DepartAsync(CancellationToken cancellationToken)
    {
        if (IsStopped)
        {
            return; // the data directory may belong to another process by now
        }

        _leaving = true;
        _bootstrap.Save(Membership);
        while (!_loop.TryPost((engine, now) => engine.Leave(now)) && !_loop.Left.IsCompleted)
        {
            await Task.Delay(_retryPause, cancellationToken).ConfigureAwait(false);
        }

        await EndWhenLeftAsync().WaitAsync(cancellationToken).ConfigureAwait(false);

        async Task EndWhenLeftAsync()
        {
            await _loop.Left.ConfigureAwait(false);
            _ended.CancelGuarded();
            _connections.Stop();
        }
    }

    /// <summary>Waits for the end of a leave whose caller has stopped waiting.</summary>
    /// <returns>Whether it has begun, and has ended within that time.</returns>
    internal async Task<bool> ConfirmLeaveAsync(TimeSpan timeout)
    {
        if (_leaving)
        {
            await _loop.Left.WaitAsync(timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return _loop.Left.IsCompleted;
    }
}
