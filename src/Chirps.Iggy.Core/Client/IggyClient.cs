using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Client;

/// <summary>
/// A client for an Iggy server, external or embedded. It is thread-safe: concurrent requests share one connection without waiting
/// for each other's responses. After a lost connection, the client reconnects, logs in and rejoins its consumer groups; calls
/// made meanwhile wait for the connection until their deadline.
/// </summary>
/// <remarks>
/// Every call throws <see cref="IggyException"/> if the server rejects it or does not respond. Without a response,
/// <see cref="IggyException.MayHaveTakenEffect"/> tells whether the request may have been executed; the client never repeats such
/// a request. A request that was certainly not sent is repeated on the next connection until its deadline.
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
        _core = new ClientCore(options);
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

    /// <summary>Whether the client is currently connected and logged in.</summary>
    public bool IsConnected => _core.Current is not null;

    /// <summary>Number of successful logins. A value above one means that a connection was lost.</summary>
    public long Logins => _core.Logins;

    /// <summary>Whether the server reports individual offsets if the messages of a send are not stored consecutively, because some were stored before.</summary>
    internal bool TellsShifts => Dialect != IggyDialect.Vsr || _core.Options.IsEmbedded;

    /// <summary>The dialect of the current connection; <see cref="IggyDialect.Auto"/> without one.</summary>
    public IggyDialect Dialect => _core.Current?.Dialect.Kind ?? IggyDialect.Auto;

    /// <summary>Returns a client with another timeout that shares this client's connection.</summary>
    /// <param name="timeout">The timeout of a call, including the wait for a connection.</param>
    /// <returns>A view of this client. Disposing it has no effect.</returns>
    public IggyClient WithTimeout(TimeSpan timeout)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeout, TimeSpan.Zero);
        return new IggyClient(this, timeout, _failsAtOnce);
    }

    /// <summary>The reason for the last failed or lost connection; <see langword="null"/> if there was none.</summary>
    internal Exception? LastFailure => _core.LastFailure;

    /// <summary>The reason why the cluster of the connected server accepts no messages; <see langword="null"/> if there is none.</summary>
    internal string? Obstacle => _core.Obstacle;

    /// <summary>The server of the current connection, or of the last attempt: <c>host:port</c>.</summary>
    internal string Address => $"{_core.At.Host}:{_core.At.Port}";

    /// <summary>
    /// A description of the protocol; <see langword="null"/> without a connection. It differs between server versions that cannot
    /// read each other's data.
    /// </summary>
    internal string? Protocol => _core.Current?.Dialect is not { } dialect ? null : dialect.Kind == IggyDialect.Classic ? "the protocol of Iggy 0.8" : $"protocol {dialect.Version >> 20}.{(dialect.Version >> 10) & 0x3FF}";

    /// <summary>
    /// Returns a client that shares this client's connection, but whose sends fail immediately without one, with no effect. It
    /// does not connect by itself.
    /// </summary>
    /// <returns>A view of this client. Disposing it has no effect.</returns>
    internal IggyClient FailingAtOnce() => new(this, _timeout, failsAtOnce: true);

    /// <summary>Waits until the client is connected and logged in.</summary>
    /// <exception cref="IggyException">The client did not connect by the deadline, or the server rejected the login. The client keeps trying.</exception>
    public async ValueTask ConnectAsync(CancellationToken cancellationToken = default)
        => await _core.ConnectionAsync(_core.DeadlineIn(_timeout), cancellationToken).ConfigureAwait(false);

    /// <summary>Sends a ping and waits for the response.</summary>
    public ValueTask PingAsync(CancellationToken cancellationToken = default) => CallAsync(IggyCommand.Ping, default(EmptyRequest), cancellationToken);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _ownsCore ? _core.DisposeAsync() : ValueTask.CompletedTask;

    /// <summary>Sends a request whose response has no payload.</summary>
    private async ValueTask CallAsync<T>(IggyCommand command, T request, CancellationToken cancellationToken)
        where T : IRequest<T>
    {
        var response = await _core.CallAsync(command, new RequestBody<T>(request), _core.DeadlineIn(_timeout), cancellationToken).ConfigureAwait(false);
        response.Return();
    }

    /// <summary>Sends a request and reads the complete response.</summary>
    private async ValueTask<TAnswer> CallAsync<T, TAnswer>(IggyCommand command, T request, AnswerReader<TAnswer> read, CancellationToken cancellationToken)
        where T : IRequest<T>
    {
        var response = await _core.CallAsync(command, new RequestBody<T>(request), _core.DeadlineIn(_timeout), cancellationToken).ConfigureAwait(false);
        try
        {
            var reader = new WireReader(response.Payload);
            return read(ref reader, response.Dialect.Bodies, out var answer) && reader.IsEmpty ? answer : throw IggyException.Malformed(command);
        }
        finally
        {
            response.Return();
        }
    }
}
