using System.Net;
using Chirps.Channels.Monitoring;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Hosting.Core;
using Chirps.Node;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Hosting;

/// <summary>
/// Runs the steps of <see cref="HostCore"/> with the real server, disk and mesh. The server accepts only mutual TLS with the mesh's certificates, and its address is published in the
/// node's key-values. Thread-safe.
/// </summary>
internal sealed partial class IggyHost : IAsyncDisposable
{
    private readonly INodeContext _node;
    private readonly IggyStoreLink _link;
    private readonly StoreWatch _watch;
    private readonly TimeProvider _time;
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _log;
    private readonly Lazy<HostMetrics> _metrics;
    private readonly OwnCandidacy _candidacy;
    private readonly TemporaryStore _temporary;
    private readonly FirstSeed _firstSeed;
    private readonly HostKeys _keys;
    private readonly EmbeddedIggyOptions _options;
    private readonly long _started;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _running;

    /// <summary>Guards the core, which the commands of operators use too.</summary>
    private readonly Lock _gate = new();

    private readonly HostCore _core;
    private volatile EmbeddedIggyServer? _server;
    private HostState _followed; // the state that the link has followed last
    private string? _loggedDamage;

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
        (_node, _link, _watch, _metrics, _candidacy, _temporary, _time, _loggers) = (node, link, watch, metrics, candidacy, temporary, time, loggers);
        (_log, _started, _options) = (loggers.CreateLogger(LogCategories.Host), time.GetTimestamp(), Options());
        (_firstSeed, _keys) = (new FirstSeed(node, resolver, time), new HostKeys(node));
        _core = new HostCore(node.Self, hasSeeds: !IsFirstOf(node.Options), isVacant, node.Options.SwimSettings.TombstoneTime);
        node.NodeRevoked += revoked => _server?.CutOff(revoked);
        link.Hold();
        _running = Task.Run(() => LoopGuard.RunAsync("Hosting the durable server", _ => RunAsync(), _log, TimeProvider.System, _stopping.Token));
    }

    /// <summary>The current number of connections to the server.</summary>
    public int Connections => _server?.Connections ?? 0;

    private MeshInstant Now => MeshInstant.Zero + _time.GetElapsedTime(_started);

    /// <summary>Whether a node starts a new mesh, and so hosts its messages.</summary>
    public static bool IsFirstOf(MeshOptions options) => options.Mesh.Seeds.Nodes.Count == 0;

    /// <summary>Whether a node has stored messages.</summary>
    public static bool HasStoreOf(INodeContext node) => StoreFiles.HasStore(DirectoryOf(node));

    /// <summary>Returns the directory of a node's store.</summary>
    public static string DirectoryOf(INodeContext node)
        => node.Options.Backends.Iggy.DataDirectory is { Length: > 0 } directory ? directory : DataDirectory.FolderOf(node.Options.Mesh.DataDirectory, "iggy", node.Self);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _stopping.Dispose();
        if (_candidacy.Current.Disk == DiskKind.Temporary && HasStoreOf(_node))
        {
            await _temporary.ReportLossAsync(_link.Stream, _link.Host).ConfigureAwait(false);
        }
    }

    private async Task RunAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                await TakeStepsAsync().ConfigureAwait(false);
            }
            catch (Exception exception) when (!_stopping.IsCancellationRequested)
            {
                // Publishing fails only when the node stops.
                await PublishAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                ReportFailure(exception);
                await Task.Delay(HostCore.ShortPause, _time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception)
            {
                return;
            }
        }
    }

    /// <summary>Ends only with an exception, and then the server is stopped.</summary>
    private async Task TakeStepsAsync()
    {
        try
        {
            while (true)
            {
                _stopping.Token.ThrowIfCancellationRequested();
                var changed = _link.Announced.Next;
                var step = Decide(core => core.Next(Observe()));
                await PublishAsync().ConfigureAwait(false);
                await TakeAsync(step, changed).ConfigureAwait(false);
            }
        }
        finally
        {
            Tell(core => core.Fail(HasStoreOf(_node)));
            await CloseAsync().ConfigureAwait(false);
        }
    }

    private Task TakeAsync(HostStep step, Task changed) => step switch
    {
        HostStep.Wait wait => WaitAsync(wait, changed),
        HostStep.Receive receive => ReceiveAsync(receive.Host),
        HostStep.Open open => OpenAsync(open),
        HostStep.Remember remember => Task.Run(() => remember.Record.Write(_options.DataDirectory)),
        HostStep.Send send => SendAsync(send),
        HostStep.Yield yielding => YieldAsync(yielding),
        _ => CloseAsync(),
    };

    private T Decide<T>(Func<HostCore, T> decide)
    {
        lock (_gate)
        {
            return decide(_core);
        }
    }

    private void Tell(Action<HostCore> tell)
    {
        lock (_gate)
        {
            tell(_core);
        }
    }

    /// <summary>Call it with the lock held, so that a stop either prevents a transfer or waits for it.</summary>
    private HostSituation Observe() => new(Now, _time.GetUtcNow(), _candidacy.Current, MeshHosting.Of(_node))
    {
        ReadDisk = ReadDisk,
        Find = Find,
        IsFirstSeed = () => _firstSeed.IsSelf(_stopping.Token),
        Request = StoreMove.FindRequest(_node, _link.Host),
        IsSuperseded = _node.IsSuperseded,
        IsJoining = MeshHosting.IsJoining(_node, _time.GetUtcNow()),
        HasSigner = !_node.Signer.IsDefault,
        AwaitsSigner = _node.AwaitsSigner,
    };

    private KnownHost? Find(MemberId id)
        => _node.Membership.TryGet(id, out var member) ? new KnownHost(member.Status, HostCandidate.Read(_node.ClusterState.Of(id))?.Disk, UnusedStore.IsOn(_node, id)) : null;

    private HostDisk ReadDisk()
    {
        var directory = _options.DataDirectory;
        var record = HostingRecord.Load(directory);
        if (record.Damage is { } damage && damage != _loggedDamage)
        {
            LogRecordDamaged(_log, HostingRecord.PathIn(directory), damage, HostingRecord.AfterDamage(directory));
        }

        _loggedDamage = record.Damage;
        var hasStore = StoreFiles.HasStore(directory);
        return new HostDisk(hasStore, record, hasStore && !record.Host.IsDefault && record.IsOfMove(new StoredCatalog(directory).State?.SinceMicroseconds));
    }

    /// <summary>Tells the link and the members what the core has decided.</summary>
    private async Task PublishAsync()
    {
        // Only this loop changes these.
        var (state, offer) = (_core.State, _core.Offer);
        _link.IsFirstSeed = _core.Creates;
        _candidacy.SetFirst(_core.IsFirst);
        if (state != _followed && _core.UsesOthers)
        {
            _link.Release(_core.Awaited);
        }

        if (state != _followed && state == HostState.Superseded)
        {
            LogSuperseded(_log, _node.Self.ToString());
        }

        _followed = state;
        await _keys.PublishAsync(offer, _stopping.Token).ConfigureAwait(false);
    }

    private async Task WaitAsync(HostStep.Wait wait, Task changed)
    {
        foreach (var (host, why) in wait.Rivals)
        {
            LogRival(_log, host.ToString(), why);
        }

        if (wait.IsStranded)
        {
            _temporary.Watch(_server!.Storage);
        }

        // An answer that is not taken stays complete, and would end every wait at once.
        Task?[] answers = [_firstSeed.Pending, _node.Joined];
        Task[] events = [changed, .. answers.OfType<Task>().Where(static answer => !answer.IsCompleted)];
        await Waits.ForAnyAsync(events, wait.Time, _time, _stopping.Token).ConfigureAwait(false);
    }

    private async Task OpenAsync(HostStep.Open open)
    {
        if (open.Record != open.Former)
        {
            open.Record.Replace(_options.DataDirectory);
        }

        if (!open.Former.Host.IsDefault && HasStoreOf(_node))
        {
            LogServesAgain(_log);
        }

        var server = _server = await EmbeddedIggyServer.StartAsync(_options, _metrics.Value.Log, _time, _loggers, openPort: OpenPort).ConfigureAwait(false);
        _link.HostingProblem = null;
        var catalog = server.Storage.State;
        if (catalog.Find(_link.Stream) is null && catalog.Topics.Any())
        {
            _watch.ReportOtherClusters(catalog.Streams.Values.Select(static stream => stream.Name));
        }

        Tell(core => core.Opened(catalog.SinceMicroseconds, AddressOf(server), _candidacy.Current.Disk));
        _link.Use(_core.Offer!, () => _server?.ConnectInProcess(_node.Self.ToString()));
    }

    private async Task CloseAsync()
    {
        EndMove(static move => move.TrySetException(Refused("the move was interrupted, because this node has stopped serving. 'chirps channels' shows the host")));
        if (Interlocked.Exchange(ref _server, null) is { } server)
        {
            await server.DisposeAsync().ConfigureAwait(false);
        }
    }

    private void ReportFailure(Exception exception)
    {
        var problem = $"this node cannot start its server. {exception.Message}";
        if (_link.HostingProblem != problem)
        {
            LogNotHosting(_log, _options.DataDirectory, exception);
            _link.HostingProblem = problem;
        }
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

    private EmbeddedIggyOptions Options()
    {
        var options = _node.Options;
        var iggy = options.Backends.Iggy;
        return new EmbeddedIggyOptions
        {
            Endpoint = new IPEndPoint(IPEndPoint.Parse(options.Mesh.ListenAddress).Address, iggy.Port),
            DataDirectory = DirectoryOf(_node),
            Durability = (Embedded.Log.Durability)iggy.Durability,
            DeduplicationWindow = iggy.DeduplicationWindow,
            Password = IggyStoreLink.HostedPassword,
            Ownership = new MeshOwnership(_node.Self.ToString()),
            RenewalTopic = DurableChannels.GroupLog,
            Tls = () => StreamTls.ForServer(_node.Material),
        };
    }

    [LoggerMessage(3210, LogLevel.Error, "Hosting the durable server with {Directory} failed. It will be retried")]
    private static partial void LogNotHosting(ILogger logger, string directory, Exception exception);

    [LoggerMessage(3212, LogLevel.Warning, "{Host} hosts durable messages too, but the mesh uses this node's server: {Why}")]
    private static partial void LogRival(ILogger logger, string host, string why);

    [LoggerMessage(3213, LogLevel.Warning, "This node hosts durable messages again, because no other server takes precedence")]
    private static partial void LogServesAgain(ILogger logger);

    [LoggerMessage(3294, LogLevel.Warning, "Another process runs under the name {Node}. This one does not serve its durable messages until that one has stopped")]
    private static partial void LogSuperseded(ILogger logger, string node);

    [LoggerMessage(3295, LogLevel.Warning, "{Path}, which says whether this node has given its store to another one, is damaged: {Problem}. {Consequence}")]
    private static partial void LogRecordDamaged(ILogger logger, string path, string problem, string consequence);
}
