using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Chirps.Quic.SystemQuic;

namespace Chirps.Quic.Tcp;

/// <summary>A connection over TCP and TLS. Its state belongs to the endpoint's thread; other threads post work to it.</summary>
internal sealed partial class TcpConnection : ManagedConnection, ILoopWork, IWatched, IDisposable
{
    /// <summary>The size of QUIC's packets by default.</summary>
    private const int DatagramBytesMax = 4096;

    private readonly TcpEndpoint _endpoint;
    private readonly Lazy<SystemCredentials> _credentials;
    private readonly ConcurrentQueue<TcpStream> _dirty = new();
    private readonly HashSet<TcpStream> _streams = []; // all that are not closed; also the lock for it, because any thread opens streams
    private volatile CloseRequest? _closeRequest;
    private int _posted; // 1 while the connection is in the loop's queue
    private int _woken;

    public TcpConnection(TcpEndpoint endpoint, IPEndPoint remote, string? expectedNode, Socket? accepted)
        : base(endpoint, isOutgoing: accepted == null, remote, expectedNode)
    {
        _endpoint = endpoint;
        _credentials = endpoint.Credentials;
        _idle = Options.IdleTimeout;
        _socket = accepted;
    }

    public override HandshakeKind Handshake => HandshakeKind.Tcp;

    public override bool HasCurrentCredentials => _credentials == _endpoint.Credentials;

    public override int MaxDatagramSize => IsOpen ? DatagramBytesMax : 0;

    public override TimeSpan Unacknowledged
    {
        get
        {
            var since = Volatile.Read(ref _unansweredSince);
            return since == 0 ? TimeSpan.Zero : Stopwatch.GetElapsedTime(since);
        }
    }

    /// <summary>The provider of the peer's UDP port; <see langword="null"/> for peers of 0.3.0, which do not tell. On the endpoint's thread.</summary>
    internal TransportProvider? PeerProvider { get; private set; }

    internal override SystemCredentials Credentials => _credentials.Value;

    public override ITransportStream OpenStream(int priority, bool early = false)
    {
        var stream = new TcpStream(this, priority, Options.StreamSendLimitBytes, _endpoint.Blocks);
        lock (_streams)
        {
            if (IsEnding)
            {
                stream.TryClose();
            }
            else
            {
                _streams.Add(stream);
            }
        }

        return stream;
    }

    public override void Wake()
    {
        Volatile.Write(ref _woken, 1);
        Signal();
    }

    public override ConnectionStatistics GetStatistics() => new(
        LatestRtt: Stopwatch.GetElapsedTime(0, Volatile.Read(ref _latestRtt)),
        MinRtt: Stopwatch.GetElapsedTime(0, Volatile.Read(ref _minRtt)),
        SmoothedRtt: Stopwatch.GetElapsedTime(0, Volatile.Read(ref _smoothedRtt)),
        RttVariation: TimeSpan.Zero,
        CongestionWindowBytes: 0,
        BytesInFlight: 0,
        PacketsSent: 0,
        BytesSent: Interlocked.Read(ref _bytesSent),
        PacketsReceived: 0,
        BytesReceived: Interlocked.Read(ref _bytesReceived),
        DatagramsSent: Interlocked.Read(ref _datagramsSent),
        DatagramsReceived: Interlocked.Read(ref _datagramsReceived),
        DatagramsLost: 0,
        DatagramsDropped: ProbeQueue.Dropped + DataQueue.Dropped + Interlocked.Read(ref _datagramsStale));

    /// <summary>Queues a changed stream for the endpoint's thread. Any thread.</summary>
    internal void MarkDirty(TcpStream stream)
    {
        _dirty.Enqueue(stream);
        Signal();
    }

    void ILoopWork.Run()
    {
        Interlocked.Exchange(ref _posted, 0); // cleared first: work added from here on posts the connection again
        if (HasEnded)
        {
            return;
        }

        if (_closeRequest is { } request)
        {
            EndLocally(request);
            return;
        }

        while (_dirty.TryDequeue(out var stream))
        {
            stream.ClearDirty();
            Refresh(stream);
        }

        if (Interlocked.Exchange(ref _woken, 0) != 0)
        {
            EndBatch();
        }

        Send();
    }

    protected override void PostDatagrams() => Signal();

    protected override void PostClose(CloseRequest request)
    {
        _closeRequest = request;
        Signal();
    }

    /// <summary>Whether an exception is a regular way for a connection to end.</summary>
    private static bool IsExpected(Exception exception)
        => exception is IOException or SocketException or AuthenticationException or OperationCanceledException or ObjectDisposedException or InvalidOperationException;

    private void Signal()
    {
        if (Interlocked.Exchange(ref _posted, 1) == 0)
        {
            _endpoint.Loop.Post(this);
        }
    }
}
