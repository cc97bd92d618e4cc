using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Client;

/// <summary>
/// A client for an Iggy server or a cluster. It is thread-safe: concurrent requests share one connection to each server without
/// waiting for each other's responses. In a cluster, a request goes to the primary of its partition, and follows it when it moves.
/// After a lost connection, the client reconnects and rejoins its consumer groups; calls made meanwhile wait until their deadline.
/// </summary>
/// <remarks>
/// Every call throws <see cref="IggyException"/> if the server rejects it or does not respond. Without a response,
/// <see cref="IggyException.MayHaveTakenEffect"/> tells whether the request may have been executed. The client repeats such a
/// write only where it takes effect once: with Iggy 0.10, and with 0.9 if the server asks for it and it is not a send.
/// A request that certainly had no effect, because it was not sent or the server
/// was not ready for it, is repeated until its deadline.
/// </remarks>
public sealed partial class IggyClient : IAsyncDisposable
{
    private readonly ClientCore _core;
    private readonly PartitionRouter _router;
    private readonly TimeSpan _timeout;
    private readonly bool _ownsCore;
    private readonly bool _failsAtOnce;

    /// <summary>Creates a client. It connects on first use.</summary>
    /// <param name="options">The server address, credentials and limits.</param>
    /// <exception cref="ArgumentOutOfRangeException">A setting is out of its range.</exception>
    public IggyClient(IggyClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.OutstandingMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.QueuedBytesMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.ResponseBytesMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.RequestTimeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.ConnectTimeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.ReconnectDelayMax, options.ReconnectDelayMin);
        _core = new ClientCore(options with { Logger = options.Logger.Guarded() });
        _router = new PartitionRouter(this, options.Time);
        _timeout = options.RequestTimeout;
        _ownsCore = true;
    }

    private IggyClient(IggyClient original, TimeSpan timeout, bool failsAtOnce)
    {
        _failsAtOnce = failsAtOnce;
        _core = original._core;
        _router = original._router;
        _timeout = timeout;
    }

    /// <summary>Whether the client is currently connected and logged in; in a cluster, to at least one server.</summary>
    public bool IsConnected => Servers.Current is not null;

    /// <summary>Counts the first login and each reconnect. A value above one means that a connection was lost.</summary>
    public long Logins => Servers.Logins;

    /// <summary>Whether the server reports individual offsets if the messages of a send are not stored consecutively, because some were stored before.</summary>
    internal bool ReportsEachOffset => Dialect != IggyDialect.Vsr || _core.Options.IsEmbedded;

    /// <summary>The dialect of the current connection; <see cref="IggyDialect.Auto"/> without one.</summary>
    public IggyDialect Dialect => Servers.Current?.Dialect.Kind ?? IggyDialect.Auto;

    /// <summary>Returns a client with another timeout that shares this client's connection.</summary>
    /// <param name="timeout">The timeout of a call, including the wait for a connection.</param>
    /// <returns>A view of this client. Disposing it has no effect.</returns>
    public IggyClient WithTimeout(TimeSpan timeout)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeout, TimeSpan.Zero);
        return new IggyClient(this, timeout, _failsAtOnce);
    }

    /// <summary>The reason for the last failed or lost connection; <see langword="null"/> if there was none.</summary>
    internal Exception? LastFailure => Servers.LastFailure;

    /// <summary>Names the servers of a cluster that are not connected, if they are at least half of it; otherwise <see langword="null"/>.</summary>
    internal string? MissingMajority
    {
        get
        {
            var members = Servers.View.Members;
            var missing = members.Where(static member => member is { Current: null, HasFailed: true }).Select(static member => $"{member.Options.Host}:{member.Options.Port}").ToArray();
            return missing.Length > 0 && missing.Length * 2 >= members.Length
                ? $"the majority of the Iggy cluster is missing: {missing.Length} of its {members.Length} servers cannot be reached ({string.Join(", ", missing)})"
                : null;
        }
    }

    /// <summary>Whether the server belongs to a cluster of several servers.</summary>
    internal bool IsCluster => Servers.View.IsCluster;

    /// <summary>Whether the server is an embedded one, as of the last login.</summary>
    internal bool IsEmbedded => Servers.View.IsEmbedded;

    /// <summary>The version of the VSR protocol; 0 without a connection, and in the classic dialect.</summary>
    internal uint ProtocolVersion => Servers.Current?.Dialect.Version ?? 0;

    /// <summary>The address of the server, <c>host:port</c>; in a cluster, that of the leader if it is connected.</summary>
    internal string Address
    {
        get
        {
            var server = Servers.Default.Options;
            return $"{server.Host}:{server.Port}";
        }
    }

    /// <summary>The servers of the cluster, with the names under which this client connects to them; none for a single server.</summary>
    internal IReadOnlyList<IggyClientOptions> ClusterServers => [.. Servers.View.Members.Select(static member => member.Options)];

    private ServerSet Servers => _core.Servers;

    /// <summary>
    /// A description of the protocol; <see langword="null"/> without a connection. It differs between server versions that cannot
    /// read each other's data.
    /// </summary>
    internal string? Protocol => Servers.Current?.Dialect switch
    {
        null => null,
        { Kind: IggyDialect.Classic } => "the protocol of Iggy 0.8",
        var dialect => $"protocol {dialect.Version >> 20}.{(dialect.Version >> 10) & 0x3FF}",
    };

    /// <summary>
    /// Returns a client that shares this client's connection, but whose sends fail immediately while their server is away, with no
    /// effect. It does not connect by itself.
    /// </summary>
    /// <returns>A view of this client. Disposing it has no effect.</returns>
    internal IggyClient FailingAtOnce() => new(this, _timeout, failsAtOnce: true);

    /// <summary>Waits until the client is connected and logged in.</summary>
    /// <exception cref="IggyException">The client did not connect by the deadline, or the server rejected the login. The client keeps trying.</exception>
    public async ValueTask ConnectAsync(CancellationToken cancellationToken = default)
        => await ConnectionAsync(cancellationToken).ConfigureAwait(false);

    /// <summary>Sends a ping and waits for the response.</summary>
    public ValueTask PingAsync(CancellationToken cancellationToken = default) => CallAsync(IggyCommand.Ping, default(EmptyRequest), cancellationToken);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _ownsCore ? _core.CloseAsync() : ValueTask.CompletedTask;

    /// <summary>Returns the server that got the last request to a partition; <see langword="null"/> if no route is known.</summary>
    internal IggyClientOptions? LastPrimaryOf(string stream, string topic, uint partition) => _core.LastPrimaryOf(new RouteRequest(stream, topic, partition))?.Options;

    private long Deadline() => _core.Options.Time.DeadlineIn(_timeout);

    private ValueTask<IggyConnection> ConnectionAsync(CancellationToken cancellationToken) => Servers.ConnectionAsync(Deadline(), failsAtOnce: false, cancellationToken);

    /// <summary>Sends a request whose response has no payload.</summary>
    private async ValueTask CallAsync<T>(IggyCommand command, T request, CancellationToken cancellationToken)
        where T : IRequest<T>
        => (await _core.CallAsync(new IggyCall(command, Deadline()), new RequestBody<T>(request), cancellationToken).ConfigureAwait(false)).Return();

    /// <summary>Sends a request and reads the complete response.</summary>
    private async ValueTask<TAnswer> CallAsync<T, TAnswer>(IggyCommand command, T request, AnswerReader<TAnswer> read, CancellationToken cancellationToken)
        where T : IRequest<T>
        => (await _core.CallAsync(new IggyCall(command, Deadline()), new RequestBody<T>(request), cancellationToken).ConfigureAwait(false)).Read(command, read);
}
