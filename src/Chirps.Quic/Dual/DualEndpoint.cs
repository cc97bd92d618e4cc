using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Chirps.Quic.SystemQuic;
using Chirps.Quic.Tcp;
using Microsoft.Extensions.Logging;

namespace Chirps.Quic.Dual;

/// <summary>QUIC and TCP on the same port number. TCP serves peers without QUIC, and paths that drop UDP.</summary>
/// <remarks>
/// The owner gets the connections of both endpoints directly, so messages pass no extra layer. A dial begins over the preferred transport. Without an answer it continues over the other
/// one as well, and the owner uses the first one that connects. If QUIC is preferred, it is tried again later, and the owner moves to the new connection as to any other.
/// </remarks>
internal sealed partial class DualEndpoint : ITransportEndpoint
{
    private const int PortsTried = 20;

    /// <summary>From so many peers on, a node can notice that it has lost UDP, and then needs TCP at once.</summary>
    private const int WarmUpPeers = 2;

    private readonly ILogger _logger;
    private readonly ITransportHandler _owner;
    private readonly Lock _handlerLock = new(); // held while the owner is called
    private readonly Lock _lock = new(); // guards the fields below; the owner is never called under it
    private readonly Dictionary<ITransportConnection, DualDial> _dials = []; // by attempt, as long as the owner was not told of it
    private readonly Dictionary<ITransportConnection, QuicRetry> _retries = []; // attempts over QUIC that the owner did not request
    private readonly Dictionary<IPEndPoint, QuicRetry> _overTcp = [];
    private readonly FallbackDelay _fallbackDelay = new();
    private readonly HashSet<ITransportConnection> _overPreferred = [];
    private readonly TimeSpan _quicAgainAfter;
    private readonly TransportProvider _quicProvider;
    private readonly ITransportEndpoint _quic;
    private readonly TcpEndpoint _tcp;

    /// <summary>Whether this is the second endpoint of a node. It is connected only to some peers, so it cannot tell whether UDP fails with all.</summary>
    private readonly bool _isSecond;

    private int _overPreferredMax; // not the current number: a node that was paused has lost them all
    private int _disposed;

    /// <param name="options">The options of both endpoints, with their common address.</param>
    /// <param name="owner">Called from the threads of both endpoints, one call at a time.</param>
    /// <param name="logger">Events 2590 to 2599, and those of both endpoints.</param>
    /// <param name="openQuic">Opens the QUIC endpoint.</param>
    /// <exception cref="SocketException">The address cannot be bound for QUIC.</exception>
    /// <exception cref="TlsMaterialException">The certificate cannot be used.</exception>
    public DualEndpoint(QuicEndpointOptions options, ITransportHandler owner, ILogger logger, Func<QuicEndpointOptions, ITransportHandler, EndpointCounters, ITransportEndpoint> openQuic)
    {
        _owner = owner;
        _quicAgainAfter = options.QuicAgainAfter;
        _quicProvider = options.UdpProvider;
        _logger = logger;
        (_quic, _tcp) = OpenBoth(options, openQuic);
    }

    /// <summary>Opens a second endpoint on the ports of the first.</summary>
    private DualEndpoint(QuicEndpointOptions options, ITransportHandler owner, DualEndpoint first)
    {
        _owner = owner;
        _quicAgainAfter = options.QuicAgainAfter;
        _quicProvider = first._quicProvider;
        _logger = first._logger;
        _isSecond = true;
        _quic = first._quic.OpenBeside(options, HandlerFor(isTcp: false))!;
        _tcp = first._tcp.OpenBeside(options with { UdpProvider = _quicProvider }, HandlerFor(isTcp: true), SystemCredentials.OnFirstUse(options.Tls));
    }

    public string Provider => $"{Preferred.Provider}, and {Fallback.Provider}";

    public TransportFeatures Features => Preferred.Features;

    public bool IsOpen => Volatile.Read(ref _disposed) == 0 && _quic.IsOpen;

    /// <summary>A problem with UDP does not matter while peers are connected over TCP.</summary>
    public string? SendProblem => _tcp.HasConnections ? null : _quic.SendProblem;

    public IPEndPoint LocalEndPoint => _quic.LocalEndPoint;

    public TransportIdentity Identity => _quic.Identity;

    /// <summary>System.Net.Quic has no datagrams and no priorities, which TCP has. It is only used for peers without TCP.</summary>
    private bool PrefersTcp => _quicProvider == TransportProvider.System;

    private ITransportEndpoint Preferred => PrefersTcp ? _tcp : _quic;

    private ITransportEndpoint Fallback => PrefersTcp ? _quic : _tcp;

    public ITransportConnection Connect(IPEndPoint remote, string? expectedNode)
    {
        var dial = DialPreferred(remote, expectedNode);
        _tcp.Loop.Post(UntilFallback(dial), () => FallBackIfDue(dial));
        return dial.Preferred;
    }

    public ITransportConnection ConnectOverBoth(IPEndPoint remote, string? expectedNode)
    {
        var dial = DialPreferred(remote, expectedNode);
        _tcp.Loop.Post(() => DialFallback(dial));
        return dial.Preferred;
    }

    public void ReplaceCredentials(TlsMaterial material)
    {
        _quic.ReplaceCredentials(material); // throws if the material is unusable, before anything has changed
        _tcp.ReplaceCredentials(material);
    }

    public bool TryShareTcpPort(byte first, Action<Socket>? take) => _tcp.TryShareTcpPort(first, take);

    /// <summary>Uses TCP alone where the UDP port cannot be shared.</summary>
    public ITransportEndpoint? OpenBeside(QuicEndpointOptions options, ITransportHandler handler)
    {
        if (_quic is QuicEndpoint)
        {
            try
            {
                return new DualEndpoint(options, handler, this);
            }
            catch (SocketException e)
            {
                LogNotShared(_logger, LocalEndPoint.Port, e.Message);
            }
        }

        return _tcp.OpenBeside(options, handler);
    }

    public EndpointStatistics GetStatistics() => _quic.GetStatistics(); // both endpoints share the counters

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
        {
            return;
        }

        if (_handlerLock.IsHeldByCurrentThread)
        {
            // In a callback: the other endpoint's thread may be waiting for it to return.
            new Thread(DisposeBoth) { IsBackground = true, Name = "chirps-transport-stop" }.Start();
        }
        else
        {
            DisposeBoth();
        }
    }

    /// <summary>Disposes the preferred endpoint first: dials whose attempt it ends are reported when the other one ends.</summary>
    private void DisposeBoth()
    {
        Preferred.Dispose();
        Fallback.Dispose();
    }

    private (ITransportEndpoint Quic, TcpEndpoint Tcp) OpenBoth(QuicEndpointOptions options, Func<QuicEndpointOptions, ITransportHandler, EndpointCounters, ITransportEndpoint> openQuic)
    {
        for (var tried = 1; ; tried++)
        {
            var counters = new EndpointCounters();
            var quic = openQuic(options, HandlerFor(isTcp: false), counters);
            var same = options with { Bind = new IPEndPoint(options.Bind.Address, quic.LocalEndPoint.Port) };
            try
            {
                return (quic, OpenTcp(same, listens: true));
            }
            catch (SocketException) when (options.Bind.Port == 0 && tried < PortsTried)
            {
                quic.Dispose(); // another port may be free for both
            }
            catch (SocketException e)
            {
                // Not fatal: most peers use QUIC.
                LogNoTcpPort(_logger, same.Bind, e.Message);
                var tcp = OpenTcp(same, listens: false);
                tcp.ListenWhenFree();
                return (quic, tcp);
            }
            catch
            {
                quic.Dispose();
                throw;
            }

            TcpEndpoint OpenTcp(QuicEndpointOptions options, bool listens)
                => new(options, HandlerFor(isTcp: true), _logger, SystemCredentials.OnFirstUse(options.Tls), counters, listens);
        }
    }

    private static TimeSpan Now() => Stopwatch.GetElapsedTime(0);

    private SerializedHandler HandlerFor(bool isTcp)
        => isTcp == PrefersTcp ? new(_handlerLock, _owner, PreferredConnected, PreferredClosed) : new(_handlerLock, _owner, FallbackConnected, FallbackClosed);

    private DualDial DialPreferred(IPEndPoint remote, string? expectedNode)
    {
        ArgumentNullException.ThrowIfNull(remote);
        DualDial dial;
        lock (_lock)
        {
            // Under one lock: the attempt may have a result before this method returns.
            dial = new DualDial(remote, expectedNode, Now(), PrefersTcp) { Preferred = Preferred.Connect(remote, expectedNode) };
            _dials.Add(dial.Preferred, dial);
        }

        return dial;
    }

    private bool IsSilent(DualDial dial)
    {
        var hasAnswer = dial.Preferred.GetStatistics() is { PacketsReceived: > 0 } or { BytesReceived: > 0 };
        lock (_lock)
        {
            return dial.IsSilent(hasAnswer);
        }
    }

    private TimeSpan UntilFallback(DualDial dial)
    {
        lock (_lock)
        {
            var left = dial.Since + _fallbackDelay.At(Now(), _overPreferredMax) - Now();
            return left < TimeSpan.Zero || _overTcp.GetValueOrDefault(dial.Remote)?.Connection != null ? TimeSpan.Zero : left;
        }
    }

    private void FallBackIfDue(DualDial dial)
    {
        // If the first attempt has had any answer, it decides.
        if (!IsSilent(dial))
        {
            return;
        }

        // Other handshakes may have shown since that answers are slow.
        var left = UntilFallback(dial);
        if (left > TimeSpan.Zero)
        {
            _tcp.Loop.Post(left, () => FallBackIfDue(dial));
        }
        else
        {
            DialFallback(dial);
        }
    }

    /// <summary>Starts the second attempt, if it is still needed. On the thread of TCP.</summary>
    private void DialFallback(DualDial dial)
    {
        lock (_lock)
        {
            if (!dial.NeedsFallback)
            {
                return;
            }

            try
            {
                dial.Fallback = PrefersTcp ? _quic.Connect(dial.Remote, dial.ExpectedNode) : _tcp.Connect(dial.Remote, dial.ExpectedNode, () => IsSilent(dial));
                _dials.Add(dial.Fallback, dial);
                return;
            }
            catch (ObjectDisposedException)
            {
                // The endpoint is being disposed.
            }
        }

        lock (_handlerLock)
        {
            FallbackFailed(dial, new CloseInfo(CloseKind.EndpointClosed, 0, "endpoint closed", PeerRefusal.None, null));
        }
    }

    private void PreferredConnected(ITransportConnection connection)
    {
        ITransportConnection? needless = null;
        lock (_lock)
        {
            _overPreferred.Add(connection);
            _overPreferredMax = Math.Max(_overPreferredMax, _overPreferred.Count);
            _isWarned = false;
            if (_overPreferredMax >= WarmUpPeers && !PrefersTcp)
            {
                TlsWarmUp.Start(_tcp.Credentials, _tcp.Options.TcpTls);
            }

            if (_dials.Remove(connection, out var dial))
            {
                dial.PreferredConnected();
                _fallbackDelay.Record(Now(), Now() - dial.Since);
                needless = dial.Fallback != null && _dials.ContainsKey(dial.Fallback) ? dial.Fallback : null;
                Returned(dial.Remote);
            }
            else if (_retries.Remove(connection, out var retry))
            {
                Returned(retry.Remote);
                RetryLater(retry);
            }
        }

        needless?.Close(0, "the other transport was faster");
        _owner.Connected(connection);
    }

    private void PreferredClosed(ITransportConnection connection, CloseInfo info)
    {
        CloseInfo? told = info;
        lock (_lock)
        {
            _overPreferred.Remove(connection);
            if (_retries.Remove(connection, out var retry))
            {
                retry.Failed();
                ExplainFailure(retry, connection);
                RetryLater(retry);
                return;
            }

            if (_dials.Remove(connection, out var dial))
            {
                told = dial.PreferredFailed(info);
                if (told == null)
                {
                    _tcp.Loop.Post(() => DialFallback(dial));
                }
                else if (dial.Fallback != null && _dials.ContainsKey(dial.Fallback))
                {
                    dial.Fallback.Close(0, "the dial has ended");
                }
            }
        }

        if (told is { } end)
        {
            _owner.Closed(connection, end);
        }
    }

    private void FallbackConnected(ITransportConnection connection)
    {
        DualDial? dial;
        lock (_lock)
        {
            if (_dials.TryGetValue(connection, out dial))
            {
                if (!dial.FallbackConnected())
                {
                    connection.Close(0, "the other transport was faster");
                    return;
                }

                _dials.Remove(connection);
                if (connection is TcpConnection overTcp)
                {
                    Remember(dial.Remote, overTcp);
                }
            }
        }

        _owner.Connected(connection);
        if (dial?.PreferredEndOwed is { } end)
        {
            _owner.Closed(dial.Preferred, end);
        }
    }

    private void FallbackClosed(ITransportConnection connection, CloseInfo info)
    {
        DualDial? dial;
        lock (_lock)
        {
            if (_dials.Remove(connection, out dial) && info.Kind == CloseKind.Local)
            {
                if (dial.FallbackAbandoned())
                {
                    _tcp.Loop.Post(() => DialFallback(dial));
                }

                return;
            }
        }

        if (dial != null)
        {
            FallbackFailed(dial, info);
        }
        else
        {
            _owner.Closed(connection, info);
        }
    }

    /// <summary>Handles a failed second attempt. If the first one has failed too, the owner is told that its connection has ended.</summary>
    private void FallbackFailed(DualDial dial, CloseInfo info)
    {
        CloseInfo? told;
        lock (_lock)
        {
            told = dial.FallbackFailed(info);
        }

        if (told is { } end)
        {
            _owner.Closed(dial.Preferred, end);
        }
    }
}
