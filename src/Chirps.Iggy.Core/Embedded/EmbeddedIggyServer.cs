using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Chirps.Iggy.Embedded.Log;
using Chirps.Iggy.Embedded.Sessions;
using Chirps.Iggy.Protocol.Dialects;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Embedded;

/// <summary>An in-process server for the Iggy protocol over TCP and TLS, with its own log on disk.</summary>
/// <remarks>
/// The server supports the classic dialect (servers 0.7 and 0.8) and the known versions of VSR, so that unmodified Iggy clients
/// can connect. It runs as a single node. Thread-safe.
/// </remarks>
public sealed partial class EmbeddedIggyServer : IAsyncDisposable
{
    /// <summary>The limit for connections without a login is this fraction (1/8) of the limit for those with one.</summary>
    private const int UnauthenticatedShare = 8;

    private static readonly TimeSpan _closeInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _acceptPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan _strangerInterval = TimeSpan.FromMinutes(1);

    private readonly EmbeddedIggyOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly IServerPort _port;
    private readonly Storage _storage;
    private readonly ServerContext _server;

    // A stop has two phases: _stopping rejects new connections and requests, _abort closes what has not finished within StopTimeout.
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _abort = new();

    private readonly Lock _gate = new();
    private readonly HashSet<Task> _connections = [];
    private readonly ConcurrentDictionary<string, long> _cutOff = new(StringComparer.Ordinal);
    private readonly Task[] _loops;
    private uint _lastClient;
    private long? _strangerLoggedAt;
    private bool _isStopped;

    private EmbeddedIggyServer(EmbeddedIggyOptions options, Storage storage, IServerPort port, TimeProvider time, ILogger log)
    {
        _options = options;
        _time = time;
        _log = log;
        _port = port;
        _storage = storage;
        _server = new ServerContext(options, storage, time)
        {
            VersionRefused = (client, version) => LogVersionRefused(log, client, version, VersionWindow.Ours),
            AccessRefused = (node, owner, topic) => LogTrespassed(log, node, topic, owner),
        };
        LocalEndPoint = port.LocalEndPoint;
        Task[] always =
        [
            LoopGuard.RunAsync("Accepting connections", AcceptAsync, log, time, _stopping.Token),
            RepeatAsync("Maintenance of stored messages", options.MaintenanceInterval, storage.MaintainAsync),
            RepeatAsync("Closing unused logs", _closeInterval, () => storage.CloseUnusedAsync(Environment.TickCount64)),
            RepeatAsync("The watch for silent group members", SilentMembers.Interval, _server.Silent.CheckAsync),
        ];
        _loops = options.Durability == Durability.Interval ? [.. always, RepeatAsync("Syncing stored messages", options.SyncInterval, storage.SyncAsync)] : always;
    }

    /// <summary>The endpoint that the server listens on.</summary>
    public IPEndPoint LocalEndPoint { get; }

    /// <summary>Number of open connections.</summary>
    public int Connections => _server.Clients.Count;

    /// <summary>The data of the server.</summary>
    internal Storage Storage => _storage;

    /// <summary>Opens the data directory, recovers from a crash if necessary, and starts to listen.</summary>
    /// <param name="options">The settings.</param>
    /// <param name="time">The clock.</param>
    /// <param name="loggers">Creates the logger of the server.</param>
    /// <returns>The running server. Dispose it to stop it.</returns>
    /// <exception cref="ArgumentException">A setting is invalid.</exception>
    /// <exception cref="IOException">The data directory is used by another server, or cannot be read or written.</exception>
    /// <exception cref="InvalidDataException">The catalog in the data directory is damaged, or was written by a newer version.</exception>
    /// <exception cref="SocketException">The server cannot listen on the address.</exception>
    public static Task<EmbeddedIggyServer> StartAsync(EmbeddedIggyOptions options, TimeProvider time, ILoggerFactory loggers) => StartAsync(options, null, time, loggers);

    /// <summary>Starts a server, optionally with other counters, another disk or another port.</summary>
    internal static async Task<EmbeddedIggyServer> StartAsync(
        EmbeddedIggyOptions options, LogCounters? counters, TimeProvider time, ILoggerFactory loggers, ServerDisk? disk = null, Func<IServerPort?>? openPort = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(loggers);
        Check(options);
        var log = loggers.CreateLogger<EmbeddedIggyServer>().Guarded();
        var storage = await Storage.OpenAsync(options, disk ?? new ServerDisk(options.DataDirectory), counters, time, log).ConfigureAwait(false);
        IServerPort port;
        try
        {
            port = openPort?.Invoke() ?? new DedicatedPort(options.Endpoint);
        }
        catch
        {
            await storage.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        storage.Reserve.Fill();
        var server = new EmbeddedIggyServer(options, storage, port, time, log);
        LogStarted(log, server.LocalEndPoint, options.DataDirectory);
        DiskSync.WarnIfUnsupported(log);
        return server;
    }

    /// <summary>Opens a connection for the mesh node in this process, which needs neither a socket nor TLS.</summary>
    /// <returns><see langword="null"/> if the server has stopped.</returns>
    internal Stream? ConnectInProcess(string node)
    {
        // Under the lock, so that a stop waits for every session.
        lock (_gate)
        {
            if (_isStopped)
            {
                return null;
            }

            var (client, server) = InProcessStream.CreatePair();
            Track(ServeAsync(server, id => RunSessionAsync(id, server, node)));
            return client;
        }
    }

    /// <summary>Closes the connections of a mesh node whose certificates were revoked. New connections are checked against the current revocations.</summary>
    internal void CutOff(string node)
    {
        _cutOff[node] = _server.Time.GetTimestamp();
        foreach (var client in _server.Clients.Values.Where(client => client.Node == node))
        {
            client.CutOff();
        }
    }

    /// <summary>Stops gracefully: rejects new connections, finishes and answers running requests, syncs all data and closes the files.</summary>
    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            if (_isStopped)
            {
                return;
            }

            _isStopped = true;
        }

        await _stopping.CancelAsync().ConfigureAwait(false);
        _port.Dispose();
        await Task.WhenAll(_loops).ConfigureAwait(false);
        _abort.CancelAfter(_options.StopTimeout);

        // Connections end before the storage is closed, so that running requests are still executed and answered.
        await Task.WhenAll(OpenConnections()).ConfigureAwait(false);
        await _storage.DisposeAsync().ConfigureAwait(false);
        _stopping.Dispose();
        _abort.Dispose();
        LogStopped(_log, LocalEndPoint);
    }

    private static void Check(EmbeddedIggyOptions options)
    {
        var passwordBytes = System.Text.Encoding.UTF8.GetByteCount(options.Password);
        if (passwordBytes is < 3 or > 100)
        {
            throw new ArgumentException("The password must have 3 to 100 bytes.", nameof(options));
        }

        ArgumentException.ThrowIfNullOrEmpty(options.DataDirectory, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThan(options.ConnectionsMax, 1, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThan(options.RequestBytesMax, ClientSession.SmallBytes, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThan(options.PollBytesMax, 1, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThan(options.MemoryBytesMax, options.RequestBytesMax, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThan(options.SegmentBytes, 1, nameof(options));
        ArgumentOutOfRangeException.ThrowIfNegative(options.DeduplicationWindow, nameof(options));
    }

    private Task[] OpenConnections()
    {
        lock (_gate)
        {
            return [.. _connections];
        }
    }

    private async Task AcceptAsync(CancellationToken stopping)
    {
        while (true)
        {
            Socket socket;
            try
            {
                socket = await _port.AcceptAsync(stopping).ConfigureAwait(false);
            }
            catch (SocketException exception)
            {
                // Caused by too many open files, for example. Existing connections are served, new ones wait.
                LogNotAccepted(_log, exception);
                await Task.Delay(_acceptPause, _time, stopping).ConfigureAwait(false);
                continue;
            }

            try
            {
                Take(socket);
            }
            catch
            {
                socket.Dispose();
                throw;
            }
        }
    }

    private void Take(Socket socket)
    {
        if (MakeRoom())
        {
            Track(ServeAsync(socket, id => RunSessionAsync(id, socket)));
        }
        else
        {
            socket.Dispose();
        }
    }

    /// <summary>
    /// Makes room for a new connection, and returns whether there is any. Connections with a login are never closed for it. When
    /// too many have no login, the oldest one of the address with the most is closed, so that idle connections cannot lock out
    /// other clients.
    /// </summary>
    private bool MakeRoom()
    {
        var unauthenticated = _server.Clients.Values.Where(static client => !client.IsLoggedIn).ToArray();
        if (unauthenticated.Length >= Math.Max(1, _options.ConnectionsMax / UnauthenticatedShare))
        {
            unauthenticated.GroupBy(static client => client.Remote.Address).MaxBy(static group => group.Count())!.MinBy(static client => client.Id)!.CutOff();
        }

        return _server.Clients.Count - unauthenticated.Length < _options.ConnectionsMax;
    }

    private void Track(Task connection)
    {
        lock (_gate)
        {
            _connections.Add(connection);
        }

        _ = connection.ContinueWith(
            done =>
            {
                lock (_gate)
                {
                    _connections.Remove(done);
                }
            },
            CancellationToken.None,
            TaskContinuationOptions.None,
            TaskScheduler.Default);
    }

    private async Task ServeAsync(IDisposable connection, Func<uint, Task> runSession)
    {
        using var owned = connection;
        var id = Interlocked.Increment(ref _lastClient);
        try
        {
            await runSession(id).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is AuthenticationException or IOException or SocketException or OperationCanceledException or ObjectDisposedException)
        {
            LogRefused(_log, exception.Message);
        }
        catch (Exception exception)
        {
            LogBroken(_log, exception);
        }
        finally
        {
            _server.Clients.TryRemove(id, out _);
            foreach (var (_, topic) in _storage.Topics)
            {
                topic.Leave(id);
            }
        }
    }

    private async Task RunSessionAsync(uint id, Stream inProcess, string node)
    {
        using var session = new ClientSession(id, inProcess, LocalEndPoint, LocalEndPoint, _server, _stopping.Token, _abort.Token) { Node = node };
        _server.Clients[id] = session;
        await session.RunAsync().ConfigureAwait(false);
    }

    private async Task RunSessionAsync(uint id, Socket socket)
    {
        var begun = _server.Time.GetTimestamp();
        socket.NoDelay = true;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        var remote = (IPEndPoint)socket.RemoteEndPoint!;
        var local = (IPEndPoint)socket.LocalEndPoint!;
        using var plain = new NetworkStream(socket, ownsSocket: false);
        using var secured = _options.Tls is null ? null : new SslStream(plain, leaveInnerStreamOpen: true);
        using var session = new ClientSession(id, (Stream?)secured ?? plain, remote, local, _server, _stopping.Token, _abort.Token);

        // Registered before the handshake, so that a connection counts from its start.
        _server.Clients[id] = session;
        if (secured is not null)
        {
            await HandshakeAsync(secured, remote, session.Aborted).ConfigureAwait(false);
            session.Node = _options.Ownership?.NodeOf(secured.RemoteCertificate);
            if (session.Node is { } node && _cutOff.TryGetValue(node, out var since) && begun <= since)
            {
                return; // the handshake started before the revocation
            }
        }

        await session.RunAsync().ConfigureAwait(false);
    }

    private async Task HandshakeAsync(SslStream stream, IPEndPoint client, CancellationToken aborted)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token, aborted);
        timeout.CancelAfter(_options.LoginTimeout);
        try
        {
            await stream.AuthenticateAsServerAsync(_options.Tls!(), timeout.Token).WithReasonAsync().ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is AuthenticationException or IOException && _options.Ownership is not null)
        {
            ReportStranger(client, exception);
            throw;
        }
    }

    /// <summary>Logs a client that the store of a mesh has refused. Clients repeat their attempts, so the rate is limited.</summary>
    private void ReportStranger(IPEndPoint client, Exception failure)
    {
        lock (_gate)
        {
            if (_strangerLoggedAt is { } last && _time.GetElapsedTime(last) < _strangerInterval)
            {
                return;
            }

            _strangerLoggedAt = _time.GetTimestamp();
        }

        LogStranger(_log, client, failure.GetBaseException().Message.TrimEnd('.'));
    }

    /// <summary>Repeats work at an interval.</summary>
    private Task RepeatAsync(string name, TimeSpan interval, Func<Task> work) => LoopGuard.RunAsync(name, async stopping =>
    {
        using var timer = new PeriodicTimer(interval, _time);
        while (await timer.WaitForNextTickAsync(stopping).ConfigureAwait(false))
        {
            await work().ConfigureAwait(false);
        }
    }, _log, _time, _stopping.Token);
}
