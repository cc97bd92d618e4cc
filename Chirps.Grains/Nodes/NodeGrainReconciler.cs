using System.Collections.Concurrent;
using Chirps.Grains.Cluster;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Grains.Nodes;

/// <summary>
/// Keeps one <see cref="NodeGrain"/> active for each member, on the silo that reports on it. Membership events drive it, so a stable mesh causes no grain calls. Any thread.
/// </summary>
/// <remarks>A silo moves and deactivates only its own activations. So a silo that is cut off from the mesh, and considers itself the observer, cannot take those of the others.</remarks>
internal sealed partial class NodeGrainReconciler(IMeshNode node, ClusterView view, NodeLocator locator, IGrainFactory grains, IServiceProvider services, ILogger<NodeGrainReconciler> log) : IPublisher
{
    /// <summary>The pause before each pass. It combines bursts of events, and lets a new activation answer its first calls.</summary>
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    /// <summary>How long a pass waits for activations. A call through a dead silo fails only after 30 s.</summary>
    private static readonly TimeSpan _activationTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The interval of passes while work remains, or while there are dead or left members. The node forgets those without an event.</summary>
    private static readonly TimeSpan _recheckInterval = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<IGrainContext, string> _activations = new();
    private readonly ChangeSignal _changed = new();

    /// <summary>Records an activation on this silo.</summary>
    public void Add(IGrainContext activation)
    {
        _activations[activation] = activation.GrainId.Key.ToString()!;
        _changed.Raise();
    }

    /// <summary>Records the end of an activation on this silo.</summary>
    public void Remove(IGrainContext activation)
    {
        _ = _activations.TryRemove(activation, out _);
        _changed.Raise();
    }

    /// <summary>Requests a pass.</summary>
    public void Recheck() => _changed.Raise();

    public async Task RunAsync(CancellationToken stopping)
    {
        using var feed = node.WatchMembership();
        var following = _changed.FollowAsync(feed.Changes, stopping);
        view.OrderChanged += Recheck;
        await LoopGuard.RunAsync("The activation of node grains", ReconcileAsync, log, TimeProvider.System, stopping);
        view.OrderChanged -= Recheck;
        await following;
    }

    private async Task ReconcileAsync(CancellationToken stopping)
    {
        while (true)
        {
            var changed = _changed.Next;
            var activations = _activations.ToArray();
            await Task.Delay(_pause, stopping);

            var members = node.Membership.Members;
            var reporterOf = locator.Reporters();
            var names = members.Select(static member => member.Id.ToString()).ToHashSet();
            var ours = names.Where(name => reporterOf(new NodeId(name)) == view.Self).ToHashSet();
            var surplus = Array.FindAll(activations, activation => !ours.Contains(activation.Value));
            foreach (var (activation, name) in surplus)
            {
                Evict(activation, isMember: names.Contains(name));
            }

            string[] missing = [.. ours.Except(_activations.Values)];
            await Task.WhenAll(missing.Select(ActivateAsync));

            var isStable = surplus.Length + missing.Length == 0 && members.All(static member => member.IsPresent);
            await changed.WaitAsync(isStable ? Timeout.InfiniteTimeSpan : _recheckInterval, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static void Evict(IGrainContext activation, bool isMember)
    {
        if (isMember)
        {
            // After a deactivation, callers with a cached address would activate it here again. NodeSiloPlacement chooses the new silo.
            activation.Migrate(requestContext: null);
        }
        else
        {
            activation.Deactivate(new DeactivationReason(DeactivationReasonCode.ApplicationRequested, "The node is not a member of the mesh."));
        }
    }

    private async Task ActivateAsync(string member)
    {
        try
        {
            // Silos of every version have this method, and an older one may host the grain during an upgrade.
            var call = grains.GetGrain<INodeGrain>(GrainId.Create(NodeSiloPlacement.NodeType(services), member)).Info();
            call.Ignore();
            _ = await call.WaitAsync(_activationTimeout);
        }
        catch (Exception exception)
        {
            LogNotActivated(log, member, exception.Message);
        }
    }

    [LoggerMessage(4140, LogLevel.Debug, "The grain of member {Node} was not activated: {Why}")]
    private static partial void LogNotActivated(ILogger logger, string node, string why);
}
