using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using Microsoft.Extensions.Logging;
using NetListener = System.Net.Quic.QuicListener;

namespace Chirps.Quic.SystemQuic;

/// <summary>An endpoint on System.Net.Quic: one listener, one thread for callbacks, and all connections.</summary>
/// <remarks>What the library lacks is added within the connection, invisible to the owner. The accepting side first opens a control stream,
/// which carries the verdicts about both certificates: a dial succeeds before the other side has verified the certificate, and data
/// that a client sends before that is dropped and resent late. The same stream carries the reason of a close. A datagram is a
/// short stream: it arrives or waits, and only a full queue drops it. Both sides must therefore use this provider.
/// Each outgoing connection has its own port.</remarks>
[SupportedOSPlatform("linux")]
[SupportedOSPlatform("macos")]
[SupportedOSPlatform("windows")]
internal sealed partial class SystemEndpoint : ITransportEndpoint, IManagedEndpoint
{
    private static readonly TimeSpan _stopTimeout = TimeSpan.FromSeconds(10);

    private readonly ILogger _logger;
    private readonly Lock _lock = new();
    private readonly HashSet<SystemConnection> _connections = [];
    private readonly HashSet<SystemConnection> _batch = [];
    private readonly NetListener _listener;
    private volatile SystemCredentials _credentials;
    private bool _stopping;

    /// <exception cref="SocketException">The address cannot be bound.</exception>
    /// <exception cref="TlsMaterialException">The certificate cannot be used.</exception>
    public SystemEndpoint(QuicEndpointOptions options, ITransportHandler handler, ILogger logger, EndpointCounters counters)
    {
        Counters = counters;
        Options = options;
        Handler = handler;
        _logger = logger;
        Identity = options.IdentityOverride ?? options.Tls.ReadIdentity();
        _credentials = new SystemCredentials(options.Tls);
        Loop = new EventLoop(EndBatches, e => LogCrashed(_logger, e));
        _listener = Listen();
        Loop.Start($"quic-{LocalEndPoint.Port}");
        Loop.Post(() => _ = AcceptAllAsync());
        LogStarted(_logger, Provider, LocalEndPoint, Identity);
        WarnOfUnsupportedOptions();
    }

    public string Provider { get; } = SystemLibrary.Describe();

    public TransportFeatures Features => TransportFeatures.None;

    public bool IsOpen => !Volatile.Read(ref _stopping);

    public IPEndPoint LocalEndPoint => _listener.LocalEndPoint;

    public TransportIdentity Identity { get; }

    public QuicEndpointOptions Options { get; }

    public ITransportHandler Handler { get; }

    internal EventLoop Loop { get; }

    public EndpointCounters Counters { get; }

    internal SystemCredentials Credentials => _credentials;

    public ITransportConnection Connect(IPEndPoint remote, string? expectedNode)
    {
        ArgumentNullException.ThrowIfNull(remote);
        Options.CheckReachable(remote, LocalEndPoint);
        var connection = new SystemConnection(this, isOutgoing: true, remote, expectedNode, _credentials);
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
        _credentials = SystemCredentials.Of(material, Identity);
    }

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

        Loop.Post(() => _ = ShutDownAsync());
        if (!Loop.IsCurrent && !Loop.Join(_stopTimeout))
        {
            LogStopTimeout(_logger, _stopTimeout); // a callback blocks it; the thread stops when the callback returns
        }
    }

    /// <summary>Removes a connection that the library has released.</summary>
    internal void Forget(SystemConnection connection)
    {
        lock (_lock)
        {
            if (_connections.Remove(connection))
            {
                Counters.Held(-1);
            }
        }

        connection.Dispose();
    }

    /// <summary>Notes that the current batch had work of a connection. On the loop.</summary>
    internal void MarkBatch(SystemConnection connection) => _batch.Add(connection);

    private void EndBatches()
    {
        if (_batch.Count == 0)
        {
            return;
        }

        SystemConnection[] touched = [.. _batch];
        _batch.Clear();
        foreach (var connection in touched)
        {
            connection.EndBatch();
        }
    }

    /// <summary>Closes all connections and stops. The last work on the loop.</summary>
    private async Task ShutDownAsync()
    {
        SystemConnection[] connections;
        lock (_lock)
        {
            connections = [.. _connections];
        }

        Array.ForEach(connections, static connection => connection.ShutDown());
        await Task.WhenAll(connections.Select(static connection => connection.Released)).ConfigureAwait(true);
        await _listener.DisposeAsync().ConfigureAwait(true);
        LogStopped(_logger, LocalEndPoint);
        Loop.Stop();
    }
}
