using System.Diagnostics;
using Chirps.Channels.Queuing;
using Chirps.Channels.Stores;
using Chirps.Iggy.Hosting;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Backend;

/// <summary>Delays the leave of a node until no durable message is only on its temporary disk, and the members that stop with it no longer need its store.</summary>
internal sealed partial class DurableStop(
    INodeContext node, StoreLink link, Outbox outbox, IggyHost? host, TimeSpan shutdownTimeout, TimeProvider time, CancellationToken stopped)
{
    private static readonly TimeSpan _pollPause = TimeSpan.FromMilliseconds(20);

    /// <summary>How long a lasting node sends its outbox. It may never start again, as after a scale-down.</summary>
    private static readonly TimeSpan _flushTime = TimeSpan.FromSeconds(5);

    /// <summary>Within this time, a member that was told to stop together with this node has published that.</summary>
    private static readonly TimeSpan _noticeTime = TimeSpan.FromMilliseconds(300);

    private TimeSpan _waited; // a node can be told to leave twice: by an operator, and then by its host
    private bool _hasWaited;

    private long AtRisk => node.Disk == DiskKind.Temporary ? outbox.Count : 0;

    /// <summary>Waits until the store has moved and the outbox is empty, or the time is up. Does not throw, because the node must still leave.</summary>
    /// <param name="cancellationToken">The limit of a host that stops. A leave without one waits for the whole shutdown time.</param>
    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        await WaitForOthersAsync(cancellationToken).ConfigureAwait(false);
        if (!Interlocked.Exchange(ref _hasWaited, true))
        {
            await LingerAsync(cancellationToken).ConfigureAwait(false);
            host?.WarnIfAbandoning();
        }
    }

    /// <summary>Reports the messages that remain in the outbox. The publisher must have stopped.</summary>
    public static void ReportRemaining(Outbox outbox, DiskKind disk, ILogger log)
    {
        if (outbox.Count == 0)
        {
            return;
        }

        if (disk == DiskKind.Temporary)
        {
            LogLost(log, outbox.Count);
        }
        else
        {
            LogLeft(log, outbox.Count);
        }
    }

    private async Task WaitForOthersAsync(CancellationToken cancellationToken)
    {
        var hasMoved = false;
        while (HasTime(_waited, cancellationToken))
        {
            var isMoving = host?.HasPendingMove == true;
            hasMoved |= isMoving;

            // Readers store their last progress at the new host, which this node cannot find after it has left.
            var awaitsHost = hasMoved && !link.IsConnected && MeshHosting.Of(node).Servers.Count > 0;
            if (!isMoving && !awaitsHost && AtRisk == 0)
            {
                return;
            }

            var started = time.GetTimestamp();
            await Task.Delay(_pollPause, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _waited += time.GetElapsedTime(started);
        }
    }

    /// <summary>Uses the system's clock, so that a stop does not depend on a test that has replaced the host's.</summary>
    private async Task LingerAsync(CancellationToken cancellationToken)
    {
        var lingered = Stopwatch.StartNew();
        while (HasTime(_waited + lingered.Elapsed, cancellationToken) && (IsFlushing(lingered.Elapsed) || HasStoppingUsers(lingered.Elapsed)))
        {
            await Task.Delay(_pollPause, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private bool HasTime(TimeSpan waited, CancellationToken cancellationToken)
        => !stopped.IsCancellationRequested && !cancellationToken.IsCancellationRequested && (shutdownTimeout < TimeSpan.Zero || waited < shutdownTimeout);

    private bool IsFlushing(TimeSpan lingered) => lingered < _flushTime && link.IsConnected && outbox.Count > 0;

    /// <summary>Without the store, their running handlers would be canceled, and their last progress lost.</summary>
    private bool HasStoppingUsers(TimeSpan lingered)
    {
        if (link.Host != node.Self || !link.IsConnected)
        {
            return false;
        }

        var mesh = MeshHosting.Of(node);
        var stopping = mesh.Candidates.Where(one => one.IsStopping || lingered < _noticeTime).Select(static one => one.Member);
        return mesh.Users.Any(user => user.Host == node.Self && stopping.Contains(user.Member));
    }

    [LoggerMessage(3293, LogLevel.Error, "This node stops before a server has taken the messages in its outbox. Durable messages lost with its temporary disk: {Count}")]
    private static partial void LogLost(ILogger logger, long count);

    [LoggerMessage(3286, LogLevel.Warning, "This node stops with {Count} durable messages in its outbox. They are sent only when it starts again with this disk")]
    private static partial void LogLeft(ILogger logger, long count);
}
