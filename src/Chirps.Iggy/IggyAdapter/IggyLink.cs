using System.Collections.Concurrent;
using System.ComponentModel;
using System.Net;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Node;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Backend;

/// <summary>
/// The connection to the durable server: the configured one, or the one that a node of the mesh hosts and announces in its key-values.
/// A node that hosts a server uses its own. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class IggyLink : IChannelServer, IAsyncDisposable
{
    /// <summary>The password of hosted servers. It protects nothing and need not: only nodes with a certificate of the cluster can connect.</summary>
    internal const string HostedPassword = "chirps-mesh";

    /// <summary>After this time without a server, a warning with the reason is logged.</summary>
    internal static readonly TimeSpan HostTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How long information about a channel is cached. Operators can add partitions and delete channels.</summary>
    internal static readonly TimeSpan CacheTime = TimeSpan.FromSeconds(10);

    /// <summary>The maximum number of channels whose partitions are cached.</summary>
    private const int CachedChannelsMax = 20_000;

    /// <summary>The maximum number of channels for which refusals are remembered.</summary>
    private const int RefusalsMax = 1000;

    /// <summary>How long a refusal is shown if no later message goes to its channel. Queued messages are sent again sooner.</summary>
    private static readonly TimeSpan _refusalAge = TimeSpan.FromMinutes(1);

    /// <summary>How long a restart of the host, or a move of its store, may interrupt the server without a warning.</summary>
    private static readonly TimeSpan _plannedOutageMax = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan _reconnectMax = TimeSpan.FromSeconds(1);

    private readonly Lock _replaced = new();
    private readonly INodeContext _node;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stopping = new();
    private volatile Server? _server;

    // Set by the node's own host: use its server, or wait. Otherwise, the link looks for a server.
    private volatile AnnouncedServer? _own;
    private volatile bool _isHeld;
    private MemberId _awaited;

    private string _publishedUse = "";
    private volatile bool _isUsed; // by this node itself, and not only because other members use durable messages
    private long? _begunAt;
    private volatile bool _hasConnected;
    private ProtocolRecord? _protocolRecord; // only for a configured server
    private Task _watching = Task.CompletedTask;
    private Task _warning = Task.CompletedTask;

    internal IggyLink(INodeContext node, TimeProvider time, ILoggerFactory loggers)
    {
        _node = node;
        _time = time;
        _log = loggers.CreateLogger<IggyLink>();
    }

    /// <summary>The client of the server; <see langword="null"/> while no server is known. Replaced when another node hosts the server or its address changes. Do not dispose it.</summary>
    public IggyClient? Client => _server?.Client;

    /// <summary>The Iggy stream of this cluster.</summary>
    public string Stream => Options.Stream.Length > 0 ? Options.Stream : _node.Cluster;

    /// <summary>The node that hosts the server; the default value for a configured server, or if there is none.</summary>
    public MemberId Host => _server?.Host ?? default;

    /// <summary>The address of the server, <c>host:port</c>; <see langword="null"/> while none is known.</summary>
    public string? Address => _server is { Host.IsDefault: true } configured ? configured.Client.Address : _server?.Address;

    /// <summary>Whether the server is connected. The connection to a host that has disappeared stays open for a while, but the mesh knows better.</summary>
    public bool IsConnected
    {
        get
        {
            var isConnected = !_isHeld && _server is { Client.IsConnected: true } server && !IsLost(server);
            if (isConnected)
            {
                _hasConnected = true;
            }

            return isConnected;
        }
    }

    /// <summary>
    /// Whether this node's server has stopped because its messages move to another host. Unanswered messages can safely be resent there, because hosted servers detect duplicates by their ids.
    /// </summary>
    internal bool IsMoving => _isHeld && _own is not null;

    /// <summary>Why the server cannot be used, as text for operators; <see langword="null"/> while it can.</summary>
    internal string? Problem => _server switch
    {
        _ when IsMoving => "this node is moving its stored messages to another host",
        { } server when !server.Client.IsConnected || IsLost(server)
            => $"the durable server at {Address}{(server.Host.IsDefault ? "" : $", hosted by {server.Host},")} cannot be reached: {Explain(server)}",
        { } server => server.Client.MissingMajority ?? ExplainRefusal(server),
        null => $"no durable server is available: {HostingProblem ?? ExplainNone()}",
    };

    /// <summary>Why the last start of this node's own server failed.</summary>
    internal string? HostingProblem { get; set; }

    /// <summary>Why a crash of the server may lose confirmed messages; <see langword="null"/> if no such reason is known.</summary>
    internal string? Caveat => _server is { } server && (server.Caveat ?? WeaknessOf(server.Client)) is { } why ? $"a crash of the server may lose messages whose receipt says Persisted: {why}" : null;

    /// <summary>Whether this node is the first seed or acts in its place, and so starts a server if no other member does.</summary>
    internal bool IsFirstSeed { get; set; }

    /// <summary>Whether this node has only just started to use durable messages. The server may have to start first, so messages wait for it instead of going to the outbox.</summary>
    internal bool IsBeginning => _begunAt is { } begun && !_hasConnected && !_stopping.IsCancellationRequested && _time.GetElapsedTime(begun) < HostTimeout;

    /// <summary>Raised when the server or the state of the connection changes.</summary>
    internal ChangeSignal Changed { get; } = new();

    /// <summary>Raised when a node announces or withdraws a server, and when a member joins or leaves.</summary>
    internal ChangeSignal Announced { get; } = new();

    /// <inheritdoc cref="IggyBackendFactory.Layouts" />
    internal IReadOnlyDictionary<string, ChannelLayout>? Layouts { get; init; }

    private IggyOptions Options => _node.Options.Backends.Iggy;

    /// <summary>Returns the number of partitions of a channel. Creates the channel if it does not exist.</summary>
    /// <exception cref="IggyException">No server is available, or it refused the request.</exception>
    public ValueTask<int> PartitionsAsync(string channel, CancellationToken cancellationToken = default) => PartitionsAsync(channel, null, cancellationToken);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_stopping.IsCancellationRequested)
        {
            return;
        }

        await _stopping.CancelAsync().ConfigureAwait(false);
        await _watching.ConfigureAwait(false);
        await _warning.ConfigureAwait(false);
        if (Interlocked.Exchange(ref _server, null) is { } server)
        {
            await server.Client.DisposeAsync().ConfigureAwait(false);
        }

        Changed.Raise();
        _stopping.Dispose();
    }

    /// <summary>Returns the number of partitions of a channel. Creates the channel if it does not exist.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="expiry">How long a new channel keeps messages, in microseconds; <see langword="null"/> for the configuration of this node.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="IggyException">No server is available, or it refused the request.</exception>
    internal async ValueTask<int> PartitionsAsync(string channel, ulong? expiry, CancellationToken cancellationToken)
    {
        var server = _server ?? throw IggyException.NotConnected("No durable server is known.");
        if (CachedPartitions(server, channel) is { } cached)
        {
            return cached;
        }

        var layout = Layouts?.GetValueOrDefault(channel) ?? new ChannelLayout(Options.Partitions, Options.Retention, ReplacesRetention: false);
        var retention = layout.Retention;
        var isOwnInbox = DurableChannels.NodeOf(channel) == _node.Membership.Self.Id;
        if (DurableChannels.IsInbox(channel) && !isOwnInbox)
        {
            // A node of version 0.1.0 never sets the retention of its inbox, so the value of the node that creates it would be permanent.
            expiry ??= retention > TimeSpan.Zero && await _node.KnowsOlderMemberAsync(cancellationToken).ConfigureAwait(false) ? 0 : InboxExpiry.UntilOwnerComes(retention);
        }

        var partitions = await ChannelMaker.PartitionsAsync(
            server.Client,
            Stream,
            channel,
            layout.Partitions,
            expiry ?? (ulong)retention.TotalMicroseconds,
            ReportCaveat,
            () => CheckNotReplaced(server),
            cancellationToken,
            Options.Copies, Options.SegmentBytes).ConfigureAwait(false);
        RecordProtocol(server);
        // The configured retention also applies to existing channels: the broadcast channel and this node's own inbox.
        if (layout.ReplacesRetention || isOwnInbox || (retention > TimeSpan.Zero && channel == DurableChannels.Broadcast))
        {
            try
            {
                await ChannelMaker.RetainAsync(server.Client, Stream, channel, retention, isExplicit: layout.ReplacesRetention, cancellationToken).ConfigureAwait(false);
            }
            catch (IggyException exception) when (exception.Failure == IggyFailure.Refused)
            {
                LogNotRetained(_log, channel, exception.Message);
            }
        }

        if (server.Partitions.Count >= CachedChannelsMax)
        {
            server.Partitions.Clear();
        }

        server.Partitions[channel] = (partitions, _time.GetTimestamp());
        return partitions;
    }

    /// <summary>Records whether the server accepts this node's messages to a channel.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="failure">The error; <see langword="null"/> if a message was stored.</param>
    internal void Report(string channel, Exception? failure)
    {
        if (_server is not { } server)
        {
            return;
        }

        // A cluster counts as connected while the primary of a partition is not.
        var isOfChannel = failure switch
        {
            IggyException { Failure: IggyFailure.Refused } => true,
            IggyException { Failure: IggyFailure.NotConnected } => server.Client is { IsCluster: true, IsConnected: true },
            _ => false,
        };
        if (isOfChannel)
        {
            RecordRefusal(server, channel, (IggyException)failure!);
        }
        else if (failure is null && !server.Refusals.IsEmpty)
        {
            server.Refusals.TryRemove(channel, out _);
        }
    }

    /// <summary>Allows the stream to be created on a server that was replaced by another version; see <see cref="ProtocolRecord"/>.</summary>
    internal void AcceptServer() => _protocolRecord?.Forget();

    /// <summary>Records that a crash of the server may lose confirmed messages. Logged once for each server.</summary>
    internal void ReportCaveat(string why)
    {
        if (_server is { } server && Interlocked.CompareExchange(ref server.Caveat, why, null) is null)
        {
            LogDoubt(_log, server.Address, why);
        }
    }

    /// <inheritdoc/>
    void IChannelServer.Forget(string channel) => Forget(channel);

    /// <inheritdoc/>
    bool IChannelServer.IsOutdated(string channel, int partitions) => CachedPartitions(_server, channel) != partitions;

    /// <summary>Uses the server that this node hosts.</summary>
    internal void Use(AnnouncedServer own)
    {
        (_own, _isHeld) = (own, false);
        Announced.Raise();
        Changed.Raise();
    }

    /// <summary>Sends nothing until <see cref="Use"/> or <see cref="Release"/> is called.</summary>
    internal void Hold()
    {
        _isHeld = true;
        Changed.Raise();
    }

    /// <summary>Uses the server that another node announces.</summary>
    /// <param name="awaited">The host that received this node's stored messages, if they were handed over.</param>
    internal void Release(MemberId awaited = default)
    {
        (_own, _isHeld, _awaited) = (null, false, awaited);
        Announced.Raise();
        Changed.Raise();
    }

    /// <summary>Connects to a server without looking for others.</summary>
    internal void Connect(AnnouncedServer server) => _server = ServerOf(server);

    /// <summary>Tells hosts that this node uses no server, so that they need not wait for that information. Call it before <see cref="Start"/>.</summary>
    internal void PublishNoUse() => _watching = PublishUseAsync(ServerUser.None);

    /// <summary>Records that this node itself uses durable messages. While it knows no server, it asks the mesh for one.</summary>
    internal void MarkUsed()
    {
        if (!_isUsed)
        {
            _isUsed = true;
            Announced.Raise();
        }
    }

    /// <summary>Starts to look for a server.</summary>
    /// <param name="isLate">Whether the node has been running without durable messages until now, so that messages may be sent immediately.</param>
    internal void Start(bool isLate)
    {
        _begunAt = isLate ? _time.GetTimestamp() : null;
        if (Options.Url.Length > 0)
        {
            var options = ReadUrl();
            PublishNoUse();
            var directory = DataDirectory.FolderOf(_node.Options.Mesh.DataDirectory, "outbox", _node.Membership.Self.Id);
            var known = new KnownServers(Path.Combine(directory, "cluster"), options, _log);
            _protocolRecord = new ProtocolRecord(Path.Combine(directory, "server"), $"{options.Host}:{options.Port}");
            _server = new Server(default, $"{options.Host}:{options.Port}", new IggyClient(options with
            {
                OtherServers = [.. options.OtherServers, .. known.Read()],
                ServersListed = known.Write,
                ConnectionChanged = Changed.Raise,
                Dialect = options.Dialect == IggyDialect.Auto ? (IggyDialect)Options.Dialect : options.Dialect,
                ReconnectDelayMax = _reconnectMax,
                Time = _time,
                Logger = _log,
            }));
        }
        else
        {
            _watching = WatchServersAsync(published: _watching);
            _warning = WarnAsync();
        }
    }

    /// <summary>Returns the cached number of partitions of a channel.</summary>
    internal bool TryGetPartitions(string channel, out int partitions)
    {
        var known = default((int Count, long AskedAt));
        var isKnown = _server?.Partitions.TryGetValue(channel, out known) == true;
        partitions = known.Count;
        return isKnown;
    }

    /// <summary>Forgets a channel that does not exist on the server. It is created when it is next needed.</summary>
    internal void Forget(string channel) => _server?.Partitions.TryRemove(channel, out _);

    /// <summary>Returns how real servers of a version have lost confirmed messages in tests, in spite of all settings.</summary>
    internal static string? WeaknessOf(IggyClient client) => client switch
    {
        { IsEmbedded: true } => null,
        { Dialect: IggyDialect.Classic } => "Iggy 0.8 and earlier can lose a few of the newest ones when it is killed. Use Iggy 0.9 or later",
        { IsCluster: true, ProtocolVersion: VsrDialect.ProtocolVersion } => "a cluster of Iggy 0.9 can lose a few of the newest ones if all its servers fail at once",
        _ => null,
    };

    private int? CachedPartitions(Server? server, string channel)
        => server is not null && server.Partitions.TryGetValue(channel, out var known) && _time.GetElapsedTime(known.AskedAt) < CacheTime ? known.Count : null;

    private void RecordRefusal(Server server, string channel, IggyException failure)
    {
        var now = _time.GetTimestamp();
        foreach (var old in server.Refusals.Where(one => !IsCurrent(one.Value)))
        {
            server.Refusals.TryRemove(old);
        }

        var known = server.Refusals.GetValueOrDefault(channel);
        if (known is null && server.Refusals.Count >= RefusalsMax)
        {
            return;
        }

        // Final rejections are logged with their messages.
        var isLasting = known is not null && !ChannelWriter.IsFinal(failure) && _time.GetElapsedTime(known.Since) >= DurableProblem.SilenceTime;
        server.Refusals[channel] = new Refusal(failure.Message, known?.Since ?? now, now, isLasting || known?.IsLogged == true);
        if (isLasting && !known!.IsLogged)
        {
            LogNotAccepted(_log, channel, failure.Message);
        }
    }

    private bool IsCurrent(Refusal refusal) => _time.GetElapsedTime(refusal.At) < _refusalAge;

    private string? ExplainRefusal(Server server)
        => server.Refusals.FirstOrDefault(one => IsCurrent(one.Value)) is { Key: { } channel, Value: var refusal }
            ? $"the durable server at {Address} accepts no messages to channel {channel}: {refusal.Why}"
            : null;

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
                    LogReplaced(_log, Stream, Address!, former, protocol);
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
        using var announcements = _node.WatchState(ReservedKeys.Iggy);
        using var members = _node.WatchMembership();
        var watching = Task.WhenAll(Announced.FollowAsync(announcements.Changes, _stopping.Token), Announced.FollowAsync(members.Changes, _stopping.Token));
        try
        {
            await published.ConfigureAwait(false);
            for (var lostAt = _time.GetTimestamp(); !watching.IsCompleted;)
            {
                var next = Announced.Next;
                if (IsConnected)
                {
                    lostAt = _time.GetTimestamp();
                }

                Changed.Raise(); // the host may have died or returned, on which IsConnected depends
                var isContested = await FollowAsync(_time.GetElapsedTime(lostAt) >= HostTimeout).ConfigureAwait(false);
                var withoutServer = _isUsed ? ServerUser.Wanted : ServerUser.None;
                await PublishUseAsync(_server is { } server ? ServerUser.Of(server.Host, server.Store) : withoutServer).ConfigureAwait(false);
                await Waits.ForAnyAsync([next, watching], isContested ? _reconnectMax : Timeout.InfiniteTimeSpan, _time, CancellationToken.None).ConfigureAwait(false);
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
            await _node.SetReservedAsync(ServerUser.Key, Encoding.UTF8.GetBytes(used), _stopping.Token).ConfigureAwait(false);
            _publishedUse = used;
        }
        catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException)
        {
            // The node stops.
        }
    }

    /// <summary>
    /// Chooses the server. Keeps the current host, even while no host is announced, because it may return at the same address. While several are announced, their hosts decide which one
    /// remains, and the others withdraw; until then, this node does not switch.
    /// </summary>
    /// <param name="isLost">Whether the current server has been unreachable for a long time.</param>
    /// <returns>Whether another server could be used instead.</returns>
    private async Task<bool> FollowAsync(bool isLost)
    {
        var former = _server;
        AnnouncedServer[] announced = [.. AnnouncedServer.In(_node).Where(server => server.Host != _node.Membership.Self.Id)];
        var present = announced.FirstOrDefault(server => server.Host == former?.Host);
        var others = announced.Where(server => server != present).ToArray();
        var next = isLost && others.Length > 0 ? AnnouncedServer.Choose(others) : present;
        var chosen = present is null || announced.Any(static server => server.Since is null) ? AnnouncedServer.Choose(announced) : next;
        var found = _own ?? (_isHeld ? null : chosen);
        if (found is null || (former is not null && former.Host == found.Host && former.Address == found.Address))
        {
            return others.Length > 0;
        }

        _server = ServerOf(found);
        Changed.Raise();
        LogHost(_log, found.Host.ToString(), found.Address, former is null ? "none" : former.Host.ToString());
        // Close the old client only after it was replaced, so that callers never get a closed one.
        if (former is not null)
        {
            await former.Client.DisposeAsync().ConfigureAwait(false);
        }

        return others.Length > 0;
    }

    private Server ServerOf(AnnouncedServer found)
    {
        var endpoint = IPEndPoint.Parse(found.Address);
        var listening = _node.LocalEndPoint.Address;
        var client = new IggyClient(new IggyClientOptions
        {
            Host = endpoint.Address.ToString(),
            Port = endpoint.Port,
            // Use the same local address as the node's other traffic, unless it listens on all addresses.
            LocalAddress = listening.AddressFamily == endpoint.AddressFamily && !listening.Equals(IPAddress.Any) && !listening.Equals(IPAddress.IPv6Any) ? listening : null,
            UseTls = true,
            Tls = () => StreamTls.ForClient(_node.Material, endpoint.Address.ToString(), found.Host.ToString()),
            Password = HostedPassword,
            // Servers of version 0.1 support only the older protocol. The newer one reports new messages, which avoids polling.
            Dialect = found.Since is null ? IggyDialect.Classic : IggyDialect.Vsr,
            IsEmbedded = true,
            MayBePlannedOutage = duration => duration < _plannedOutageMax && !HasCrashed(found.Host),
            ReconnectDelayMax = _reconnectMax,
            ConnectionChanged = Changed.Raise,
            Time = _time,
            Logger = _log,
        });
        return new Server(found.Host, found.Address, client) { Store = found.Store };
    }

    /// <summary>Whether the node that hosts the server is not a live member.</summary>
    private bool IsLost(Server server) => !server.Host.IsDefault && (!_node.Membership.TryGet(server.Host, out var host) || host.Status is MemberStatus.Dead or MemberStatus.Left);

    /// <summary>Whether the mesh has declared a host dead. One that stops gracefully has left instead, and one that moves its store stays alive.</summary>
    private bool HasCrashed(MemberId host) => _node.Membership.TryGet(host, out var member) && member.Status == MemberStatus.Dead;

    /// <summary>Returns the node that has a server which this node cannot use yet; the default value if there is none.</summary>
    private MemberId StartingHost()
    {
        if (_isHeld || _own is not null)
        {
            return _node.Membership.Self.Id;
        }

        return MeshHosting.StatesOf(_node).Select(AnnouncedServer.Read).FirstOrDefault(static server => server is not null)?.Host ?? default;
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
            return starting == _node.Membership.Self.Id ? "this node is starting one" : $"{starting} is starting one. If this lasts, see its log";
        }

        if (!_awaited.IsDefault)
        {
            return $"waiting for {_awaited}, which hosts the messages";
        }

        if (_node.AwaitsSigner)
        {
            return $"waiting for {_node.Signer}, which has signed the certificate of this node, to answer whether a store exists. If that node is lost, use: chirps iggy take-over";
        }

        // Members still name this node after it has returned without its store.
        var others = MeshHosting.Of(_node);
        if (others.Users.FirstOrDefault(user => !user.Host.IsDefault && user.Host != _node.Self) is { Host: { IsDefault: false } host })
        {
            return $"{host} hosts it and is down. Start that node again";
        }

        if (!IsFirstSeed && HostCandidate.Read(_node.ClusterState.Of(_node.Self)) is { IsFirst: true })
        {
            return "this node has a temporary disk, and waits for a member with a lasting one to start a server. If none does, and no stopped node has the store, use: chirps iggy take-over";
        }

        var seeds = _node.Options.Mesh.Seeds.Nodes;
        if (seeds.Count == 0 || IsFirstSeed)
        {
            return Options.Host ? "this node is starting one" : "no node hosts one, and Chirps:Backends:Iggy:Host is false on this node";
        }

        return _node.Joined.IsCompleted
            ? $"no node hosts one. Start a node without seeds, or the first seed, {seeds[0]}, with the same seeds and without Chirps:Backends:Iggy:Host = false. "
                + "If the host is lost, run 'chirps iggy take-over'"
            : "this node has not reached any of its seeds yet";
    }

    /// <summary>Logs a warning if there is no server after the time in which a mesh normally starts. A node that has not used durable messages has none that wait.</summary>
    private async Task WarnAsync()
    {
        for (var waited = HostTimeout; ; waited += HostTimeout)
        {
            await Task.Delay(HostTimeout, _time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_stopping.IsCancellationRequested || _server is not null)
            {
                return;
            }

            var isOpeningStore = waited < _plannedOutageMax && !StartingHost().IsDefault;
            if (_isUsed && !isOpeningStore)
            {
                LogNoHost(_log, ExplainNone());
                return;
            }
        }
    }

    [LoggerMessage(3200, LogLevel.Information, "Using the durable server hosted by {Host} at {Address}. Previous host: {Former}")]
    private static partial void LogHost(ILogger logger, string host, string address, string former);

    [LoggerMessage(3201, LogLevel.Warning, "No durable server is available, so messages wait in the outbox: {Why}")]
    private static partial void LogNoHost(ILogger logger, string why);

    [LoggerMessage(3202, LogLevel.Warning, "A crash of the server at {Address} may lose durable messages that it has confirmed: {Why}")]
    private static partial void LogDoubt(ILogger logger, string address, string why);

    [LoggerMessage(
        3204,
        LogLevel.Warning,
        "Stream {Stream} is missing on the server at {Address}, which spoke {Former} and now speaks {Protocol}. "
            + "If it was upgraded, creating the stream would delete the messages of the previous version. Messages wait until an operator confirms it")]
    private static partial void LogReplaced(ILogger logger, string stream, string address, string former, string protocol);

    [LoggerMessage(3203, LogLevel.Warning, "The server refused to change the retention of channel {Channel}, which stays as it was: {Why}")]
    private static partial void LogNotRetained(ILogger logger, string channel, string why);

    [LoggerMessage(3206, LogLevel.Warning, "The server accepts no messages to channel {Channel}, so they wait in the outbox: {Why}")]
    private static partial void LogNotAccepted(ILogger logger, string channel, string why);

    /// <summary>Why the server has refused messages, since when, and when last.</summary>
    private sealed record Refusal(string Why, long Since, long At, bool IsLogged);

    /// <summary>A server and its client.</summary>
    private sealed record Server(MemberId Host, string Address, IggyClient Client)
    {
        /// <summary>Why a crash of the server may lose confirmed messages.</summary>
        public string? Caveat;

        /// <summary>Identifies the store of the host; see <see cref="AnnouncedServer.Store"/>.</summary>
        public ulong Store { get; init; }

        /// <summary>The cached number of partitions of each channel. Another server can have different ones.</summary>
        public ConcurrentDictionary<string, (int Count, long AskedAt)> Partitions { get; } = new(StringComparer.Ordinal);

        /// <summary>For each channel to which the server accepts no messages: the reason.</summary>
        public ConcurrentDictionary<string, Refusal> Refusals { get; } = new(StringComparer.Ordinal);

        /// <summary>Whether the log has reported that another version replaced the server.</summary>
        public bool IsReplaced { get; set; }
    }
}
