using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Grains.Cluster;

/// <summary>Synchronizes the subscriptions and the observer between the silos of an Orleans cluster. Any thread.</summary>
internal sealed partial class ClusterLink(
    ClusterView view, SubscriptionTable subscriptions, TableCopy copy, TopicAnnouncements announcements, INodeContext node, ClusterServiceClient client, NodePresenceProbe probe,
    ILogger<ClusterLink> log) : IDisposable
{
    /// <summary>How long another silo may take to answer.</summary>
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(2);

    /// <summary>Longer, because the order of a stream is lost if the wait is given up.</summary>
    private static readonly TimeSpan _flushTimeout = TimeSpan.FromSeconds(10);

    private const int FlushesMax = 30;

    private static readonly TimeSpan _period = TimeSpan.FromSeconds(1);

    /// <summary>The period while there is no other silo: a new one begins the handshake.</summary>
    private static readonly TimeSpan _alonePeriod = TimeSpan.FromSeconds(5);

    private readonly SplitMeshWatch _split = new(node, TimeProvider.System, log);
    private readonly TaskCompletionSource _synced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stopping = new();
    private Task _running = Task.CompletedTask;

    /// <summary>Raised when another silo has published messages to all nodes to the cluster.</summary>
    public event Action<IReadOnlySet<Guid>>? PassedOnByOther;

    /// <summary>The messages to all nodes that this silo has published to the cluster.</summary>
    public PassedOnIds PassedOn { get; } = new();

    /// <summary>Completes when this silo has asked the others what they know.</summary>
    public Task Synced => _synced.Task;

    /// <inheritdoc cref="TableCopy.Loaded"/>
    public Task Loaded => copy.Loaded;

    /// <summary>Returns what this silo sends to another one when they meet.</summary>
    public async Task<SiloHandshake> HandshakeForAsync(SiloAddress other) => await copy.OfferAsync(other, new(view.Self, null, 0, [])) with { Observer = view.Observer, Term = view.Term };

    /// <inheritdoc cref="MeshNodeService.Dispose" />
    public void Dispose() => _stopping.Cancel();

    /// <summary>Asks the other silos what they know, and starts to watch which are alive. Called once the silo is active.</summary>
    public async Task StartAsync()
    {
        // Handshakes first: without the other silos' answers, this one would consider itself the observer.
        await HandshakeWithNewSilosAsync();
        view.OrderChanged += AnnounceIfObserver;
        view.Refresh();
        copy.Refresh();
        _synced.TrySetResult();
        _running = Task.WhenAll(
            Task.Run(() => LoopGuard.RunAsync("The watch for members of the mesh", WatchMeshAsync, log, TimeProvider.System, _stopping.Token), CancellationToken.None),
            Task.Run(() => LoopGuard.RunAsync("The watch for other silos", WatchSilosAsync, log, TimeProvider.System, _stopping.Token), CancellationToken.None));
    }

    /// <summary>Stops watching.</summary>
    public async Task StopAsync()
    {
        view.OrderChanged -= AnnounceIfObserver;
        copy.Dispose();
        await _stopping.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Asks the active silos that have not reported their node yet.</summary>
    public Task HandshakeWithNewSilosAsync() => Task.WhenAll(copy.Unmet.Select(HandshakeAsync));

    /// <summary>Handles another silo's report of the messages that it has published.</summary>
    public void OnPassedOn(Guid[] ids) => PassedOnByOther?.Invoke(ids.ToHashSet());

    /// <summary>Applies what another silo knows.</summary>
    public void Apply(SiloHandshake handshake)
    {
        view.Add(handshake.Sender);
        copy.Apply(handshake);
        if (handshake.Observer is { } observer)
        {
            view.Accept(observer, handshake.Term);
        }
    }

    /// <summary>Stores an entry here and on the other silos. If it changes who subscribes, completes when all live silos have it, and have announced its topic.</summary>
    /// <returns>The silos that do not have it yet: those that the mesh considers dead, or that did not answer.</returns>
    public async Task<IReadOnlyCollection<SiloAddress>> PublishAsync(SubscriptionEntry entry)
    {
        var isChanged = (subscriptions.Find(entry.Key)?.Consumers ?? 0) != entry.Consumers;
        subscriptions.Put(entry);
        var puts = Task.WhenAll(view.Others.Select(async card => view.IsAlive(card) && await PutAsync(card, entry) ? null : RecordMissed(card.Silo, entry.Key, isChanged)));
        await (isChanged && entry.IsOfMesh ? announcements.WaitAsync(entry.Stream) : Task.CompletedTask);
        return isChanged ? [.. (await puts).OfType<SiloAddress>()] : [];
    }

    /// <summary>Lets another silo deliver events.</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="events">The events.</param>
    /// <param name="waitsForRoom">Whether to wait for a live silo as long as Orleans does. One that answers late has the events all the same, so giving up repeats them.</param>
    /// <returns>The silo that delivers them; null when none can.</returns>
    public async Task<SiloAddress?> TryForwardAsync(StreamId stream, object[] events, bool waitsForRoom)
    {
        foreach (var card in view.Order.Where(card => card != view.Self && RefusesWhileStopping(card)))
        {
            var answer = AskAsync(card.Silo, service => service.Deliver(stream, events), Timeout.InfiniteTimeSpan);
            do
            {
                await ((Task)answer.WaitAsync(_timeout)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            while (!answer.IsCompleted && waitsForRoom && view.IsAlive(card));

            if (answer.IsCompleted && await answer)
            {
                return card.Silo;
            }
        }

        return null;
    }

    /// <summary>Waits until another silo has delivered what it accepted for this one, as long as its subscriptions are receiving it.</summary>
    public async Task FlushAsync(SiloAddress silo, StreamId stream)
    {
        // Each answer takes a second at most. A silo of 0.2.0 answers at once, and one that does not answer is not asked again.
        for (var asked = 0; asked < FlushesMax && await AskAsync(silo, async service => (bool?)await service.Deliver(stream, []), _flushTimeout) == false; asked++)
        {
        }
    }

    /// <summary>A silo of 0.3.0 or older accepts forwarded events while it stops, and then loses them.</summary>
    private bool RefusesWhileStopping(SiloInfo card) => !MemberVersion.IsAtMost03(node.ClusterState.Of(card.Node.ToMemberId()));

    private async Task WatchMeshAsync(CancellationToken stopping)
    {
        using var feed = node.WatchMembership();
        while (await feed.Changes.WaitToReadAsync(stopping))
        {
            while (feed.Changes.TryRead(out _))
            {
                // Only the current state of the members matters.
            }

            view.Refresh();
        }
    }

    private async Task WatchSilosAsync(CancellationToken stopping)
    {
        using var timer = new PeriodicTimer(_period);
        while (await timer.WaitForNextTickAsync(stopping))
        {
            await HandshakeWithNewSilosAsync();
            copy.Refresh();
            view.Refresh();
            await _split.CheckAsync(view.Others, card => AskAsync(card.Silo, static service => Completes(service.Published([]))));
            timer.Period = view.Others.Length + view.Unknown.Length > 0 ? _period : _alonePeriod;
            // Repeated, because a silo that missed it does not report that.
            AnnounceIfObserver();
            if (PassedOn.Take() is { Length: > 0 } published)
            {
                _ = Task.WhenAll(view.Others.Select(card => AskAsync(card.Silo, service => Completes(service.Published(published)))));
            }
        }
    }

    private async Task HandshakeAsync(SiloAddress other)
    {
        if (await AskAsync(other, ExchangeAsync))
        {
            return;
        }

        if (await probe.LacksNodeAsync(other, _timeout))
        {
            view.AddWithoutNode(other);
            return;
        }

        // Too busy, or of 0.1.0, which has neither this service nor a table: the handshake is repeated.
        var isNodeUnknown = view.AddUnresponsive(other);
        if (isNodeUnknown && await node.KnowsOlderMemberAsync(CancellationToken.None))
        {
            copy.Received(other, isComplete: false);
        }

        // A late answer counts too, because an older silo sends its whole table in it.
        async Task<bool> ExchangeAsync(IClusterService service)
        {
            Apply(await service.Handshake(await HandshakeForAsync(other)));
            return true;
        }
    }

    private Task<bool> PutAsync(SiloInfo card, SubscriptionEntry entry) => AskAsync(card.Silo, service => CallingSilo.CallAsync(view.Self.Silo, () => service.Put(entry)));

    private SiloAddress RecordMissed(SiloAddress silo, string key, bool isChanged)
    {
        copy.Resend(silo, key, isChanged);
        return silo;
    }

    private static async Task<bool> Completes(Task call)
    {
        await call;
        return true;
    }

    /// <summary>Announces this silo if it is the observer. Also to silos that it considers dead, because it may be wrong, and they may consider themselves the observer.</summary>
    private void AnnounceIfObserver()
    {
        if (view.IsObserver)
        {
            foreach (var card in view.Others)
            {
                _ = AskAsync(card.Silo, service => Completes(service.Observe(view.Self, view.Term)));
            }
        }
    }

    private async Task<TAnswer?> AskAsync<TAnswer>(SiloAddress silo, Func<IClusterService, Task<TAnswer>> question, TimeSpan? timeout = null)
    {
        try
        {
            return await question(client.At(silo)).WaitAsync(timeout ?? _timeout);
        }
        catch (Exception exception)
        {
            LogNotMet(log, silo, exception.Message);
            return default;
        }
    }

    [LoggerMessage(4121, LogLevel.Debug, "Silo {Silo} did not answer: {Why}")]
    private static partial void LogNotMet(ILogger logger, SiloAddress silo, string why);
}
