using System.Net;
using System.Net.Sockets;
using Chirps.Quic.Io;
using Microsoft.Extensions.Logging;

namespace Chirps.Quic;

/// <summary>A QUIC endpoint on ngtcp2: one UDP socket, one thread, and all their connections.</summary>
internal sealed unsafe partial class QuicEndpoint : ITransportEndpoint
{
    private static readonly TimeSpan _stopTimeout = TimeSpan.FromSeconds(10);

    private readonly ILogger _logger;
    private readonly Lock _lifecycleLock = new();
    private readonly Lock _connectionsLock = new();
    private readonly HashSet<QuicConnection> _connections = [];
    private readonly Thread _thread;
    private int _disposed;
    private bool _closed;

    /// <param name="options">The address, the credentials and the limits.</param>
    /// <param name="handler">Called back from the endpoint's thread.</param>
    /// <param name="logger">Events 2500 to 2509.</param>
    /// <param name="provider">The name and version of the native library.</param>
    /// <param name="counters">The counters of the port; limits apply to their values.</param>
    /// <param name="first">The endpoint whose port this one shares; null when it has its own.</param>
    /// <exception cref="SocketException">The address cannot be bound.</exception>
    /// <exception cref="TlsMaterialException">The certificate cannot be used.</exception>
    public QuicEndpoint(QuicEndpointOptions options, ITransportHandler handler, ILogger logger, string provider, EndpointCounters counters, QuicEndpoint? first = null)
    {
        Counters = counters;
        Options = options;
        Handler = handler;
        Provider = provider;
        _logger = logger;
        Windows = new WindowBudget(options.WindowGrowthMaxBytes);
        Sources = new SourceLimit(Math.Max(1, options.HandshakesMax / 4));
        Tls = new TlsIdentity(options, Counters);
        try
        {
            Socket = new UdpSocket(options.Bind, Counters, options.Segmentation, first?.Socket);
        }
        catch
        {
            Tls.Dispose();
            throw;
        }

        Ids = new ConnectionIds(options.ResetSecret ?? options.Tls.KeyPem, Socket.LocalEndPoint.Port) { Side = first == null ? 0 : 1 };
        if (first != null)
        {
            (_other, first._other) = (first, this);
        }

        _thread = new Thread(RunThread) { IsBackground = true, Name = $"chirps-quic-{Socket.LocalEndPoint.Port}" };
        try
        {
            _thread.Start();
        }
        catch
        {
            // The process is out of threads. The next attempt needs the port.
            first?._other = null;
            Socket.Dispose();
            Tls.Dispose();
            throw;
        }

        LogStarted(_logger, Provider, Socket.LocalEndPoint, Identity);
    }

    public string Provider { get; }

    public TransportFeatures Features => TransportFeatures.Datagrams | TransportFeatures.Priorities | TransportFeatures.CongestionChoice
        | (Options.Resumption == Resumption.EarlyData ? TransportFeatures.EarlyData : TransportFeatures.None)
        | (Socket.UsesSegmentation ? TransportFeatures.SegmentationOffload : TransportFeatures.None);

    public bool IsOpen => !_stopping && !Volatile.Read(ref _closed);

    public string? SendProblem => Socket.Failures.Error switch
    {
        0 => null,
        var error => System.Runtime.InteropServices.Marshal.GetPInvokeErrorMessage(error),
    };

    public IPEndPoint LocalEndPoint => Socket.LocalEndPoint;

    public TransportIdentity Identity => Tls.Identity;

    internal QuicEndpointOptions Options { get; }

    internal ITransportHandler Handler { get; }

    internal TlsIdentity Tls { get; }

    internal UdpSocket Socket { get; }

    internal ConnectionIds Ids { get; }

    /// <summary>The bytes by which windows can still grow.</summary>
    internal WindowBudget Windows { get; }

    internal BlockPool Blocks { get; } = new();

    internal TransmitBuffers Buffers { get; } = new();

    internal EndpointCounters Counters { get; }

    /// <summary>Limits each source to a quarter of the incoming handshakes; from that number on, clients must validate their address.</summary>
    internal SourceLimit Sources { get; }

    public ITransportConnection Connect(IPEndPoint remote, string? expectedNode)
    {
        ArgumentNullException.ThrowIfNull(remote);
        var target = ToSocketFamily(remote);
        var address = stackalloc byte[SocketAddressBytes.SizeMax];
        var length = SocketAddressBytes.Write(target, address);
        QuicConnection connection;
        lock (_lifecycleLock)
        {
            // Under the lock: no connection may be created once the thread frees what connections use.
            ObjectDisposedException.ThrowIf(_stopping || _closed, this);
            connection = new QuicConnection(this, address, length, expectedNode);
            Add(connection);
        }

        connection.Signal();
        return connection;
    }

    public ITransportEndpoint? OpenBeside(QuicEndpointOptions options, ITransportHandler handler)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(handler);
        options.Validate();
        return new QuicEndpoint(options with { Bind = LocalEndPoint }, handler, _logger, Provider, Counters, this);
    }

    public void ReplaceCredentials(TlsMaterial material) => Tls.Replace(material);

    public EndpointStatistics GetStatistics() => Counters.Snapshot();

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        _stopping = true;
        _wake.Signal();
        if (!IsEndpointThread && !_thread.Join(_stopTimeout))
        {
            LogStopTimeout(_logger, _stopTimeout); // a callback blocks it; the thread stops when the callback returns
        }
    }

    /// <summary>Stops without notifying any peer, like a crash.</summary>
    internal void Abort()
    {
        Socket.Mute();
        Dispose();
    }

    /// <summary>Removes a connection whose native state is freed.</summary>
    internal void Forget(QuicConnection connection)
    {
        lock (_connectionsLock)
        {
            if (_connections.Remove(connection))
            {
                Counters.Held(-1);
            }
        }

        if (IsEndpointThread)
        {
            _timers.Set(connection, ulong.MaxValue);
        }
    }

    private void Add(QuicConnection connection)
    {
        lock (_connectionsLock)
        {
            _connections.Add(connection);
            Counters.Held(1);
        }
    }

    private IPEndPoint ToSocketFamily(IPEndPoint remote)
    {
        if (remote.Port == 0)
        {
            throw new ArgumentException($"{remote} has no port.", nameof(remote));
        }

        if (remote.AddressFamily == LocalEndPoint.AddressFamily)
        {
            return remote;
        }

        return Socket.IsDualMode && remote.AddressFamily == AddressFamily.InterNetwork
            ? new IPEndPoint(remote.Address.MapToIPv6(), remote.Port)
            : throw new ArgumentException($"{remote} cannot be reached from a socket bound to {LocalEndPoint}.", nameof(remote));
    }

    /// <summary>Closes all connections and frees everything. The last call on the endpoint's thread.</summary>
    private void ShutDown()
    {
        lock (_lifecycleLock)
        {
            _closed = true;
        }

        if (_other is { } other)
        {
            other._other = null;
        }

        QuicConnection[] connections;
        lock (_connectionsLock)
        {
            connections = [.. _connections];
        }

        // Connections first: they send their close through the socket, and return what they hold of the other objects.
        foreach (var connection in connections)
        {
            connection.Shutdown();
        }

        _batch.Dispose();
        Socket.Dispose();
        _wake.Dispose();
        Tls.Dispose();
        Blocks.Dispose();
        Buffers.Dispose();
        LogStopped(_logger, LocalEndPoint);
    }
}
