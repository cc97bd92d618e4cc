using System.Diagnostics.Metrics;
using Chirps.Hosting.Http;
using Chirps.Node;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Hosting;

/// <summary>Starts the node of a host when it is first requested, and stops it properly. Thread-safe.</summary>
internal sealed partial class MeshNodeHost : IAsyncDisposable
{
    /// <summary>How long a node that is stopping waits for the answer of a seed.</summary>
    private static readonly TimeSpan _joinTime = TimeSpan.FromSeconds(1);

    /// <summary>How long a leave that has begun may outlast the host's shutdown time. It takes one round trip.</summary>
    private static readonly TimeSpan _leaveGrace = TimeSpan.FromMilliseconds(500);

    private readonly CancellationTokenSource _cancelling = new();
    private readonly Lazy<MeshNode> _node;
    private readonly ManagementServer _management;
    private readonly StopPlan _stop;
    private readonly ILogger<MeshNodeHost> _logger;

    public MeshNodeHost(
        MeshOptions options,
        IMeterFactory meters,
        RepeatedWarnings loggers,
        TimeProvider wallClock,
        IBackendFactory storing,
        IEnumerable<InitialKeyValue> keyValues,
        ManagementServer management,
        StopPlan stop,
        IHostApplicationLifetime? lifetime = null)
    {
        (_management, _stop) = (management, stop);
        _logger = loggers.CreateLogger<MeshNodeHost>();
        _node = new Lazy<MeshNode>(() =>
        {
            // Not a hosted service: the constructor of any other one can request the node, and wait here for its certificate.
            management.Start();
            var node = MeshNode.Start(options, storing, meters, loggers, wallClock, lifetime?.ApplicationStarted, _cancelling.Token);
            if (MemberLabels.Of(options.Mesh) is { IsEmpty: false } labels)
            {
                _ = node.SetReservedAsync(MemberLabels.Key, labels.Encode(), CancellationToken.None);
            }

            foreach (var (key, value) in keyValues)
            {
                _ = node.SetReservedAsync(key, value, CancellationToken.None);
            }

            management.Attach(node);
            stop.Add(ShutdownPhase.HandOver, limit => HandOverAsync(node, limit));
            stop.Add(ShutdownPhase.Leave, limit => LeaveAsync(node, limit));
            return node;
        });
    }

    /// <summary>The node. Starting it takes some tens of milliseconds; joining the mesh continues in the background.</summary>
    /// <inheritdoc cref="MeshNode.StartAsync" path="/exception" />
    public MeshNode Node => _node.Value;

    /// <summary>Cancels a start that is waiting, for example for the certificate of an invited node.</summary>
    public void CancelStart() => _cancelling.Cancel();

    /// <summary>Runs the <see cref="StopPlan"/> and stops the node, if it was started. Its outbox stays open. Can be repeated.</summary>
    /// <param name="cancellationToken">Stops waiting for the other members, which then detect the node as dead.</param>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        if (!_node.IsValueCreated)
        {
            return;
        }

        try
        {
            await _stop.RunAsync(ShutdownPhase.Leave, cancellationToken).ConfigureAwait(false);

            // After the leave, so that a slow reader cannot use up the time for it.
            await _node.Value.Streams.DrainAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        finally
        {
            await _management.DisposeAsync().ConfigureAwait(false);
            await _node.Value.StopAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Stops the node, closes its outbox, and releases its data directory. Can be repeated.</summary>
    /// <inheritdoc cref="StopAsync" path="/param" />
    public async Task CloseAsync(CancellationToken cancellationToken)
    {
        try
        {
            await StopAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            await DisposeAsync().ConfigureAwait(false);
        }
    }

    public ValueTask DisposeAsync() => _node.IsValueCreated ? _node.Value.DisposeAsync() : ValueTask.CompletedTask;

    private static async Task HandOverAsync(MeshNode node, CancellationToken limit)
    {
        // A pending join could arrive after the leave message, and the other members would then see a dead member.
        await node.Joined.WaitAsync(_joinTime, limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // A caller that learns of the leave before its answer gives up the request.
        await Task.WhenAll(node.HandOverAsync(limit), node.SettleSendsAsync(limit)).ConfigureAwait(false);
    }

    private async Task LeaveAsync(MeshNode node, CancellationToken limit)
    {
        try
        {
            await node.DepartAsync(limit).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            if (!await node.ConfirmLeaveAsync(_leaveGrace).ConfigureAwait(false))
            {
                LogLeaveCut(_logger);
            }
        }
    }

    [LoggerMessage(2014, LogLevel.Warning, "The node stopped before all members had confirmed its leave. Those that have not received it will declare the node dead")]
    private static partial void LogLeaveCut(ILogger logger);
}
