using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Chirps.Quic.SystemQuic;
using Microsoft.Extensions.Logging;

namespace Chirps.Quic.Tcp;

/// <summary>An endpoint on TCP with mutual TLS that offers the features of a QUIC endpoint in managed code, for machines without a QUIC library.</summary>
internal sealed partial class TcpEndpoint : ITransportEndpoint, IManagedEndpoint, IWatched
{
    private const int ListenBacklog = 512;
    private const int BatchBytes = 32 << 10;

    private static readonly TimeSpan _stopTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _acceptPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan _listenPause = TimeSpan.FromSeconds(1);

    private readonly ILogger _logger;
    private readonly Lock _lock = new();
    private readonly HashSet<TcpConnection> _connections = [];
    private readonly SourceLimit _sources;
    private readonly TcpEndpoint? _first;
    private volatile Lazy<SystemCredentials> _credentials; // created on first use, which is slow, see TlsWarmUp
    private readonly ConcurrentDictionary<byte, Action<Socket>> _shared = []; // by the first byte
    private volatile TcpEndpoint? _second; // takes the connections of the second protocol of the port
    private volatile Socket? _listener;
    private bool _isAcceptPaused; // on the loop's thread
    private bool _isShutDown; // on the loop's thread, which must not end before it has closed the listener
    private bool _stopping;

    /// <param name="options">The address, the credentials and the limits.</param>
    /// <param name="handler">Called back from the endpoint's thread.</param>
    /// <param name="logger">Events 2570 to 2589.</param>
    /// <param name="credentials">The credentials of the options, created now or when they are first needed.</param>
    /// <param name="counters">The counters of the port; limits apply to their values.</param>
    /// <param name="listens">Whether to accept connections; false only dials.</param>
    /// <param name="first">The endpoint whose port this one shares. It passes on the connections for this one.</param>
    /// <exception cref="SocketException">The address cannot be bound.</exception>
    /// <exception cref="TlsMaterialException">The certificate cannot be used.</exception>
    public TcpEndpoint(
        QuicEndpointOptions options, ITransportHandler handler, ILogger logger, Lazy<SystemCredentials> credentials, EndpointCounters counters, bool listens = true, TcpEndpoint? first = null)
    {
        _first = first;
        Counters = counters;
        Options = options;
        Handler = handler;
        _logger = logger;
        Identity = options.IdentityOverride ?? options.Tls.ReadIdentity();
        Windows = new WindowBudget(options.WindowGrowthMaxBytes);
        _credentials = credentials;
        _sources = new SourceLimit(Math.Max(1, options.HandshakesMax / 4));
        _listener = listens ? Listen(options.Bind) : null;
        LocalEndPoint = (IPEndPoint?)_listener?.LocalEndPoint ?? options.Bind;
        var shortest = options.KeepAlive > TimeSpan.Zero && options.KeepAlive < options.IdleTimeout ? options.KeepAlive : options.IdleTimeout;
        var period = TimeSpan.FromMilliseconds(Math.Clamp(Math.Min(shortest.TotalMilliseconds, options.HandshakeTimeout.TotalMilliseconds) / 8, 5, 500));
        try
        {
            Loop = new SocketLoop($"tcp-{LocalEndPoint.Port}", period, Tick, () => HasConnections, e => LogCrashed(_logger, e));
            if (_listener != null)
            {
                Loop.Watch(_listener, this);
                LogStarted(_logger, Provider, LocalEndPoint, Identity);
            }

            Loop.Start();
        }
        catch
        {
            Loop?.Dispose();
            _listener?.Dispose();
            throw;
        }

        if (first != null)
        {
            first._second = this;
        }
    }

    public string Provider => "TCP with TLS";

    public TransportFeatures Features => TransportFeatures.Datagrams | TransportFeatures.Priorities;

    public bool IsOpen => !Volatile.Read(ref _stopping);

    public IPEndPoint LocalEndPoint { get; }

    public TransportIdentity Identity { get; }

    /// <summary>Whether there are any connections or connection attempts.</summary>
    internal bool HasConnections
    {
        get
        {
            lock (_lock)
            {
                return _connections.Count > 0;
            }
        }
    }

    public QuicEndpointOptions Options { get; }

    public ITransportHandler Handler { get; }

    internal SocketLoop Loop { get; }

    internal BlockPool Blocks { get; } = new();

    internal WindowBudget Windows { get; }

    public EndpointCounters Counters { get; }

    internal Lazy<SystemCredentials> Credentials => _credentials;

    /// <summary>Returns the receiver of connections that begin with this byte; <see langword="null"/> when they belong to the mesh.</summary>
    internal Action<Socket>? HandlerOf(byte first) => _shared.GetValueOrDefault(first);

    /// <summary>The first bytes of the connections that this endpoint dials.</summary>
    internal ReadOnlySpan<byte> Preamble => _first == null ? TcpPreamble.First : TcpPreamble.Second;

    /// <summary>The buffer in which frames are assembled before they are encrypted. On the endpoint's thread, never kept.</summary>
    internal byte[] SendBuffer { get; } = new byte[BatchBytes];

    /// <summary>The buffer for decrypted data. On the endpoint's thread, never kept.</summary>
    internal byte[] ReceiveBuffer { get; } = new byte[BatchBytes];

    bool IWatched.WantsRead => !_isAcceptPaused;

    bool IWatched.WantsWrite => false;

    public ITransportConnection Connect(IPEndPoint remote, string? expectedNode) => Connect(remote, expectedNode, null);

    /// <inheritdoc cref="Connect(IPEndPoint, string?)" />
    /// <param name="remote">The address at which the peer listens.</param>
    /// <param name="expectedNode">The node that must answer, or null for any node of the cluster.</param>
    /// <param name="isNeeded">See <see cref="TcpConnection.IsNeeded"/>.</param>
    internal ITransportConnection Connect(IPEndPoint remote, string? expectedNode, Func<bool>? isNeeded)
    {
        ArgumentNullException.ThrowIfNull(remote);
        Options.CheckReachable(remote, LocalEndPoint);
        var connection = new TcpConnection(this, remote, expectedNode, accepted: null) { IsNeeded = isNeeded };
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_stopping, this);
            _connections.Add(connection);
            Counters.Held(1);
        }

        Loop.Post(connection.Dial);
        return connection;
    }

    public void ReplaceCredentials(TlsMaterial material)
    {
        ArgumentNullException.ThrowIfNull(material);
        var credentials = SystemCredentials.Of(material, Identity);
        _credentials = new Lazy<SystemCredentials>(credentials);
    }

    public bool TryShareTcpPort(byte first, Action<Socket>? take)
    {
        if (_listener == null)
        {
            return false;
        }

        if (take is null)
        {
            _shared.TryRemove(first, out _);
        }
        else
        {
            _shared[first] = take;
        }

        return true;
    }

    /// <summary>Keeps trying to listen. A port can be taken for a while only, for example as the local port of an outgoing connection.</summary>
    internal void ListenWhenFree() => Loop.Post(_listenPause, () =>
    {
        try
        {
            if (IsOpen)
            {
                _listener = Listen(LocalEndPoint);
                Loop.Watch(_listener, this);
                LogStarted(_logger, Provider, LocalEndPoint, Identity);
            }
        }
        catch (SocketException)
        {
            ListenWhenFree();
        }
    });

    public ITransportEndpoint? OpenBeside(QuicEndpointOptions options, ITransportHandler handler)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(handler);
        options.Validate();
        return OpenBeside(options, handler, new Lazy<SystemCredentials>(new SystemCredentials(options.Tls)));
    }

    /// <inheritdoc cref="OpenBeside(QuicEndpointOptions, ITransportHandler)"/>
    /// <param name="options">The credentials and limits of the second endpoint.</param>
    /// <param name="handler">Called back from the second endpoint's thread.</param>
    /// <param name="credentials">The credentials of the options, created now or when they are first needed.</param>
    internal TcpEndpoint OpenBeside(QuicEndpointOptions options, ITransportHandler handler, Lazy<SystemCredentials> credentials)
        => new(options with { Bind = LocalEndPoint }, handler, _logger, credentials, Counters, listens: false, first: this);

    public EndpointStatistics GetStatistics() => Counters.Snapshot();

    public void Dispose()
    {
        lock (_lock)
        {
            if (_stopping)
            {
                return;
            }

            _stopping = true;
        }

        if (_first != null)
        {
            _first._second = null;
        }

        Loop.Post(ShutDown);
        if (!Loop.IsCurrent && !Loop.Join(_stopTimeout))
        {
            LogStopTimeout(_logger, _stopTimeout); // a callback blocks it; the thread stops when the callback returns
        }
    }

    /// <summary>Accepts a connection.</summary>
    void IWatched.BecameReadable()
    {
        try
        {
            var socket = _listener!.Accept();
            socket.Blocking = false;
            socket.NoDelay = true;
            Admit(socket, preamble: null);
        }
        catch (SocketException e)
        {
            if (e.SocketErrorCode != SocketError.WouldBlock)
            {
                LogAcceptFailed(_logger, e.Message); // the peer has already closed it, or the process has no free descriptors
            }

            if (e.SocketErrorCode is SocketError.TooManyOpenSockets or SocketError.NoBufferSpaceAvailable)
            {
                // The connection keeps waiting, so the listener stays readable and the thread would spin.
                Loop.Post(_acceptPause, () => _isAcceptPaused = false);
                _isAcceptPaused = true;
            }
        }
    }

    void IWatched.BecameWritable()
    {
    }

    /// <summary>Passes a connection to the endpoint that its preamble asks for. On the endpoint's thread.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="preamble">Its first bytes.</param>
    /// <returns><see langword="false"/> when it stays here.</returns>
    internal bool TryHandOver(TcpConnection connection, byte[] preamble)
    {
        if (_first != null || !TcpPreamble.Second.SequenceEqual(preamble))
        {
            return false;
        }

        if (_second == null)
        {
            Options.BesideWanted?.Invoke();
        }

        if (_second is not { } second)
        {
            return false; // after the handshake, the peer is told that the protocol is not available
        }

        var socket = connection.Release();
        second.Loop.Post(() => second.Admit(socket, preamble));
        return true;
    }

    /// <summary>Removes a closed connection. On the endpoint's thread.</summary>
    internal void Forget(TcpConnection connection)
    {
        bool isLast;
        lock (_lock)
        {
            if (_connections.Remove(connection))
            {
                Counters.Held(-1);
            }

            isLast = _isShutDown && _connections.Count == 0;
        }

        if (isLast)
        {
            Finish();
        }
    }

    private static Socket Listen(IPEndPoint bind)
    {
        var listener = new Socket(bind.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { Blocking = false };
        try
        {
            if (bind.Address.Equals(IPAddress.IPv6Any))
            {
                listener.DualMode = true;
            }

            listener.Bind(bind);
            listener.Listen(ListenBacklog);
            return listener;
        }
        catch
        {
            listener.Dispose();
            throw;
        }
    }

    /// <summary>Frees the port at once. Closing alone does not while a child process that is just starting has a copy of the socket.</summary>
    private static void StopListening(Socket listener)
    {
        try
        {
            listener.Shutdown(SocketShutdown.Both);
        }
        catch (SocketException)
        {
            // Only Linux can shut a listener down.
        }

        listener.Dispose();
    }

    /// <summary>Registers an incoming connection, or drops it before it uses resources.</summary>
    /// <param name="socket">The connection.</param>
    /// <param name="preamble">Its first bytes, if they were read already.</param>
    private void Admit(Socket socket, byte[]? preamble)
    {
        var remote = (IPEndPoint)socket.RemoteEndPoint!;
        PacketDrop? problem = null;
        TcpConnection? connection = null;
        lock (_lock)
        {
            if (_stopping || Counters.Connections >= Options.ConnectionsMax)
            {
                problem = PacketDrop.ConnectionLimit;
            }
            else if (Counters.HandshakesPending >= Options.HandshakesMax)
            {
                problem = PacketDrop.HandshakeLimit;
            }
            else if (!_sources.TryTake(remote.Address))
            {
                problem = PacketDrop.SourceLimit;
            }
            else
            {
                connection = new TcpConnection(this, remote, expectedNode: null, socket);
                _connections.Add(connection);
                Counters.Held(1);
            }
        }

        if (problem is { } reason)
        {
            Counters.Dropped(reason);
            socket.LingerState = new LingerOption(true, 0); // closes with a reset, which leaves no state behind
            socket.Dispose();
            return;
        }

        Counters.HandshakePending(1);
        connection!.Admitted = () =>
        {
            Counters.HandshakePending(-1);
            _sources.Return(remote.Address);
        };
        connection.Accept(preamble);
    }

    private void Tick()
    {
        foreach (var connection in Connections())
        {
            connection.Tick();
        }
    }

    private TcpConnection[] Connections()
    {
        lock (_lock)
        {
            return _connections.Count == 0 ? [] : [.. _connections];
        }
    }

    private void ShutDown()
    {
        _isShutDown = true;
        if (_listener != null)
        {
            Loop.Forget(_listener);
            StopListening(_listener);
        }

        var connections = Connections();
        foreach (var connection in connections)
        {
            connection.ShutDown();
        }

        if (connections.Length == 0)
        {
            Finish();
        }
    }

    private void Finish()
    {
        Blocks.Dispose();
        LogStopped(_logger, LocalEndPoint);
        Loop.Stop();
    }
}
