using System.Net;
using System.Text;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Hosting;
using Chirps.Iggy.Hosting.Core;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Node;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Adapter;

/// <summary>Finds the Iggy server of a node: the configured one, or the one that a node of the mesh hosts and announces in its key-values. A node that hosts a server uses its own.</summary>
internal sealed partial class IggyStoreLink(INodeContext node, TimeProvider time, ILoggerFactory loggers) : StoreLink(node, time, loggers.CreateLogger(LogCategories.Link))
{
    /// <summary>The password of hosted servers. It protects nothing and need not: only nodes with a certificate of the cluster can connect.</summary>
    public const string HostedPassword = "chirps-mesh";

    /// <summary>How long a restart of the host, or a move of its store, may interrupt the server without a warning.</summary>
    private static readonly TimeSpan _plannedOutageMax = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan _reconnectMax = TimeSpan.FromSeconds(1);

    private readonly Lock _replaced = new();
    private readonly ILogger _readersLog = loggers.CreateLogger(LogCategories.Readers);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lazy<bool> _hasUsedEmbedded = new(() => HasUsedEmbedded(node));
    private volatile Server? _server;

    // Set by the node's own host: use its server, or wait. Otherwise, the link looks for a server.
    private volatile AnnouncedServer? _own;
    private volatile Func<Stream?>? _connectOwn;
    private volatile bool _isHeld;
    private MemberId _awaited;

    private string _publishedUse = "";
    private volatile bool _isUsed; // by this node itself, and not only because other members use durable messages
    private ProtocolRecord? _protocolRecord; // only for a configured server
    private ServerLimits? _limits;
    private Task _watching = Task.CompletedTask;
    private Task _warning = Task.CompletedTask;

    /// <summary>The client of the server; <see langword="null"/> while no server is known. Replaced when another node hosts the server or its address changes.</summary>
    public IggyClient? Client => _server?.Client;

    public override MemberId Host => _server?.Host ?? default;

    public override string? Address => _server is { Host.IsDefault: true } configured ? configured.Client.Address : _server?.Address;

    public override bool IsConfigured => Options.Url.Length > 0;

    /// <remarks>A node that has used an embedded store keeps queuing for it, because its mesh may be moving to the configured one.</remarks>
    public override string? Misconfiguration
    {
        get
        {
            if (IsConfigured || _server is not null || MeshHosting.Of(Node) is not { Servers: [], Configured: { } other } || _hasUsedEmbedded.Value)
            {
                return null;
            }

            var remedy = other.IsLive ? "Give all nodes that setting" : "Give all nodes that setting, or give up that store with: chirps iggy take-over";
            return $"this node rejects durable messages, because it lacks the store that {other.Member} has set with Chirps:{other.Setting}. {remedy}";
        }
    }

    public override bool MayRepeatUnknown => IsMoving || (AwaitsFirstMessage && Options.DeduplicationWindow > 0);

    /// <summary>Whether this node's store moves to another host.</summary>
    public bool IsMoving => _isHeld && _own is not null;

    /// <summary>Why the last start of this node's own server failed.</summary>
    public string? HostingProblem { get; set; }

    /// <summary>Whether this node is the first seed or acts in its place, and so starts a server if no other member does.</summary>
    public bool IsFirstSeed { get; set; }

    /// <summary>Raised when a node announces or withdraws a server, and when a member joins or leaves.</summary>
    public ChangeSignal Announced { get; } = new();

    /// <summary>Lets retention pass the offsets of readers at a configured server. Exposed for tests.</summary>
    public OffsetReleaser? Releaser { get; private set; }

    /// <remarks>The connection to a host that has disappeared stays open for a while, but the mesh knows better.</remarks>
    protected override bool IsReachable => !_isHeld && _server is { Client.IsConnected: true } server && !IsLost(server);

    protected override bool IsStopped => _stopping.IsCancellationRequested;

    protected override string? ConnectionProblem => _server switch
    {
        _ when IsMoving => "this node is moving its stored messages to another host",
        { } server when !server.Client.IsConnected || IsLost(server)
            => $"the durable server at {Address}{(server.Host.IsDefault ? "" : $", hosted by {server.Host},")} cannot be reached: {Explain(server)}",
        { } server => server.Client.MissingMajority,

        // A node that only joins such a mesh, as a voter may, needs no store.
        null when Misconfiguration is { } misconfiguration => _isUsed ? misconfiguration : null,
        null => $"no durable server is available: {HostingProblem ?? ExplainNone()}",
    };

    protected override string? Weakness => _server is { } server ? WeaknessOf(server.Client) : null;

    public override async ValueTask DisposeAsync()
    {
        if (_stopping.IsCancellationRequested)
        {
            return;
        }

        await _stopping.CancelAsync().ConfigureAwait(false);
        await (Releaser?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
        await _watching.ConfigureAwait(false);
        await _warning.ConfigureAwait(false);
        UseStore(null);
        if (Interlocked.Exchange(ref _server, null) is { } server)
        {
            await server.Client.DisposeAsync().ConfigureAwait(false);
        }

        Changed.Raise();
        _stopping.Dispose();
    }

    public override Task RetireReaderAsync(string reader, CancellationToken cancellationToken)
        => Store is IggyStore store ? store.RegisterInAllChannelsAsync(reader, cancellationToken) : throw StoreException.NoStore();

    /// <summary>Warns of the server's limits, and completes interrupted deletions.</summary>
    public override async Task CleanUpAsync(IReadOnlyList<ChannelSummary> channels, int readersOfNode, CancellationToken cancellationToken)
    {
        if (Store is not IggyStore store)
        {
            return;
        }

        if (store.Client is { IsEmbedded: false, Dialect: IggyDialect.Vsr })
        {
            _limits ??= new ServerLimits(_readersLog);
            _limits.Check(Stream, [.. channels.Select(static channel => channel.Name)], readersOfNode);
        }

        foreach (var channel in channels.Where(static channel => channel.Name.StartsWith(DurableChannels.RemovedPrefix, StringComparison.Ordinal)))
        {
            await new ChannelRemoval(store).FinishAsync(channel.Name, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Allows the stream to be created on a server that was replaced by another version; see <see cref="ProtocolRecord"/>.</summary>
    public void AcceptServer() => _protocolRecord?.Forget();

    /// <summary>Uses the server that this node hosts.</summary>
    /// <param name="own">Its announcement.</param>
    /// <param name="connect">Connects to it within the process, also after it was started again.</param>
    public void Use(AnnouncedServer own, Func<Stream?> connect)
    {
        _connectOwn = connect;
        (_own, _isHeld) = (own, false);
        Announced.Raise();
        Changed.Raise();
    }

    /// <summary>Sends nothing until <see cref="Use"/> or <see cref="Release"/> is called.</summary>
    public void Hold()
    {
        _isHeld = true;
        Changed.Raise();
    }

    /// <summary>Uses the server that another node announces.</summary>
    /// <param name="awaited">The host that received this node's stored messages, if they were handed over.</param>
    public void Release(MemberId awaited = default)
    {
        (_own, _isHeld, _awaited) = (null, false, awaited);
        Announced.Raise();
        Changed.Raise();
    }

    /// <summary>Returns how to connect to a hosted server.</summary>
    public IggyClientOptions ClientOptionsOf(AnnouncedServer server)
    {
        var endpoint = IPEndPoint.Parse(server.Address);
        var listening = Node.LocalEndPoint.Address;
        return new IggyClientOptions
        {
            Host = endpoint.Address.ToString(),
            Port = endpoint.Port,
            // Use the same local address as the node's other traffic, unless it listens on all addresses.
            LocalAddress = listening.AddressFamily == endpoint.AddressFamily && !listening.Equals(IPAddress.Any) && !listening.Equals(IPAddress.IPv6Any) ? listening : null,
            ConnectInProcess = server.Host == Node.Self ? _connectOwn : null,
            UseTls = true,
            Tls = () => StreamTls.ForClient(Node.Material, endpoint.Address.ToString(), server.Host.ToString()),
            Password = HostedPassword,
            // Servers of version 0.1 support only the older protocol. The newer one reports new messages, which avoids polling.
            Dialect = EarlyVersions.IsFirst(server) ? IggyDialect.Classic : IggyDialect.Vsr,
            IsEmbedded = true,
            ReconnectDelayMax = _reconnectMax,
            Time = Time,
        };
    }

    /// <summary>Tells hosts that this node uses no server, so that they need not wait for that information. Call it before the start.</summary>
    public void PublishNoUse() => _watching = PublishUseAsync(ServerUser.None);

    /// <summary>Records that this node itself uses durable messages. While it knows no server, it asks the mesh for one.</summary>
    public override void MarkUsed()
    {
        if (!_isUsed)
        {
            _isUsed = true;
            Announced.Raise();
        }
    }

    /// <summary>Returns how real servers of a version have lost confirmed messages in tests, in spite of all settings.</summary>
    public static string? WeaknessOf(IggyClient client) => client switch
    {
        { IsEmbedded: true } => null,
        { Dialect: IggyDialect.Classic } => "Iggy 0.8 and earlier can lose a few of the newest ones when it is killed. Use Iggy 0.9 or later",
        { IsCluster: true, ProtocolVersion: VsrDialect.ProtocolVersion } => "a cluster of Iggy 0.9 can lose a few of the newest ones if all its servers fail at once",
        _ => null,
    };

    /// <remarks>In a cluster, each partition has its own primary, which can be away alone.</remarks>
    protected override bool ConcernsOneChannel(StoreException failure)
        => failure.IsRefusal || (failure.Fault == StoreFault.NotConnected && Client is { IsCluster: true, IsConnected: true });

    protected override void Start()
    {
        if (IsConfigured)
        {
            var options = ReadUrl();
            PublishNoUse();
            var directory = DataDirectory.FolderOf(Node.Options.Mesh.DataDirectory, "outbox", Node.Membership.Self.Id);
            var known = new KnownServers(Path.Combine(directory, "cluster"), options, Log);
            _protocolRecord = new ProtocolRecord(Path.Combine(directory, "server"), $"{options.Host}:{options.Port}");
            UseServer(new Server(default, $"{options.Host}:{options.Port}", new IggyClient(options with
            {
                OtherServers = [.. options.OtherServers, .. known.Read()],
                SearchName = Node.Self.ToString(),
                ServersListed = known.Write,
                ConnectionChanged = Changed.Raise,
                Dialect = options.Dialect == IggyDialect.Auto ? (IggyDialect)Options.Dialect : options.Dialect,
                ReconnectDelayMax = _reconnectMax,
                Time = Time,
                Logger = Log,
            })));
            Releaser = new OffsetReleaser(this, MayReleaseOffsets, Time, _readersLog);
        }
        else
        {
            _watching = WatchServersAsync(published: _watching);
            _warning = WarnAsync();
        }
    }

    private static bool HasUsedEmbedded(INodeContext node)
    {
        var memory = StoreMemory.Read(DataDirectory.FolderOf(node.Options.Mesh.DataDirectory, "outbox", node.Self));
        return memory.Store is { Host.IsDefault: false } || IggyHost.HasStoreOf(node);
    }

    private void UseServer(Server server)
    {
        _server = server;
        UseStore(new IggyStore(server.Client, Stream, new IggyStoreSettings
        {
            Copies = Options.Copies,
            SegmentBytes = Options.SegmentBytes,
            OnCaveat = ReportCaveat,
            BeforeNewStream = () => CheckNotReplaced(server),
            OnStreamFound = () => RecordProtocol(server),
        }));
    }

    /// <summary>Nodes of version 0.4 and older would take a reader with a released offset for a new one.</summary>
    private bool MayReleaseOffsets()
        => Node.IsCaretaker() && !Node.HasOlderNodes()
            && !Node.LiveStates().Any(static state => MemberVersion.Of(state).StartsWith("0.4.", StringComparison.Ordinal));

    private IggyClientOptions ReadUrl()
    {
        try
        {
            return IggyClientOptions.FromUrl(Options.Url);
        }
        catch (FormatException exception)
        {
            throw new MeshConfigurationException("Chirps:Backends:Iggy:Url", exception.Message, exception);
        }
    }

    /// <summary>Checks whether a missing stream may be created. After an upgrade to a version that cannot read the old files, that would delete them.</summary>
    /// <exception cref="IggyException">An operator must confirm it first.</exception>
    private void CheckNotReplaced(Server server)
    {
        if (server.Client.Protocol is { } protocol && _protocolRecord?.FormerProtocol(protocol) is { } former)
        {
            // Several channels are requested at once. The log has the event once, before any of them reports the error.
            lock (_replaced)
            {
                if (!server.IsReplaced)
                {
                    server.IsReplaced = true;
                    LogReplaced(Log, Stream, Address!, former, protocol);
                }
            }

            throw new IggyException(
                IggyFailure.Refused,
                IggyStatus.TransientNotAccepted,
                mayHaveTakenEffect: false,
                $"it has no stream {Stream}, and speaks {protocol} instead of {former}. If it was upgraded, creating the stream deletes the messages of the previous version. "
                    + "Migrate them, or confirm with: chirps channels --accept-server");
        }
    }

    private void RecordProtocol(Server server)
    {
        try
        {
            if (server.Client.Protocol is { } protocol)
            {
                _protocolRecord?.Found(protocol);
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // Recorded with the next channel.
        }
    }

    /// <summary>Chooses a server again after each announcement and each change of the membership.</summary>
    /// <param name="published">The result of <see cref="PublishNoUse"/>. If it ended later, it would replace the request for a server, and no node would start one.</param>
    private async Task WatchServersAsync(Task published)
    {
        using var announcements = Node.WatchState(ReservedKeys.Iggy);
        using var members = Node.WatchMembership();
        using var settings = Node.WatchState(SharedSettings.Durable); // a first message must not wait for a server that will never start
        var watching = Task.WhenAll(
            Announced.FollowAsync(announcements.Changes, _stopping.Token),
            Announced.FollowAsync(members.Changes, _stopping.Token),
            Announced.FollowAsync(settings.Changes, _stopping.Token));
        try
        {
            await published.ConfigureAwait(false);
            for (var lostAt = Time.GetTimestamp(); !watching.IsCompleted;)
            {
                var next = Announced.Next;
                if (IsConnected)
                {
                    lostAt = Time.GetTimestamp();
                }

                Changed.Raise(); // the host may have died or returned, on which IsConnected depends
                var isContested = await FollowAsync(Time.GetElapsedTime(lostAt) >= StartTimeout).ConfigureAwait(false);
                var withoutServer = _isUsed ? ServerUser.Wanted : ServerUser.None;
                await PublishUseAsync(_server is { } server ? ServerUser.Of(server.Host, server.Store) : withoutServer).ConfigureAwait(false);
                await Waits.ForAnyAsync([next, watching], isContested ? _reconnectMax : Timeout.InfiniteTimeSpan, Time, CancellationToken.None).ConfigureAwait(false);
            }
        }
        finally
        {
            await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Publishes which server this node uses. Hosts base their decision on it; see <see cref="HostElection"/>.</summary>
    private async Task PublishUseAsync(string used)
    {
        if (_publishedUse == used)
        {
            return;
        }

        try
        {
            await Node.SetReservedAsync(ServerUser.Key, Encoding.UTF8.GetBytes(used), _stopping.Token).ConfigureAwait(false);
            _publishedUse = used;
        }
        catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException)
        {
            // The node stops.
        }
    }

    /// <summary>Chooses the server. Keeps the current host, even while no host is announced, because it may return at the same address.</summary>
    /// <param name="isLost">Whether the current server has been unreachable for a long time.</param>
    /// <returns>Whether another server could be used instead.</returns>
    private async Task<bool> FollowAsync(bool isLost)
    {
        var former = _server;
        AnnouncedServer[] announced = [.. AnnouncedServer.In(Node).Where(server => server.Host != Node.Membership.Self.Id)];
        var isContested = announced.Any(server => server.Host != former?.Host);
        var found = _own ?? (_isHeld ? null : HostRanking.ToUse(announced, former?.Host ?? default, isLost));
        if (found is null || (former is not null && former.Host == found.Host && former.Address == found.Address))
        {
            return isContested;
        }

        UseServer(ServerOf(found));
        Changed.Raise();
        LogHost(Log, found.Host.ToString(), found.Address, former is null ? "none" : former.Host.ToString());
        // Close the old client only after it was replaced, so that callers never get a closed one.
        if (former is not null)
        {
            await former.Client.DisposeAsync().ConfigureAwait(false);
        }

        return isContested;
    }

    private Server ServerOf(AnnouncedServer found)
    {
        var client = new IggyClient(ClientOptionsOf(found) with
        {
            MayBePlannedOutage = duration => duration < _plannedOutageMax && !HasCrashed(found.Host),
            ConnectionChanged = Changed.Raise,
            Logger = Log,
        });
        return new Server(found.Host, found.Address, client) { Store = found.Store };
    }

    /// <summary>Whether the node that hosts the server is not a live member.</summary>
    private bool IsLost(Server server) => !server.Host.IsDefault && (!Node.Membership.TryGet(server.Host, out var host) || host.Status is MemberStatus.Dead or MemberStatus.Left);

    /// <summary>Whether the mesh has declared a host dead. One that stops gracefully has left instead, and one that moves its store stays alive.</summary>
    private bool HasCrashed(MemberId host) => Node.Membership.TryGet(host, out var member) && member.Status == MemberStatus.Dead;

    /// <summary>Returns the node that has a server which this node cannot use yet; the default value if there is none.</summary>
    private MemberId StartingHost()
    {
        if (_isHeld || _own is not null)
        {
            return Node.Membership.Self.Id;
        }

        return Node.LiveStates().Select(AnnouncedServer.Read).FirstOrDefault(static server => server is not null)?.Host ?? default;
    }

    private string Explain(Server server)
    {
        if (IsLost(server))
        {
            return "that node is not a live member";
        }

        return server.Client.LastFailure switch
        {
            null => "connecting",
            IggyException { Hint: null, Status: IggyStatus.InvalidCredentials or IggyStatus.TokenExpired or IggyStatus.ResourceNotFound or IggyStatus.UserInactive }
                => "it rejects the user name or the password in Chirps:Backends:Iggy:Url",
            { } failure => failure.Message,
        };
    }

    private string ExplainNone()
    {
        if (StartingHost() is { IsDefault: false } starting)
        {
            return starting == Node.Membership.Self.Id ? "this node is starting one" : $"{starting} is starting one. If this lasts, see its log";
        }

        if (!_awaited.IsDefault)
        {
            return $"waiting for {_awaited}, which hosts the messages";
        }

        if (Node.AwaitsSigner)
        {
            return $"waiting for {Node.Signer}, which has signed the certificate of this node, to answer whether a store exists. If that node is lost, use: chirps iggy take-over";
        }

        // Members still name this node after it has returned without its store.
        var others = MeshHosting.Of(Node);
        if (others.Users.FirstOrDefault(user => !user.Host.IsDefault && user.Host != Node.Self) is { Host: { IsDefault: false } host })
        {
            return $"{host} hosts it and is down. Start that node again";
        }

        if (!IsFirstSeed && HostCandidate.Read(Node.ClusterState.Of(Node.Self)) is { IsFirst: true })
        {
            return "this node has a temporary disk, and waits for a member with a lasting one to start a server. If none does, and no stopped node has the store, use: chirps iggy take-over";
        }

        var seeds = Node.Options.Mesh.Seeds.Nodes;
        if (seeds.Count == 0 || IsFirstSeed)
        {
            return Options.Host ? "this node is starting one" : "no node hosts one, and Chirps:Backends:Iggy:Host is false on this node";
        }

        return Node.Joined.IsCompleted
            ? $"no node hosts one. Start a node without seeds, or the first seed, {seeds[0]}, with the same seeds and without Chirps:Backends:Iggy:Host = false. "
                + "If the host is lost, run 'chirps iggy take-over'"
            : "this node has not reached any of its seeds yet";
    }

    /// <summary>Logs a warning if there is no server after the time in which a mesh normally starts. A node that has not used durable messages has none that wait.</summary>
    private async Task WarnAsync()
    {
        for (var waited = StartTimeout; ; waited += StartTimeout)
        {
            await Task.Delay(StartTimeout, Time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_stopping.IsCancellationRequested || _server is not null)
            {
                return;
            }

            var isOpeningStore = waited < _plannedOutageMax && !StartingHost().IsDefault;
            if (_isUsed && !isOpeningStore)
            {
                LogNoHost(Log, Misconfiguration ?? ExplainNone());
                return;
            }
        }
    }

    [LoggerMessage(3200, LogLevel.Information, "Using the durable server hosted by {Host} at {Address}. Previous host: {Former}")]
    private static partial void LogHost(ILogger logger, string host, string address, string former);

    [LoggerMessage(3201, LogLevel.Warning, "No durable server is available: {Why}")]
    private static partial void LogNoHost(ILogger logger, string why);

    [LoggerMessage(
        3204,
        LogLevel.Warning,
        "Stream {Stream} is missing on the server at {Address}, which spoke {Former} and now speaks {Protocol}. "
            + "If it was upgraded, creating the stream would delete the messages of the previous version. Messages wait until an operator confirms it")]
    private static partial void LogReplaced(ILogger logger, string stream, string address, string former, string protocol);

    /// <summary>A server and its client.</summary>
    private sealed record Server(MemberId Host, string Address, IggyClient Client)
    {
        /// <summary>Identifies the store of the host; see <see cref="AnnouncedServer.Store"/>.</summary>
        public ulong Store { get; init; }

        /// <summary>Whether the log has reported that another version replaced the server.</summary>
        public bool IsReplaced { get; set; }
    }
}
