using Chirps.Channels.DeadLetters;
using Chirps.Channels.Groups;
using Chirps.Channels.Groups.Protocol;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Publishing;
using Chirps.Channels.Queuing;
using Chirps.Channels.Reading;
using Chirps.Channels.Seeds;
using Chirps.Channels.Steering;
using Chirps.Channels.Stores;
using Chirps.Channels.Subscribing;
using Chirps.Channels.Timed;
using Chirps.Engine.Membership;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Hosting;
using Chirps.Iggy.Hosting.Core;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Backend;

/// <summary>The durable messages of one node: publishes them to a store, and reads them. The mesh hosts the store unless one is configured.</summary>
internal sealed class ChannelBackend(
    INodeContext node, StoreLink link, OutboxFeeds feeds, ReadServices reading, ReaderNames names, StoreHostSettings hosting, TimeProvider time, ILoggerFactory loggers)
    : IStoringBackend
{
    private static readonly TimeSpan _discoveryPause = TimeSpan.FromMilliseconds(20);

    private readonly MessageClock _clock = new(time);
    private readonly AbsentTargets _absent = new(node);
    private readonly Lock _opening = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly TemporaryStore _temporary = new(node, hosting.ShutdownTimeout, time, loggers.CreateLogger(LogCategories.Host));
    private volatile DurablePublisher? _publisher;
    private DurableMetrics? _metrics;
    private Lazy<HostMetrics>? _hostMetrics;
    private Task _waiting = Task.CompletedTask;
    private Task _unusedStore = Task.CompletedTask;
    private long _startedAt;
    private bool _isClosed;
    private Task? _stopped;
    private OwnCandidacy? _candidacy;
    private IggyHost? _host;
    private volatile DurableStop? _stop;
    private Outbox? _outbox;
    private RefusedMessages? _refused;
    private OutboxSender? _sender;
    private OutboxWatch? _outboxWatch;
    private ChannelReader? _reader;
    private ReaderNameWatch? _names;
    private OrphanedOutboxes? _orphans;
    private StoreNotifications? _notifications;
    private GuardedLoop? _seeds;

    public string Name => IggyOptions.BackendName;

    /// <inheritdoc />
    public HealthCheck Health
    {
        get
        {
            var status = Status;

            // All nodes share the partitions. If one damaged partition made them not ready, it would take all of them out of service.
            // Likewise, replaceable nodes have no outbox, or a small one, and all lose their store together.
            var isReady = status.IsReady || node.Options.Mesh.Seeds.AreInStore;
            return new HealthCheck(Name, isReady, status.Problem ?? _temporary.RiskOf(status.Host) ?? "ok") { IsDegraded = status.Problem is not null };
        }
    }

    /// <inheritdoc />
    bool IStoringBackend.KnowsFormerMembers => true;

    /// <inheritdoc />
    bool IStoringBackend.HasOutbox => true;

    /// <summary>The connection to the server.</summary>
    internal StoreLink Link => link;

    /// <summary>Tells the members about changed channels.</summary>
    internal ChannelNotices Notices { get; } = new(node, link, reading);

    /// <inheritdoc cref="WorkInquiry"/>
    internal WorkInquiry Inquiry { get; } = new(node, reading);

    internal DeadLetterCounter DeadLetters { get; } = new();

    internal DelayedMessages Delayed => LazyInitializer.EnsureInitialized(ref field, () => new DelayedMessages(this));

    /// <summary>The services of all readers.</summary>
    internal ReadServices Reading => reading;

    internal IggyOptions Options => node.Options.Backends.Iggy;

    internal TimeSpan KeepHandled => node.Options.Backends.Postgres.KeepHandled;

    internal int PayloadBytesMax => node.Options.Limits.PayloadBytesMax(Profile.Durable);

    internal MemberId Self => node.Self;

    internal MembershipView Membership => node.Membership;

    /// <summary>Whether the mesh may have a live node of version 0.3 or older.</summary>
    internal bool HasOlderNodes => node.HasOlderNodes();

    /// <summary>Removes inboxes of nodes that are gone. Exposed for tests.</summary>
    internal InboxCleaner? Cleaner { get; private set; }

    /// <summary><see langword="null"/> until durable messages are used.</summary>
    internal StoreWatch? StoreWatch { get; private set; }

    /// <summary>Exposed for tests.</summary>
    internal OwedWorkWatch? Owed { get; private set; }

    /// <summary><see langword="null"/> until durable messages are used.</summary>
    internal OutboxPrecedence? Precedence { get; private set; }

    /// <summary>The logger of the readers.</summary>
    internal ILogger Log { get; } = loggers.CreateLogger(LogCategories.Readers);

    /// <summary>The default timeout of a request.</summary>
    internal TimeSpan RequestTimeout => node.Options.Backends.Iggy.SendTimeout;

    /// <summary>The known members, including this node.</summary>
    internal IEnumerable<MemberId> Members => node.Membership.Members.Select(member => member.Id);

    /// <summary>The members that have died or left.</summary>
    internal IEnumerable<MemberId> GoneMembers => node.Membership.Members.Where(static member => member.Status is MemberStatus.Dead or MemberStatus.Left).Select(static member => member.Id);

    /// <summary>The current status of the server and the outbox.</summary>
    internal DurableStatus Status
    {
        get
        {
            if (!IsOpen)
            {
                return new DurableStatus(false, null, default, link.Stream, new OutboxReport(0, 0, node.Options.Backends.Iggy.OutboxMessages, node.Options.Backends.Iggy.OutboxBytes));
            }

            var outbox = _outbox?.Report ?? new OutboxReport(0, 0, 0, 0);
            if (_refused is { Count: > 0 and var kept } refused)
            {
                outbox = outbox with { Refused = kept, RefusedDirectory = refused.Directory };
            }

            var problems = string.Join("; ", new[] { ExplainSending(outbox), _host?.Loss, StoreWatch?.Problem, reading.Health.Text }.OfType<string>());
            var caveat = link.Caveat ?? _temporary.RiskOf(link.Host);
            return new DurableStatus(link.IsConnected, link.Address, link.Host, link.Stream, outbox)
            {
                Problem = problems.Length > 0 ? problems : null,
                Caveat = caveat,
                IsPostgres = node.Options.Backends.Postgres.IsUsed,
            };
        }
    }

    /// <summary>Whether durable messages are used, as far as this node knows. Until then, it does not look for a server and writes nothing to its disk.</summary>
    internal bool IsOpen => _publisher is not null;

    /// <summary>Whether its stop has begun.</summary>
    internal bool IsStopping => _stopping.IsCancellationRequested;

    /// <summary>The host of the embedded server; <see langword="null"/> if this node may not host, or durable messages are not used.</summary>
    internal IggyHost? Host => _host;

    private bool MayHost => !link.IsConfigured && Options.Host;

    /// <summary>Whether this node has only just started, and may be about to connect to a store.</summary>
    private bool IsConnecting => IsOpen ? link.AwaitsFirstConnection : time.GetElapsedTime(_startedAt) < StoreLink.StartTimeout && IsDiscovering;

    /// <summary>Whether this node is about to learn of a server, or that the mesh uses none.</summary>
    private bool IsDiscovering => IsOpen
        ? link is { Store: null, Misconfiguration: null } && (link.IsBeginning || time.GetElapsedTime(_startedAt) < StoreLink.StartTimeout)
        : FirstUse.IsPossible(node, time.GetUtcNow());

    public void Start()
    {
        // Register all instruments at startup, because alerts refer to them.
        _metrics = new DurableMetrics(
            node.Metrics,
            () => _outbox,
            () => _refused?.Count ?? 0,
            () => _reader?.Lag(inbox: true) ?? 0,
            () => _reader?.Lag(inbox: false) ?? 0,
            () => _reader?.Waiting ?? 0,
            () => _reader?.Bytes ?? 0);
        node.Metrics.Gauge(
            "chirps.durable.problems",
            "{problem}",
            "Problems that stop durable messages on this node. /readyz names them.",
            () => (IsOpen && (link.Problem ?? _host?.Loss ?? StoreWatch?.Problem) is not null ? 1 : 0) + reading.Health.Count);
        node.Metrics.Gauge(
            "chirps.durable.pending.age", "s", "How long the oldest message that an application has committed in PostgreSQL has waited for its channel.", () => (long)link.PendingAge.TotalSeconds);
        node.Metrics.Gauge(
            "chirps.durable.delayed.overdue", "s", "How long the oldest waiting delayed message has been due. 0 except on the node that forwards them.", () => (long)Delayed.Overdue.TotalSeconds);
        node.Metrics.ObservedCounter("chirps.durable.dead.letters", "{message}", "Messages that readers on this node gave up as dead letters.", null, [], _ => reading.Health.DeadLetters);
        _hostMetrics = new Lazy<HostMetrics>(() => new HostMetrics(node.Metrics, () => _host?.Connections ?? 0));
        if (MayHost && IggyHost.IsFirstOf(node.Options))
        {
            _ = _hostMetrics.Value;
        }

        _candidacy = MayHost ? new OwnCandidacy(node) : null;
        node.OnLeaving(HandOverAsync);
        _names = new ReaderNameWatch(names, node, time, loggers.CreateLogger(LogCategories.ReaderNames));
        _orphans = new OrphanedOutboxes(node, time, loggers.CreateLogger(LogCategories.Outbox));
        Owed = new OwedWorkWatch(new MeshChannels(() => this, feeds), node, time, loggers.CreateLogger(LogCategories.ReaderLag));
        _startedAt = time.GetTimestamp();
        if (MayHost)
        {
            StorePlace.Prepare(node, loggers.CreateLogger(LogCategories.Host));
        }

        var hasServer = link.IsConfigured || Options.Port > 0 || (MayHost && IggyHost.HasStoreOf(node));
        if (hasServer || Directory.Exists(OutboxDirectory))
        {
            Open(isLate: false);

            // An empty outbox shows only that some member once seemed to use durable messages.
            if (hasServer || _outbox!.Count > 0)
            {
                link.MarkUsed();
            }

            if (link.IsConfigured && IggyHost.HasStoreOf(node))
            {
                _unusedStore = Task.Run(() => UnusedStore.ReportAsync(node, link.Stream, time, loggers.CreateLogger(LogCategories.Host), _stopping.Token));
            }
        }
        else
        {
            UnusedAt = node.FormerStart > 0 ? node.FormerStart * 1000 : null;
            (link as IggyStoreLink)?.PublishNoUse();
            _waiting = Task.Run(() => LoopGuard.RunAsync("The wait for the first durable message", WaitForUseAsync, Log, time, _stopping.Token));
        }
    }

    internal Losses Losses => node.Losses;

    /// <summary>When the node last started, in microseconds since the Unix epoch, if its mesh has had no store until that process ended.</summary>
    internal ulong? UnusedAt { get; private set; }

    /// <inheritdoc cref="PoolProbe.Delay"/>
    internal TimeSpan PoolDelay => node.Pool.Delay;

    internal BlockedSessions BlockedSessions { get; } = new(node);

    /// <inheritdoc cref="INodeContext.Place"/>
    internal string? Place => node.Place;

    /// <summary>Tells the members that this node stops. A store on its temporary disk then begins to move, while the application finishes its work.</summary>
    internal void BeginStop() => _candidacy?.SetStopping();

    /// <inheritdoc cref="DurableStop.WaitAsync"/>
    internal async Task HandOverAsync(CancellationToken cancellationToken)
    {
        BeginStop();
        await Delayed.DisposeAsync().AsTask().WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await (_stop?.WaitAsync(cancellationToken) ?? Task.CompletedTask).ConfigureAwait(false);
    }

    /// <summary>Starts the backend when this node uses durable messages for the first time.</summary>
    internal void Use()
    {
        // After the stop, only a send opens the outbox.
        if (!IsStopping)
        {
            _ = Publisher();
        }
    }

    /// <summary>Starts the backend and waits until there is a server, or as long as a send would.</summary>
    internal async Task UseAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        Use();
        for (var changed = link.Changed.Next; link.IsBeginning && !link.IsConnected && !IsStopping; changed = link.Changed.Next)
        {
            await changed.WaitAsync(RequestTimeout, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Waits for the first connection after a start. Starts no server, and does not wait for one that was lost.</summary>
    internal async Task WaitWhileConnectingAsync()
    {
        while (!IsStopping && IsConnecting && !link.IsConnected)
        {
            await Task.Delay(_discoveryPause).ConfigureAwait(false);
        }
    }

    /// <summary>Waits until this node knows the server, or that the mesh uses none, but no longer than a send would. Starts no server.</summary>
    /// <returns><see langword="false"/> if the time has passed.</returns>
    internal async Task<bool> DiscoverAsync(CancellationToken cancellationToken)
    {
        for (var waited = TimeSpan.Zero; !IsStopping && IsDiscovering; waited += _discoveryPause)
        {
            if (waited >= RequestTimeout)
            {
                return false;
            }

            await Task.Delay(_discoveryPause, cancellationToken).ConfigureAwait(false);
        }

        return true;
    }

    public ValueTask<SendResult> SendAsync(MemberId target, ReadOnlyMemory<byte> payload, string topic, in SendSettings settings, CancellationToken cancellationToken)
        => _absent.SendAsync(this, target, payload, topic, settings, cancellationToken);

    public ValueTask<SendResult> BroadcastAsync(ReadOnlyMemory<byte> payload, string topic, in SendSettings settings, CancellationToken cancellationToken)
        => PublishAsync(DurableChannels.Broadcast, default, payload, topic, settings, cancellationToken);

    /// <summary>Passes a message to the <see cref="DurablePublisher"/>. Starts the backend if this is its first use.</summary>
    internal ValueTask<SendResult> PublishAsync(string channel, MemberId target, ReadOnlyMemory<byte> payload, string topic, in SendSettings settings, CancellationToken cancellationToken)
        => Publisher()?.PublishAsync(channel, target, payload, topic, settings, cancellationToken) ?? Reject(channel, FailureReason.Stopping);

    /// <summary>Returns a new message that its caller stores in another way.</summary>
    /// <exception cref="ObjectDisposedException">The node has stopped.</exception>
    internal OutgoingMessage Create(string channel, ReadOnlyMemory<byte> payload, string topic, in SendSettings settings)
        => (Publisher() ?? throw new ObjectDisposedException("the node")).Create(channel, target: default, payload, topic, settings);

    /// <inheritdoc cref="GroupMemberId.NodeIn"/>
    internal Member? NodeOfMember(string id) => GroupMemberId.NodeIn(node, id);

    /// <summary>Rejects and counts a message that does not reach the <see cref="DurablePublisher"/>.</summary>
    internal ValueTask<SendResult> Reject(string channel, FailureReason reason) => ValueTask.FromResult(DurablePublisher.Count(node, channel, SendResult.Rejected(reason)));

    /// <summary>Moves a message that is no longer retried to the dead-letter channel; see <see cref="DeadLetterWriter.WriteAsync"/>.</summary>
    /// <returns>Whether it is stored or queued; <see langword="null"/> if the reader or the node stopped first.</returns>
    internal async Task<Outcome?> DeadLetterAsync(DurableHeader header, ReadOnlyMemory<byte> payload, DeadLetterHeaders dead, ILogger log, Func<bool> isAbandoned)
    {
        SendResult result = default;
        return await DeadLetterWriter.WriteAsync(dead, TryStoreAsync, () => isAbandoned() || _stopping.IsCancellationRequested, reading.Health, log).ConfigureAwait(false) ? result.Outcome : null;

        async Task<string?> TryStoreAsync()
        {
            result = await StoreAsync(dead.Channel + DurableChannels.DeadLetterSuffix, header with { Target = default, Dead = dead }, payload).ConfigureAwait(false);
            return result.Outcome is Outcome.Persisted or Outcome.Queued ? null : result.Reason.ToString();
        }
    }

    /// <summary>Stores a message with its original sender and id.</summary>
    internal ValueTask<SendResult> StoreAsync(string channel, DurableHeader header, ReadOnlyMemory<byte> payload)
        => Publisher()?.RepublishAsync(channel, header, payload) ?? Reject(channel, FailureReason.Stopping);

    /// <inheritdoc />
    ValueTask IStoringBackend.StopAsync() => new(_stopped ??= StopAsync());

    public async ValueTask DisposeAsync()
    {
        await ((IStoringBackend)this).StopAsync().ConfigureAwait(false);
        lock (_opening)
        {
            _isClosed = true;
        }

        await DisposeAllAsync(_publisher).ConfigureAwait(false);
        if (_outbox is { } outbox)
        {
            DurableStop.ReportRemaining(outbox, node.Disk, loggers.CreateLogger(LogCategories.Outbox));
            await DisposeAllAsync(outbox).ConfigureAwait(false);
        }
    }

    private async Task StopAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(_waiting, _unusedStore).ConfigureAwait(false);

        // The order matters: readers and sender store their progress, so the server must still be running. The end of the link fails the messages that wait for
        // the server, and the publisher adds them to the outbox. A hosted server stops last.
        IAsyncDisposable?[] parts;
        lock (_opening)
        {
            parts = [Delayed, Owed, _names, _orphans, Cleaner, _reader, _outboxWatch, StoreWatch, _sender, _notifications, link, _host];
        }

        await DisposeAllAsync([_seeds, .. parts]).ConfigureAwait(false);
        Notices.Dispose();
        feeds.Close();
    }

    private async Task DisposeAllAsync(params IAsyncDisposable?[] parts)
    {
        Func<ValueTask>[] steps = [.. parts.OfType<IAsyncDisposable>().Select(static part => (Func<ValueTask>)part.DisposeAsync)];
        await Cleanup.RunAsync(loggers.CreateLogger(LogCategories.Backend), steps).ConfigureAwait(false);
    }

    private string? ExplainSending(OutboxReport outbox)
    {
        if (link.Misconfiguration is not null)
        {
            return link.Problem;
        }

        if (node.Options.Mesh.Seeds.AreInStore && outbox.Messages == 0 && Options.OutboxMessages == 0)
        {
            return link.Problem is { } problem ? $"{problem.TrimEnd('.')}; sends fail, because the outbox is off" : null;
        }

        var waiting = outbox.Messages == 1 ? "1 message waits" : $"{outbox.Messages} messages wait";
        return link.Problem is { } why ? $"{why.TrimEnd('.')}; {waiting} in the outbox, which {_outbox?.Condition ?? "has space left"}" : null;
    }

    private DurablePublisher? Publisher()
    {
        link.MarkUsed();
        if (!IsOpen)
        {
            Open(isLate: true);
        }

        return _publisher;
    }

    private string OutboxDirectory => DataDirectory.FolderOf(node.Options.Mesh.DataDirectory, "outbox", node.Self);

    private async Task WaitForUseAsync(CancellationToken stopping)
    {
        await new FirstUse(node, time).WaitAsync(stopping).ConfigureAwait(false);
        Open(isLate: true);
    }

    /// <summary>Starts the outbox. Unless the node has stopped, also starts all that uses the store.</summary>
    /// <param name="isLate">Whether the node has been running without durable messages until now.</param>
    /// <exception cref="MeshConfigurationException">The outbox cannot be opened.</exception>
    private void Open(bool isLate)
    {
        lock (_opening)
        {
            if (IsOpen || _isClosed)
            {
                return;
            }

            var outbox = _outbox = OpenOutbox();
            var held = new HeldPartitions();
            if (!IsStopping)
            {
                Connect(outbox, held, isLate);
            }

            // Last, because it accepts messages as soon as it exists.
            Action<string> stored = channel => _notifications?.Notify(channel);
            _publisher = new DurablePublisher(node, link, outbox, held, _clock, _metrics!, stored, time, loggers.CreateLogger(LogCategories.Publisher));
        }
    }

    private Outbox OpenOutbox()
    {
        try
        {
            return new Outbox(OutboxDirectory, Options.OutboxMessages, Options.OutboxBytes, time, loggers.CreateLogger(LogCategories.Outbox), losses: Losses);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new MeshConfigurationException("Chirps:Mesh:DataDirectory", $"the outbox in {OutboxDirectory} cannot be opened: {exception.Message}", exception);
        }
    }

    /// <summary>Starts the connection to the store, its senders and readers, and the server if this node may host it.</summary>
    private void Connect(Outbox outbox, HeldPartitions held, bool isLate)
    {
        // A node that has been a member for some time knows that no other member hosts.
        var isVacant = isLate && node.Joined.IsCompleted && time.GetElapsedTime(_startedAt) >= 2 * HostElection.Timeout;
        StoreWatch = new StoreWatch(link, OutboxDirectory, time, loggers.CreateLogger(LogCategories.Link));
        _host = _candidacy is null ? null : new IggyHost(node, (IggyStoreLink)link, StoreWatch, _hostMetrics!, _candidacy, _temporary, hosting.Resolver, isVacant, time, loggers);
        _stop = new DurableStop(node, link, outbox, _host, hosting.ShutdownTimeout, time, _stopping.Token);
        link.Start(isLate);
        _seeds = node.Options.Mesh.Seeds.AreInStore ? ExchangeSeeds() : null;
        _notifications = new StoreNotifications(node, time);
        Precedence = new OutboxPrecedence(outbox, held);
        _refused = new RefusedMessages(Path.Combine(OutboxDirectory, "refused"), time);
        _sender = new OutboxSender(outbox, _refused, held, link, _metrics!, change => feeds.Post(change, Losses), _notifications.Notify, time, loggers.CreateLogger(LogCategories.OutboxSender));
        _outboxWatch = new OutboxWatch(outbox, link, reading.Health, time, Log);
        _reader = new ChannelReader(new ReaderContext(node, link, _notifications, reading, Seen, time, Log) { Broadcasts = new BroadcastStart(node, time, _startedAt) });
        Cleaner = new InboxCleaner(node, link, _reader.BroadcastOffsets, time, Log);
        Delayed.Start();
    }

    private GuardedLoop ExchangeSeeds()
    {
        var log = loggers.CreateLogger(LogCategories.Link);
        var exchange = new SeedExchange(node, link, time, log);
        node.AddCheck(exchange.Check);
        return new GuardedLoop("Exchanging seeds through the store", exchange.RunAsync, log, time);
    }

    private void Seen(DurableHeader? header)
    {
        if (header is not { } known)
        {
            _metrics!.ForeignRead();
            Losses.Report(LossCause.Foreign, "the inbox or the broadcast channel");
            return;
        }

        _clock.Observe(known.Timestamp);
    }
}
