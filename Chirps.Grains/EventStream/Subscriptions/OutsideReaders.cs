using Chirps.Channels.Groups;
using Chirps.Channels.Groups.Protocol;
using Chirps.Channels.Stores;
using Chirps.Channels.StreamSubscriptions;
using Chirps.Iggy.Backend;
using Orleans.Streams;

namespace Chirps.Grains.EventStream;

/// <summary>
/// The silos of another mesh that have read the provider's channel first. They take this cluster's events, and their cluster looks like one that has stopped. Thread-safe.
/// </summary>
internal sealed class OutsideReaders(DeliveryServices services)
{
    /// <summary>With the default timeout of claims, a running silo renews its session twice in this time.</summary>
    private static readonly TimeSpan _probeTime = TimeSpan.FromSeconds(2.5);

    private readonly HashSet<Guid> _told = []; // used only by TellSubscribersAsync
    private volatile string? _nodes;
    private volatile Task<bool>? _exist;

    /// <inheritdoc cref="ConsumerSettings.OnKeptOut"/>
    public void Follow(string? nodes) => (_nodes, _exist) = (nodes, Task.FromResult(nodes is not null));

    /// <summary>Returns whether there may be any. Grains can subscribe before the silo joins the group, so until then it looks into the group log.</summary>
    public Task<bool> ExistAsync()
    {
        if (_exist is null)
        {
            Interlocked.CompareExchange(ref _exist, ProbeAsync(), null);
        }

        return _exist;
    }

    /// <summary>Calls <c>OnErrorAsync</c> once for each explicit subscription that was made in this mesh.</summary>
    public Task TellSubscribersAsync(CancellationToken stopping)
    {
        if (_nodes is not { } nodes || !services.Peers.IsFirst)
        {
            _told.Clear();
            return Task.CompletedTask;
        }

        var runs = services.Explicit.Runs;
        ExplicitRecord[] untold = [.. services.Registry.Records.All().OfType<ExplicitRecord>().Where(record => !runs.IsInherited(record) && _told.Add(record.Id))];
        var options = new ParallelOptions { MaxDegreeOfParallelism = 16, CancellationToken = stopping };
        return Parallel.ForEachAsync(untold, options, async (record, cancellationToken) =>
        {
            var subscription = new Subscription(record.ToState(services.Provider)) { Record = record };
            var error = new StreamEventDeliveryFailureException(
                $"The events of stream {subscription.State.Stream} go to {nodes}, outside this mesh, until those have stopped. {GroupMember.OutsideRemedy}.");
            await services.Calls.ReportAsync(subscription, error, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        });
    }

    private async Task<bool> ProbeAsync()
    {
        using var limit = new CancellationTokenSource(_probeTime);
        try
        {
            var store = services.Reading.Source.Required();
            return await GroupProbe.FindRunningAsync(store, services.Channel, DurableChannels.ProviderGroup, IsOutside, limit.Token) is not null;
        }
        catch (Exception exception) when (exception is StoreException or OperationCanceledException)
        {
            // They may only be slow, or renew rarely. Ending their subscriptions could not be undone.
            return true;
        }

        bool IsOutside(string member) => GroupMemberId.NodeIn(services.Node, member) is null;
    }
}
