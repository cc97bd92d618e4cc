using System.Globalization;
using System.Net;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Engine.Time;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Embedded.Log;
using Chirps.Node;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Backend;

/// <summary>
/// Hosts the embedded server for the whole mesh. It accepts only mutual TLS with the mesh's certificates, and its address is published in the node's key-values. If another store wins the
/// election, hands over the stored messages.
/// </summary>
internal sealed partial class IggyHost : IAsyncDisposable
{
    private static readonly TimeSpan _retryPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _servingPause = TimeSpan.FromSeconds(10);

    private readonly INodeContext _node;
    private readonly IggyStoreLink _link;
    private readonly StoreWatch _watch;
    private readonly TimeProvider _time;
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _log;
    private readonly Lazy<HostMetrics> _metrics;
    private readonly OwnCandidacy _candidacy;
    private readonly TemporaryStore _temporary;
    private readonly NameResolver _resolver;
    private readonly bool _isVacant;
    private readonly CancellationTokenSource _stopping = new();
    private readonly HashSet<MemberId> _rivals = []; // rivals that were already logged
    private readonly Dictionary<AnnouncedServer, MeshInstant> _unreached = []; // when each server was last tried without success
    private readonly EmbeddedIggyOptions _options;
    private readonly long _started;
    private readonly Task _running;
    private volatile EmbeddedIggyServer? _server;
    private string? _problem; // the last handover error that was logged

    /// <summary>Starts to host.</summary>
    /// <param name="node">The node.</param>
    /// <param name="link">The node's connection, which is told which server to use.</param>
    /// <param name="watch">Is told if the store has the channels of other clusters only.</param>
    /// <param name="metrics">The metrics of the server.</param>
    /// <param name="candidacy">What this node publishes about itself as a host.</param>
    /// <param name="temporary">Reports the risks of a temporary disk.</param>
    /// <param name="resolver">Resolves the name of the first seed.</param>
    /// <param name="isVacant">Whether it is already known that no other member hosts.</param>
    /// <param name="time">The clock.</param>
    /// <param name="loggers">Creates the loggers.</param>
    public IggyHost(
        INodeContext node, IggyStoreLink link, StoreWatch watch, Lazy<HostMetrics> metrics, OwnCandidacy candidacy, TemporaryStore temporary,
        NameResolver resolver, bool isVacant, TimeProvider time, ILoggerFactory loggers)
    {
        (_metrics, _candidacy, _temporary, _resolver, _isVacant) = (metrics, candidacy, temporary, resolver, isVacant);
        _node = node;
        _link = link;
        _time = time;
        _loggers = loggers;
        _log = loggers.CreateLogger<IggyHost>();
        _started = time.GetTimestamp();
        _options = Options();
        node.NodeRevoked += revoked => _server?.CutOff(revoked);
        // Hold messages until it is known whether this node serves its own store. If they went to another server, they would overtake the stored ones.
        _watch = watch;
        link.Hold();
        _running = Task.Run(() => LoopGuard.RunAsync("Hosting the durable server", _ => RunAsync(), _log, TimeProvider.System, _stopping.Token));
    }

    private MeshInstant Now => MeshInstant.Zero + _time.GetElapsedTime(_started);

    /// <summary>The current number of connections to the server.</summary>
    public int Connections => _server?.Connections ?? 0;

    private bool IsFirst => IsFirstOf(_node.Options);

    private bool HasStore => HasStoreOf(_node);

    /// <summary>Whether this node creates a store without regard to other members. Not beside one on a temporary disk, which moves here with the progress of its readers.</summary>
    private bool BeginsMesh => IsFirst && !IsTemporary && _node.Signer.IsDefault && !MeshHosting.Of(_node).Servers.Any(static server => server.Disk == DiskKind.Temporary);

    /// <summary>Whether a node starts a new mesh, and so hosts its messages.</summary>
    public static bool IsFirstOf(MeshOptions options) => options.Mesh.Seeds.Nodes.Count == 0;

    /// <summary>Whether a node has stored messages.</summary>
    public static bool HasStoreOf(INodeContext node) => StoreFiles.HasStore(DirectoryOf(node));

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _stopping.Dispose();
        if (IsTemporary && HasStore)
        {
            await _temporary.ReportLossAsync(_link.Stream, _link.Host).ConfigureAwait(false);
        }
    }

    private async Task RunAsync()
    {
        // After a start, a node does not know yet which members there were. A node without seeds starts a new mesh.
        var timeout = IsFirst ? HostElection.Timeout : _node.Options.SwimSettings.TombstoneTime;
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                // One iteration: wait until this node should host, host, and hand over to another host.
                var hosting = HostingRecord.Load(_options.DataDirectory);
                if (hosting.Damage is { } damage)
                {
                    LogRecordDamaged(_log, HostingRecord.PathIn(_options.DataDirectory), damage, HostingRecord.AfterDamage(_options.DataDirectory));
                }

                if (!hosting.Host.IsDefault || (!HasStore && (hosting.Damage is not null || !BeginsMesh)))
                {
                    await StandByAsync(hosting, timeout).ConfigureAwait(false);
                    hosting = ResumeHosting();
                }

                await WaitWhileSupersededAsync().ConfigureAwait(false);
                await ServeAsync(hosting).ConfigureAwait(false);
                timeout = HostElection.Timeout;
            }
            catch (Exception) when (_stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception exception)
            {
                await ReportFailureAsync(exception).ConfigureAwait(false);
                await Task.Delay(_retryPause, _time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>Tells the mesh and the operator that the server does not run. A node with a store keeps its offer, so that no other one starts an empty store.</summary>
    private async Task ReportFailureAsync(Exception exception)
    {
        // This fails only when the node stops.
        await (HasStore ? KeepOnlyOfferAsync() : WithdrawAsync()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // The node must be able to use another server while this one cannot start.
        _link.Release();
        _holdsStore = false;
        var problem = $"this node cannot start its server. {exception.Message}";
        if (_link.HostingProblem != problem)
        {
            LogNotHosting(_log, _options.DataDirectory, exception);
            _link.HostingProblem = problem;
        }
    }

    /// <summary>Uses the server of another node, until there is none or an operator chooses this node.</summary>
    /// <param name="hosting">The host that received this node's messages.</param>
    /// <param name="timeout">How long there must be no host before this node serves its own store again.</param>
    private async Task StandByAsync(HostingRecord hosting, TimeSpan timeout)
    {
        await WithdrawAfterFailureAsync().ConfigureAwait(false);
        _link.Release(awaited: hosting.Host);
        var hasStore = HasStore;
        var firstStoreTimeout = _isVacant || (IsFirst && _node.Signer.IsDefault) ? TimeSpan.Zero : HostElection.Timeout;
        var vacancy = new HostVacancy(hosting, hasStore ? timeout : firstStoreTimeout);
        var firstSeed = new FirstSeed(_node, _resolver, _time);
        while (true)
        {
            var changed = _link.Announced.Next;
            _holdsStore = false;
            await ReceiveStoreAsync().ConfigureAwait(false);
            var others = MeshHosting.Of(_node);

            // A node whose store was moved away never starts an empty one by itself.
            var mayCreate = !hasStore && hosting.Host.IsDefault && hosting.Damage is null && others.Servers.Count == 0 && !_node.AwaitsSigner;
            _candidacy.SetFirst(mayCreate && (IsFirst || firstSeed.IsSelf(_stopping.Token)));
            _link.IsFirstSeed = mayCreate && HostPlacement.Creates(_candidacy.Current, others);
            var isVacant = vacancy.ShouldHost(Now, others, HostStatusOf, mayHost: hasStore || _link.IsFirstSeed);
            if (_isDesignated || isVacant)
            {
                return;
            }

            var pause = others.Servers.Count == 0 ? _retryPause : _servingPause;
            await Waits.ForAnyAsync(mayCreate && firstSeed.Pending is { } answer ? [changed, answer] : [changed], pause, _time, _stopping.Token).ConfigureAwait(false);
            _stopping.Token.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Keeps the store closed while another process has this node's name. That one may have a copy of it, and both would confirm different messages at the same offsets.</summary>
    private async Task WaitWhileSupersededAsync()
    {
        if (!_node.IsSuperseded)
        {
            return;
        }

        _holdsStore = false;
        _link.Release();
        await WithdrawAfterFailureAsync().ConfigureAwait(false);
        LogSuperseded(_log, _node.Self.ToString());
        while (_node.IsSuperseded)
        {
            await Task.Delay(_retryPause, _time, _stopping.Token).ConfigureAwait(false);
        }
    }

    /// <summary>Records that this node no longer waits for the host that received its messages.</summary>
    private HostingRecord ResumeHosting()
    {
        var directory = _options.DataDirectory;
        if (!HasStore)
        {
            HostingRecord.Delete(directory);
        }

        var hosting = HostingRecord.Read(directory);
        if (!hosting.Host.IsDefault)
        {
            hosting = new HostingRecord(hosting.Rank);
            hosting.Write(directory);
            LogServesAgain(_log);
        }

        return hosting;
    }

    /// <summary>Runs the server until everything was handed over to another host, or a handover failed after the server was stopped, so that it must start again.</summary>
    private async Task ServeAsync(HostingRecord hosting)
    {
        var self = _node.Membership.Self;
        _holdsStore = true;
        try
        {
            // Opening a large store takes time. The offer keeps other nodes from taking over in the meantime.
            await OfferAsync(new AnnouncedServer(self.Id, "", 0)).ConfigureAwait(false);
            var server = await EmbeddedIggyServer.StartAsync(_options, _metrics.Value.Log, _time, _loggers, openPort: OpenPort).ConfigureAwait(false);
            await using var stopped = server.ConfigureAwait(false);
            (_server, _served) = (server, server.Storage);
            _link.HostingProblem = null;
            var store = server.Storage.State.SinceMicroseconds;
            var catalog = server.Storage.State;
            if (catalog.Find(_link.Stream) is null && catalog.Topics.Any())
            {
                _watch.ReportOtherClusters(catalog.Streams.Values.Select(static stream => stream.Name));
            }

            if (hosting.Damage is not null)
            {
                // If the store was moved, the copy at its target has the rank of the store, and must win.
                hosting = new HostingRecord(store + 1);
                hosting.Write(_options.DataDirectory);
            }

            var own = new AnnouncedServer(self.Id, AddressOf(server), hosting.Rank ?? store) { Store = store, IsAnnounced = false, Disk = _candidacy.Current.Disk };
            _link.Use(own);
            await OfferAsync(own).ConfigureAwait(false);
            for (var election = new HostElection(); ;)
            {
                own = await DecideAsync(election, own).ConfigureAwait(false);
                if (election.Role != HostRole.Yields && _move is null)
                {
                    break; // superseded
                }

                var hasStopped = election.Role == HostRole.Yields ? HandOverAsync(server, own, election) : SendStoreAsync(server, own, _move!);
                if (await hasStopped.ConfigureAwait(false))
                {
                    break;
                }
            }
        }
        finally
        {
            EndCommands();
        }

        _stopping.Token.ThrowIfCancellationRequested();
        await WithdrawAsync().ConfigureAwait(false);
    }

    /// <summary>Returns the port of the mesh, unless the configuration sets another one.</summary>
    private MeshPort? OpenPort()
        => _options.Endpoint.Port == 0 || _options.Endpoint.Port == _node.LocalEndPoint.Port ? MeshPort.TryOpen(_node) : null;

    /// <summary>Returns the address at which other nodes reach the server. The port of the mesh can have another number outside of a NAT or container.</summary>
    private string AddressOf(EmbeddedIggyServer server)
    {
        var self = _node.Membership.Self.Address.ToIPEndPoint();
        var isSameSocket = server.LocalEndPoint.Port == _node.LocalEndPoint.Port && _node.Options.Swim.Carrier == MembershipCarrier.Quic;
        return (isSameSocket ? self : new IPEndPoint(self.Address, server.LocalEndPoint.Port)).ToString();
    }

    /// <summary>Serves, and announces the server as soon as the election is decided. Returns when another host wins, the store must move, or this process is superseded.</summary>
    /// <returns>The server as it is currently announced.</returns>
    private async Task<AnnouncedServer> DecideAsync(HostElection election, AnnouncedServer own)
    {
        while (true)
        {
            var changed = _link.Announced.Next;
            var others = MeshHosting.Of(_node);
            var rank = election.Decide(Now, own, others, IsTaken, AwaitedStatusOf);
            var isDesignated = _isDesignated;
            if (election.Role == HostRole.Yields || _move is not null || _node.IsSuperseded)
            {
                _isDesignated = false;
                return own;
            }

            if ((election.Role == HostRole.ServesMesh || isDesignated) && (!own.IsAnnounced || own.Since != rank))
            {
                own = own with { IsAnnounced = true, Since = rank };
                (_isAnnounced, _isDesignated) = (true, false);
                await AnnounceAsync(own).ConfigureAwait(false);
            }

            _rivals.IntersectWith(others.Servers.Select(static server => server.Host));
            foreach (var rival in others.Servers.Where(server => own.IsAnnounced && server.Address.Length > 0 && _rivals.Add(server.Host)))
            {
                LogRival(_log, rival.Host.ToString(), Explain(rival));
            }

            if (IsTemporary)
            {
                PlaceStore(others);
            }

            if (_move is null)
            {
                await PauseAsync(changed, _retryPause).ConfigureAwait(false);
            }
        }
    }

    private string Explain(AnnouncedServer rival) => rival switch
    {
        { Since: null } => "that node runs version 0.1, which chooses the lowest node name. Until it is upgraded, its stored messages can be read only there",
        _ when !IsTaken(rival) => "that server does not answer",
        { Disk: DiskKind.Temporary } when !IsTemporary => "that node has a temporary disk, and hands over its stored messages",
        _ => "the mesh uses it, or its store is older. The other host hands over its stored messages",
    };

    private string ExplainWinner(AnnouncedServer winner) => winner switch
    {
        { Since: null } => "its version goes by the lower name",
        { Disk: DiskKind.Lasting } when IsTemporary => "its disk lasts",
        _ => "the mesh uses it, or its store is older",
    };

    /// <summary>Hands over to the winning host. This node continues to serve until almost everything is moved. Messages sent after that wait in outboxes, and follow.</summary>
    /// <returns>Whether the server has stopped.</returns>
    private async Task<bool> HandOverAsync(EmbeddedIggyServer server, AnnouncedServer own, HostElection election)
    {
        var winner = election.Winner!;
        var target = new IggyStoreLink(_node, _time, _loggers);
        await using var closed = target.ConfigureAwait(false);
        target.Connect(winner);
        var handover = new StoreHandover(_node, target, winner, _log);
        try
        {
            await target.Client!.WithTimeout(HostElection.Timeout).ConnectAsync(_stopping.Token).AsTask().WithStoreErrors().ConfigureAwait(false);
            LogYielded(_log, winner.Host.ToString(), ExplainWinner(winner));
            await handover.MoveChannelsAsync(server.Storage, _stopping.Token).ConfigureAwait(false);
        }
        catch (StoreException exception)
        {
            // Nothing has changed. This node continues to serve, and tries again later.
            Report(exception);
            _unreached[winner] = Now;
            return false;
        }

        var storage = await StopServingAsync(server).ConfigureAwait(false);
        await using var opened = storage.ConfigureAwait(false);
        for (var tried = _time.GetTimestamp(); ;)
        {
            try
            {
                await handover.MoveAllAsync(storage, _stopping.Token).ConfigureAwait(false);
                new HostingRecord(Math.Max((winner.Since ?? 0) + 1, own.Since!.Value), winner.Host, winner.Store).Write(_options.DataDirectory);
                _link.Release();
                return true;
            }
            catch (StoreException exception) when (_time.GetElapsedTime(tried) < _servingPause)
            {
                Report(exception);
                await Task.Delay(_retryPause, _time, _stopping.Token).ConfigureAwait(false);
            }
            catch (StoreException exception)
            {
                Report(exception);
                _unreached[winner] = Now;
                return true;
            }
        }
    }

    /// <summary>
    /// Stops the server, and opens its store. Nothing is stored from now on, so later messages cannot overtake moved ones. Other nodes hold theirs until this server is no longer announced.
    /// </summary>
    private async Task<Storage> StopServingAsync(EmbeddedIggyServer server)
    {
        _link.Hold();
        await EndSendsAsync().ConfigureAwait(false);
        await server.DisposeAsync().ConfigureAwait(false);
        return await Storage.OpenAsync(_options, new ServerDisk(_options.DataDirectory), _metrics.Value.Log, _time, _log).ConfigureAwait(false);
    }

    /// <summary>
    /// Waits for pending sends of this node. The server handles requests in order, so when it answers this one, it has received all earlier ones, and completes them before it stops.
    /// </summary>
    private async Task EndSendsAsync()
    {
        try
        {
            await _link.Client!.WithTimeout(_retryPause).PingAsync(_stopping.Token).ConfigureAwait(false);
        }
        catch (IggyException)
        {
            // Unanswered messages go to the outbox. The server detects duplicates by their ids.
        }
    }

    /// <summary>Whether a server can be chosen. One that did not answer is tried again after a pause.</summary>
    private bool IsTaken(AnnouncedServer server)
    {
        foreach (var (old, _) in _unreached.Where(one => Now - one.Value >= _servingPause).ToArray())
        {
            _unreached.Remove(old);
        }

        return !_unreached.Keys.Any(one => one.Host == server.Host && one.Address == server.Address);
    }

    private void Report(StoreException exception)
    {
        if (_problem != exception.Message)
        {
            _problem = exception.Message;
            StoreHandover.LogNotMoved(_log, exception.Message);
        }
    }

    private async Task PauseAsync(Task changed, TimeSpan pause)
    {
        await changed.WaitAsync(pause, _time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stopping.Token.ThrowIfCancellationRequested();
    }

    private Task<StateWriteResult> OfferAsync(AnnouncedServer server) => SetAsync(AnnouncedServer.OfferKey, server.ToOffer());

    private async Task AnnounceAsync(AnnouncedServer server)
    {
        await OfferAsync(server).ConfigureAwait(false);
        // Publish the rank first: without it, other nodes would take this one for version 0.1.
        await SetAsync(ReservedKeys.IggyStore, server.Since!.Value.ToString(CultureInfo.InvariantCulture)).ConfigureAwait(false);
        await SetAsync(ReservedKeys.Iggy, server.Address).ConfigureAwait(false);
        if (server.Since != server.Store)
        {
            new HostingRecord(server.Since).Write(_options.DataDirectory);
        }
    }

    private async Task WithdrawAsync()
    {
        await _node.DeleteReservedAsync(ReservedKeys.Iggy, _stopping.Token).ConfigureAwait(false);
        await _node.DeleteReservedAsync(AnnouncedServer.OfferKey, _stopping.Token).ConfigureAwait(false);
    }

    private async Task KeepOnlyOfferAsync()
    {
        await _node.DeleteReservedAsync(ReservedKeys.Iggy, _stopping.Token).ConfigureAwait(false);
        await OfferAsync(new AnnouncedServer(_node.Self, "", 0)).ConfigureAwait(false);
    }

    private Task WithdrawAfterFailureAsync() => _link.HostingProblem is null ? Task.CompletedTask : WithdrawAsync();

    private Task<StateWriteResult> SetAsync(string key, string value) => _node.SetReservedAsync(key, Encoding.UTF8.GetBytes(value), _stopping.Token);

    private MemberStatus? StatusOf(MemberId id) => _node.Membership.TryGet(id, out var member) ? member.Status : null;

    /// <summary>A former host that uses a configured server counts as away, so that no other node starts an empty store.</summary>
    private MemberStatus? HostStatusOf(MemberId id) => UnusedStore.IsOn(_node, id) ? MemberStatus.Left : AwaitedStatusOf(id);

    /// <summary>A host that has left with a temporary disk does not return, so it counts as forgotten. One that is dead may only be cut off.</summary>
    private MemberStatus? AwaitedStatusOf(MemberId id)
    {
        var status = StatusOf(id);
        return status == MemberStatus.Left && HostCandidate.Read(_node.ClusterState.Of(id))?.Disk == DiskKind.Temporary ? null : status;
    }

    /// <summary>Returns the directory of a node's store.</summary>
    public static string DirectoryOf(INodeContext node)
        => node.Options.Backends.Iggy.DataDirectory is { Length: > 0 } directory ? directory : DataDirectory.FolderOf(node.Options.Mesh.DataDirectory, "iggy", node.Self);

    private EmbeddedIggyOptions Options()
    {
        var options = _node.Options;
        var iggy = options.Backends.Iggy;
        return new EmbeddedIggyOptions
        {
            Endpoint = new IPEndPoint(IPEndPoint.Parse(options.Mesh.ListenAddress).Address, iggy.Port),
            DataDirectory = DirectoryOf(_node),
            Durability = (Durability)iggy.Durability,
            DeduplicationWindow = iggy.DeduplicationWindow,
            Password = IggyStoreLink.HostedPassword,
            Ownership = new MeshOwnership(_node.Self.ToString()),
            UnwatchedTopic = DurableChannels.GroupLog,
            Tls = () => StreamTls.ForServer(_node.Material),
        };
    }

    [LoggerMessage(3210, LogLevel.Error, "Hosting the durable server with {Directory} failed. It will be retried")]
    private static partial void LogNotHosting(ILogger logger, string directory, Exception exception);

    [LoggerMessage(3211, LogLevel.Warning, "{Host} hosts durable messages too, and the mesh uses its server: {Why}. This node hands over its stored messages")]
    private static partial void LogYielded(ILogger logger, string host, string why);

    [LoggerMessage(3212, LogLevel.Warning, "{Host} hosts durable messages too, but the mesh uses this node's server: {Why}")]
    private static partial void LogRival(ILogger logger, string host, string why);

    [LoggerMessage(3213, LogLevel.Warning, "This node hosts durable messages again, because no other server takes precedence")]
    private static partial void LogServesAgain(ILogger logger);

    [LoggerMessage(3294, LogLevel.Warning, "Another process runs under the name {Node}. This one does not serve its durable messages until that one has stopped")]
    private static partial void LogSuperseded(ILogger logger, string node);

    [LoggerMessage(3295, LogLevel.Warning, "{Path}, which says whether this node has given its store to another one, is damaged: {Problem}. {Consequence}")]
    private static partial void LogRecordDamaged(ILogger logger, string path, string problem, string consequence);
}
