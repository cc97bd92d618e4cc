using System.Diagnostics.Metrics;
using System.Net;
using System.Security.Cryptography;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Engine.Time;
using Chirps.Node.Credentials;
using Chirps.Node.Interest;
using Chirps.Node.Links;
using Chirps.Node.Metrics;
using Chirps.Node.Udp;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>A node of the mesh. Connects identity, transport, membership loop, router and subscribers.</summary>
public sealed partial class MeshNode : IMeshNode, IPeerEvents, IAsyncDisposable
{
    /// <summary>The pause before another attempt to post to a loop whose inbox is full.</summary>
    private static readonly TimeSpan _retryPause = TimeSpan.FromMilliseconds(50);

    private readonly MeshOptions _options;
    private readonly ILogger<MeshNode> _logger;
    private readonly MeshMetrics _metrics;
    private readonly TimeProvider _wallClock;
    private readonly RecentIds _ownIds = new(Links.PeerLink.RepeatableIds); // of messages to this node itself; locked while it is used
    private readonly SubscriberTable _subscribers;
    private readonly MembershipLog _log;
    private readonly StateLog _state;
    private readonly PeerConnections _connections;
    private readonly MeshRouter _router;
    private readonly MessageSender _sending;
    private readonly ITransportEndpoint _endpoint;
    private readonly UdpMembership? _udp;
    private readonly MeshLoop _loop;
    private readonly NodeTicker _ticker;

    // The first half of the ids of messages that belong to no link; the second half is a counter.
    private readonly byte[] _localIds = RandomNumberGenerator.GetBytes(8);

    private readonly NodeClaim _claim;
    private readonly OwnStanding _standing;
    private readonly DiskWatch _diskWatch;
    private readonly OtherNodesData _otherNodes;
    private readonly Bootstrap _bootstrap;
    private readonly AddressDiagnostics _addressDiagnostics;
    private readonly MissedEmits _missedEmits;
    private readonly StaleSenders _staleSenders;
    private readonly OptionsReloader _reloader;
    private readonly SettingsWatch _settings;
    private readonly CancellationTokenSource _ended = new();
    private readonly TaskCompletionSource _hasStopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _disposed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private MemberStanding? _publishedStanding; // null if the node announces none
    private AddressWatch? _addresses;
    private SeedRedial? _seedRedial;
    private IncarnationKeeper? _keeper;
    private long _localMessages;
    private int _stopped;
    private bool _isDisposing;
    private volatile bool _leaving;

    private MeshNode(
        MeshOptions options,
        NodeCredentials credentials,
        OwnStanding standing,
        Generation generation,
        Incarnation incarnation,
        (string Path, KeyFile Keys)? keys,
        IBackendFactory? storing,
        IMeterFactory meters,
        ILoggerFactory loggers,
        TimeProvider wallClock)
    {
        var self = credentials.Claim.Self;
        _options = options;
        _claim = credentials.Claim;
        _standing = standing;
        _bootstrap = new Bootstrap(options, self, loggers) { Signer = credentials.Issued?.Provider.Signer, OnOwnSeed = standing.Qualify };
        Certificates = new NodeCertificates(this, options, credentials, wallClock, loggers);
        _logger = loggers.CreateLogger<MeshNode>();
        _diskWatch = new DiskWatch(_claim.Identity, TickDisk, TimeProvider.System, _logger);
        _diskWatch.Add(options.Backends.Iggy.DataDirectory);
        _otherNodes = new OtherNodesData(options.Mesh.DataDirectory, self, _logger);
        _metrics = new MeshMetrics(meters, options.Mesh.Cluster, self.ToString());
        _wallClock = wallClock;
        var thread = new WorkThread("chirps-node", _logger);
        Interest = new InterestAnnouncer(this, _metrics, thread);
        _subscribers = new SubscriberTable(options.Limits.SubscriberQueue, MemoryShare.AtMost(options.Limits.SubscriberQueueBytes), _metrics, self.ToString(), Interest);
        _addressDiagnostics = new AddressDiagnostics(wallClock, _logger);
        _ = _subscribers.Take(Topics.Silent, _addressDiagnostics.ReceiveReport);
        _missedEmits = new MissedEmits(this, _logger);
        _ = _subscribers.Take(Topics.Missed, _missedEmits.Receive);
        _ = _subscribers.Take(Topics.Revocations, Certificates.ReceiveRevocations);
        _staleSenders = new StaleSenders(this, _missedEmits, _logger);
        _settings = new SettingsWatch(this, options.Backends, _logger);
        _log = new MembershipLog(options.Limits.MembershipFeed, _metrics.Losses);
        _state = new StateLog(options.State.Feed, _metrics.Losses);
        _connections = new PeerConnections(self, generation.Value, options, _subscribers, _metrics, this, thread, wallClock, loggers.CreateLogger<PeerConnections>());
        _sending = new MessageSender(_connections, _metrics);
        _requests = new(() => new Requests.NodeRequests(this));
        Streams = new Streams.NodeStreams(this, self, _subscribers, _metrics, wallClock, OpenStreamEndpoint);

        // Peers can connect from here on. Their callbacks wait until Begin, because the rest of the node needs the port.
        _endpoint = OpenTransport(loggers);
        try
        {
            _udp = keys is null ? null : new UdpMembership(this, self, generation, keys.Value, loggers);
            var engine = new SwimEngine(
                options.SwimSettings,
                options.Mesh.Cluster,
                self,
                generation,
                incarnation,
                AdvertisedAddress(),
                new SeededRandom(BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8))),
                MeshLoop.Now());
            engine.UseSigner(Certificates.StateSigner);
            _loop = new MeshLoop(engine, options.Limits.LoopInbox, _udp?.Carrier ?? _connections, _connections, _log, _state, _metrics, wallClock, loggers.CreateLogger<MeshLoop>())
            {
                DeclaredDead = _staleSenders.DeclaredDead,
            };
            _ticker = new NodeTicker(_connections, Tick, _loop.ReportPoolDelay);
            var routes = RouteOptions.OrDefault(options.Routes);
            var isRouted = storing is not null && routes.Any(route => route.Profile == Profile.Durable && route.Backend == storing.Name);
            if (options.Mesh.Seeds.AreInStore && !isRouted)
            {
                throw new MeshConfigurationException(SeedOptions.FromKey, "is Store, but this node has no route for Durable messages, and therefore no store");
            }

            _router = new MeshRouter(routes, isRouted ? storing!.Create(this) : null);
        }
        catch
        {
            _connections.Stop();
            _udp?.Dispose();
            _endpoint.Dispose();
            throw;
        }

        _reloader = new OptionsReloader(options, _router, _logger);
        NodeMetrics.Register(_metrics.Table, Readings());
    }

    /// <inheritdoc />
    public string Cluster => _options.Mesh.Cluster;

    /// <inheritdoc />
    public MembershipView Membership => _loop.View;

    /// <inheritdoc />
    public Task Joined => _loop.Joined;

    /// <summary>The metrics of this node.</summary>
    public MetricTable Metrics => _metrics.Table;

    /// <inheritdoc cref="INodeContext.Ended" />
    internal CancellationToken Ended => _ended.Token;

    /// <summary>Whether <see cref="DisposeAsync"/> was called.</summary>
    internal bool IsStopped => Volatile.Read(ref _stopped) != 0;

    internal SwimCounters SwimCounters => _loop.Counters;

    /// <summary>The links to the peers.</summary>
    internal PeerConnections Connections => _connections;

    /// <inheritdoc cref="INodeContext.Thread" />
    internal WorkThread Thread => _connections.Settings.Thread!;

    /// <summary>The configuration.</summary>
    internal MeshOptions Options => _options;

    /// <summary>Invitations, renewal and revocation.</summary>
    internal NodeCertificates Certificates { get; }

    /// <summary>The subscribers of each topic.</summary>
    internal SubscriberTable Subscribers => _subscribers;

    /// <summary>Tells the other members which topics this node wants.</summary>
    internal InterestAnnouncer Interest { get; }

    /// <summary>The counters of this node.</summary>
    internal MeshMetrics Counters => _metrics;

    /// <summary>The loop that owns the membership engine.</summary>
    internal MeshLoop Loop => _loop;

    /// <summary>The transport endpoint.</summary>
    internal ITransportEndpoint Transport => _endpoint;

    /// <summary>Membership over plain UDP; <see langword="null"/> when membership uses the connections.</summary>
    internal UdpMembership? Udp => _udp;

    /// <summary>Starts a node: opens its socket, starts its loop, and begins to join the cluster through its seeds.</summary>
    /// <param name="options">Validated options; see <see cref="MeshOptionsValidator"/>.</param>
    /// <param name="meters">Creates the node's meter. Listeners can select the meters of one host by this factory.</param>
    /// <param name="loggers">Creates the node's loggers.</param>
    /// <param name="wallClock">The clock for the times of events and for the generation.</param>
    /// <param name="cancellationToken">Cancels a start that has not begun, and an invited node's wait for its certificate.</param>
    /// <param name="storing">Creates the backend of Durable messages if a route uses it. Without one, they are rejected with <see cref="FailureReason.NoRoute"/>.</param>
    /// <exception cref="QuicUnavailableException">The native libraries are missing or too old.</exception>
    /// <exception cref="MeshConfigurationException">A certificate or an address is invalid; nothing was started.</exception>
    public static Task<MeshNode> StartAsync(
        MeshOptions options, IMeterFactory meters, ILoggerFactory loggers, TimeProvider wallClock, CancellationToken cancellationToken, IBackendFactory? storing = null)
        => Task.Run(() => Start(options, storing, meters, loggers, wallClock, applicationStarted: null, cancellationToken), cancellationToken);

    /// <inheritdoc />
    public MeshSubscription Subscribe(string topic, int capacity = 0) => _subscribers.Add(topic, capacity);

    /// <summary>The clock for times that users see.</summary>
    internal TimeProvider WallClock => _wallClock;

    /// <inheritdoc />
    public MembershipFeed WatchMembership() => _log.Watch();

    /// <inheritdoc />
    public IReadOnlyList<MembershipRecord> History(MemberId id) => _log.History(id);

    /// <inheritdoc />
    public Task<EvidenceReport?> EvidenceAsync(MemberId id, CancellationToken cancellationToken = default) => _loop.RunAsync(
        (engine, now) => engine.TryGetMember(id, out _)
            ? new EvidenceReport(engine.PhiOf(now, id), engine.RoundTripTo(id), engine.AccusationsOf(id), _wallClock.GetUtcNow(), now)
            : null,
        cancellationToken);

    /// <inheritdoc />
    public LinkReport? Link(MemberId id) => _connections.TryGetLink(id, out var link) ? LinkReportOf(link) : null;

    /// <inheritdoc />
    public async Task JoinAsync(IReadOnlyList<string> seeds, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var (addresses, problem) = await new SeedNames(seeds, Dns.GetHostAddressesAsync, _wallClock).ResolveAsync(cancellationToken).ConfigureAwait(false);
        if (addresses.Count == 0 && problem is not null)
        {
            throw new ArgumentException(problem);
        }

        if (_leaving)
        {
            throw new InvalidOperationException("A node that has begun to leave cannot join again; start a new one.");
        }

        _loop.TryJoin(addresses);
    }

    /// <inheritdoc />
    public NodeReport Report() => Report(_subscribers.Report());

    private NodeReport Report(IReadOnlyList<SubscriptionReport> subscriptions) => new(
        _loop.Joined.IsCompletedSuccessfully && !_leaving,
        _loop.LocalHealth,
        _connections.Count,
        _connections.Pending,
        subscriptions,
        _endpoint.Provider);

    /// <summary>Applies the changes that are safe without a restart: routes and most limits, see <see cref="ReloadsAttribute"/>.</summary>
    /// <param name="changed">Validated options.</param>
    /// <returns>The keys that differ from the running configuration and need a restart. Later calls return them again.</returns>
    /// <remarks>Calls must not overlap. Messages that were accepted keep the limits they were accepted under.</remarks>
    public IReadOnlyList<string> Apply(MeshOptions changed)
    {
        ArgumentNullException.ThrowIfNull(changed);
        var waiting = _reloader.Apply(changed);
        if (ClusterState.Of(_claim.Self)?.Find(SharedSettings.Node) is not null)
        {
            PublishSettings();
        }

        return waiting;
    }

    /// <summary>Stops the node without leaving: the other members will detect it as dead. Call <see cref="LeaveAsync"/> first for a graceful shutdown.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposing, true))
        {
            await _disposed.Task.ConfigureAwait(false); // the caller may need the port and the data directory next
            return;
        }

        _refusesDurable = true;
        await StopAsync().ConfigureAwait(false);
        if (_router.StoringBackend is { HasOutbox: true } storing)
        {
            await Cleanup.RunAsync(_logger, storing.DisposeAsync).ConfigureAwait(false);
        }

        Cleanup.Run(_logger, _claim.Dispose);
        _disposed.SetResult();
        LogStopped(Membership.Self.Id.ToString());
    }

    /// <summary>Ends everything but the outbox and the claim on the data directory, which last until the disposal. Can be repeated.</summary>
    internal async ValueTask StopAsync()
    {
        if (Interlocked.Exchange(ref _stopped, 1) != 0)
        {
            await _hasStopped.Task.ConfigureAwait(false);
            return;
        }

        _leaving = true;
        _ended.CancelGuarded();

        // Users stop before what they use: the backend and the loop send until they have ended, so the sockets close after them.
        await Cleanup.RunAsync(_logger, () => _router.StoringBackend?.StopAsync() ?? default, _ticker.DisposeAsync, _diskWatch.DisposeAsync, Certificates.DisposeAsync).ConfigureAwait(false);
        Cleanup.Run(
            _logger,
            _bootstrap.Dispose,
            () => _addresses?.Dispose(),
            () => _seedRedial?.Dispose(),
            Streams.Dispose,
            Interest.Dispose,
            _connections.Stop,
            _loop.Dispose,
            () => _keeper?.Dispose(),
            () => _udp?.Dispose(),
            _endpoint.Dispose,
            _subscribers.Close,
            _log.Close,
            _state.Close,
            () => _metrics.Losses.Log(_logger, TimeSpan.MaxValue),
            _metrics.Dispose);
        _handovers.Clear(); // they refer to the services of the host
        _hasStopped.SetResult();
    }

    void IPeerEvents.DatagramReceived(MemberId from, MemberAddress address, ReadOnlySpan<byte> datagram)
    {
        if (_udp is null)
        {
            PostDatagram(from, address, datagram);
        }
        else
        {
            _udp.ReceivedOverConnection(from, datagram);
        }
    }

    void IPeerEvents.AddressSilent(MemberId peer) => _ = Task.Run(() => SendAsync(peer, default, Profile.Control, Topics.Silent).AsTask());

    void IPeerEvents.ConnectionLost(MemberId peer) => _loop.TryPost((engine, now) => engine.Unreachable(now, peer));

    bool IPeerEvents.TryGetAddress(MemberId peer, out MemberAddress address)
    {
        if (!_loop.View.TryGet(peer, out var member))
        {
            address = default;
            return false;
        }

        address = member.Address;
        return _udp is null || _udp.TryGetQuicAddress(member, out address);
    }

    bool IPeerEvents.IsPresent(MemberId peer, ulong generation) => Membership.TryGet(peer, out var member) && member.IsPresent && member.Generation.Value >= generation;

    void IPeerEvents.TransferReceived(MemberId from, MemberAddress address, ReadOnlySpan<byte> transfer)
    {
        // With membership over UDP, answers go to the member's UDP address, not to the connection's.
        if (!_loop.TryPost(from, _udp is null ? address : default, transfer, isTransfer: true))
        {
            CountInboxFull();
        }
    }

    /// <summary>Passes a membership datagram to the loop. Any thread.</summary>
    internal void PostDatagram(MemberId from, MemberAddress address, ReadOnlySpan<byte> datagram)
    {
        if (!_loop.TryPost(from, address, datagram))
        {
            CountInboxFull();
        }
    }

    /// <summary>Counts a packet that the loop did not take. The loop of a node that stops takes none, which is no loss.</summary>
    private void CountInboxFull()
    {
        if (!_leaving)
        {
            _metrics.MessageDropped(LossReason.InboxFull);
        }
    }

    void IPeerEvents.SessionAdmitted(MemberId peer)
    {
        if (_loop.View.TryGet(peer, out var member) && member.Status == MemberStatus.Suspect)
        {
            _loop.TryPost((engine, now) => engine.Connected(now, peer));
        }

        Interest.Wake();
        Certificates.PeerConnected();
    }

    double IPeerEvents.Slowdown => _loop.Slowdown;

    int IPeerEvents.SizeFactor => _loop.SizeFactor;

    void IPeerEvents.SendDueSoon() => _ticker.SpeedUp();

    private void Tick()
    {
        _connections.Tick();
        _bootstrap.Tick(_loop, ClusterState);
        _addressDiagnostics.Tick(Membership);
        _missedEmits.Tick();
        _subscribers.NotifyDropped(_logger);
        _metrics.Losses.Log(_logger, MeshLoop.Now() - MeshInstant.Zero);
        _staleSenders.Tick();
        _settings.Tick();
        PublishStanding();
        _bootstrap.Families.Tick(Membership);
        DiskSync.WarnIfUnsupported(_logger);
        _diskWatch.Tick();
    }

    private void TickDisk()
    {
        _bootstrap.SaveIfDue(Membership);
        PendingRewrites.Retry();
        _otherNodes.Check(Membership);
        _standing.Update();
    }

    [LoggerMessage(2010, LogLevel.Information, "Node {Node} of cluster {Cluster} listens on {Address} ({Transport})")]
    private partial void LogStarted(string node, string cluster, string address, string transport);

    [LoggerMessage(
        2012,
        LogLevel.Warning,
        "{Transport} does not support datagrams (Ephemeral messages and membership use short streams), early data, lane priorities or a choice of congestion control; ngtcp2 does")]
    private partial void LogLimitedTransport(string transport);

    [LoggerMessage(2020, LogLevel.Error, "The disk of {Directory} is full: the node still serves what is stored, but cannot store more")]
    private static partial void LogDiskFull(ILogger logger, string directory);

    [LoggerMessage(2022, LogLevel.Information, "The folder run cannot be created, so this process keeps its data in {Directory}")]
    private static partial void LogTemporaryDirectory(ILogger logger, string directory);

    [LoggerMessage(2021, LogLevel.Warning, "Could not store the generation of this start: {Problem}")]
    private static partial void LogGenerationNotKept(ILogger logger, string problem);

    [LoggerMessage(2019, LogLevel.Warning, "Cannot announce to other members that this node answers requests on topic '{Topic}': its key-values have no room left")]
    internal partial void LogUnannounced(string topic);

    [LoggerMessage(2011, LogLevel.Information, "Node {Node} has stopped")]
    private partial void LogStopped(string node);
}
