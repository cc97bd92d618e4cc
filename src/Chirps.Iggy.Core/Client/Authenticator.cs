using System.Diagnostics.CodeAnalysis;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Client;

/// <summary>
/// Opens authenticated connections. With protocol 0.12, the client logs in once and binds all further connections to that session,
/// which keeps its groups and its request numbers. With older protocols, each connection has its own login. Thread-safe.
/// </summary>
/// <param name="options">The settings.</param>
/// <param name="ended">Called when a server has said that the shared session no longer exists.</param>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore has nothing to release unless its wait handle is used.")]
internal sealed class Authenticator(IggyClientOptions options, Action<WireSession> ended)
{
    private const int PooledRequests = 4096;

    /// <summary>How long a connection waits for the login of another one, whose server may be frozen.</summary>
    private static readonly TimeSpan _loginWait = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan _logoutTimeout = TimeSpan.FromSeconds(1);

    private readonly PendingPool _pool = new(PooledRequests);
    private readonly SemaphoreSlim _loginLock = new(1);
    private SharedSession? _shared;

    /// <summary>Connects to a server, and binds the session or logs in.</summary>
    /// <param name="server">The server.</param>
    /// <param name="dialect">The dialect to offer first.</param>
    /// <param name="cancellationToken">Stops the attempt.</param>
    /// <exception cref="IggyException">The server refused or did not respond.</exception>
    /// <exception cref="IOException">The server cannot be reached.</exception>
    public async Task<IggyConnection> OpenAsync(IggyClientOptions server, IIggyDialect dialect, CancellationToken cancellationToken)
    {
        while (true)
        {
            var shared = dialect is VsrDialect ? Volatile.Read(ref _shared) : null;
            var connection = shared is null
                ? await TryLogInAsync(server, dialect, cancellationToken).ConfigureAwait(false)
                : await TryBindAsync(server, shared, cancellationToken).ConfigureAwait(false);
            if (connection is not null)
            {
                return connection;
            }
        }
    }

    /// <summary>Ends the shared session. Otherwise, it would keep its partitions of groups and its slot at the servers for 30 s.</summary>
    public async Task LogOutAsync(IggyConnection connection)
    {
        if (Volatile.Read(ref _shared)?.Wire == connection.Session)
        {
            await TryLogOutAsync(connection).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns the version to offer after a rejection: the newest that the server accepts. A server that does not report its
    /// versions, or did not understand the login, is older and gets 0.11.
    /// </summary>
    private static VsrDialect? OtherVersion(IggyException refusal) => refusal.Status switch
    {
        IggyStatus.IncompatibleProtocol when refusal.Accepted.Newest != 0 => VsrDialect.Within(refusal.Accepted.Oldest, refusal.Accepted.Newest),
        IggyStatus.IncompatibleProtocol or IggyStatus.InvalidFormat => VsrDialect.Instance,
        _ => null,
    };

    private static async Task TryLogOutAsync(IggyConnection connection)
    {
        using var timeout = new CancellationTokenSource(_logoutTimeout);
        try
        {
            (await connection.RequestAsync(IggyCommand.LogoutUser, default(RequestBody<EmptyRequest>), long.MaxValue, timeout.Token).ConfigureAwait(false)).Return();
        }
        catch (Exception failure) when (failure is IggyException or OperationCanceledException)
        {
            // The session expires by itself.
        }
    }

    /// <returns><see langword="null"/> if the session no longer exists.</returns>
    private async Task<IggyConnection?> TryBindAsync(IggyClientOptions server, SharedSession shared, CancellationToken cancellationToken)
    {
        var connection = await ConnectAsync(server, shared.Dialect, shared.Wire, cancellationToken).ConfigureAwait(false);
        try
        {
            using var payload = new WireBuffer();
            VsrBodies.WriteBind(payload, shared.Login, shared.Wire);
            (await connection.RequestAsync(IggyCommand.BindSession, new RawBody(payload.Memory), Deadline(), cancellationToken).ConfigureAwait(false)).Return();
            return connection;
        }
        catch (IggyException refusal) when (refusal.Failure == IggyFailure.Refused && !RetryPolicy.IsTransient(refusal.Status))
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            if (Interlocked.CompareExchange(ref _shared, null, shared) == shared)
            {
                ended(shared.Wire);
            }

            return null;
        }
        catch
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <returns><see langword="null"/> if another connection has logged in meanwhile, whose session must be used.</returns>
    private async Task<IggyConnection?> TryLogInAsync(IggyClientOptions server, IIggyDialect dialect, CancellationToken cancellationToken)
    {
        var hasLock = await _loginLock.WaitAsync(_loginWait, cancellationToken).ConfigureAwait(false);
        try
        {
            if (dialect is VsrDialect && Volatile.Read(ref _shared) is not null)
            {
                return null;
            }

            var (connection, login) = await NegotiateAsync(server, dialect, cancellationToken).ConfigureAwait(false);
            var isShared = connection.Dialect.Messages.HasContext && !options.IsEmbedded;
            if (!isShared || Interlocked.CompareExchange(ref _shared, new SharedSession(connection.Dialect, connection.Session, login), null) is null)
            {
                return connection;
            }

            await TryLogOutAsync(connection).ConfigureAwait(false);
            await connection.DisposeAsync().ConfigureAwait(false);
            return null;
        }
        finally
        {
            if (hasLock)
            {
                _loginLock.Release();
            }
        }
    }

    private async Task<(IggyConnection Connection, LoginRequest Login)> NegotiateAsync(IggyClientOptions server, IIggyDialect dialect, CancellationToken cancellationToken)
    {
        try
        {
            return await LogInAsync(server, dialect, cancellationToken).ConfigureAwait(false);
        }
        catch (IggyException refusal) when (dialect is VsrDialect && OtherVersion(refusal) is { } other && other != dialect)
        {
            return await LogInAsync(server, other, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<(IggyConnection Connection, LoginRequest Login)> LogInAsync(IggyClientOptions server, IIggyDialect dialect, CancellationToken cancellationToken)
    {
        var connection = await ConnectAsync(server, dialect, WireSession.WithRandomId(), cancellationToken).ConfigureAwait(false);
        try
        {
            var isKnown = VsrDialect.Of(options.VsrProtocolVersion) is not null;
            var login = LoginFactory.Make(options, isKnown ? dialect.Version : options.VsrProtocolVersion);
            using var payload = new WireBuffer();
            var command = dialect.Bodies.WriteLogin(payload, login);
            var response = await connection.CallAsync(command, new RawBody(payload.Memory), 0, Deadline(), cancellationToken).ConfigureAwait(false);
            var isRead = dialect.Bodies.TryReadLoginReply(response.Payload, out var reply);
            response.Return();
            connection.Session.Session = response.Status switch
            {
                IggyStatus.Ok => isRead ? reply.Session : throw IggyException.Malformed(command),
                IggyStatus.IncompatibleProtocol => throw IggyException.Incompatible(command, login.ProtocolVersion, connection.Accepted),
                _ => throw IggyException.Refused(command, response.Status, LoginFactory.WhiteSpaceHint(options, login)),
            };

            // Binding needs no credentials, so they are not kept.
            return (connection, new LoginRequest { ProtocolVersion = login.ProtocolVersion, SdkName = login.SdkName, SdkVersion = login.SdkVersion, Secret = login.Secret });
        }
        catch
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async Task<IggyConnection> ConnectAsync(IggyClientOptions server, IIggyDialect dialect, WireSession session, CancellationToken cancellationToken)
    {
        var (stream, source) = await ConnectionOpener.OpenWithSourceAsync(server, cancellationToken).ConfigureAwait(false);
        var connection = new IggyConnection(stream, dialect, session, options, _pool) { Source = source };
        connection.Start();
        return connection;
    }

    private long Deadline() => options.Time.DeadlineIn(options.ConnectTimeout);

    private sealed class SharedSession(IIggyDialect dialect, WireSession wire, LoginRequest login)
    {
        public IIggyDialect Dialect { get; } = dialect;

        public WireSession Wire { get; } = wire;

        public LoginRequest Login { get; } = login;
    }
}
