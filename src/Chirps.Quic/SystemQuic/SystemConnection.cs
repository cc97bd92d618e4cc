using System.Net;
using System.Runtime.Versioning;
using NetConnection = System.Net.Quic.QuicConnection;

namespace Chirps.Quic.SystemQuic;

/// <summary>A connection on System.Net.Quic. Its state belongs to the endpoint's loop; other threads post work to it.</summary>
[SupportedOSPlatform("linux")]
[SupportedOSPlatform("macos")]
[SupportedOSPlatform("windows")]
internal sealed partial class SystemConnection : ManagedConnection, IDisposable
{
    private readonly SystemEndpoint _endpoint;
    private readonly CancellationTokenSource _lifetime = new();
    private NetConnection? _net;
    private long _bytesSent;
    private long _bytesReceived;

    public SystemConnection(SystemEndpoint endpoint, bool isOutgoing, IPEndPoint remote, string? expectedNode, SystemCredentials credentials)
        : base(endpoint, isOutgoing, remote, expectedNode)
    {
        _endpoint = endpoint;
        Credentials = credentials;
    }

    public override HandshakeKind Handshake => HandshakeKind.Full;

    public override bool HasCurrentCredentials => Credentials == _endpoint.Credentials;

    public override int MaxDatagramSize => IsOpen ? DatagramBytesMax : 0;

    internal override SystemCredentials Credentials { get; }

    public override ITransportStream OpenStream(int priority, bool early = false)
    {
        SystemStream.CheckPriority(priority);
        var stream = new SystemStream(this, priority, Options.StreamSendLimitBytes);
        lock (_opening)
        {
            if (IsEnding)
            {
                stream.TryClose();
                return stream;
            }

            _opening.Enqueue(stream);
        }

        Post(OpenWaiting);
        return stream;
    }

    public override ConnectionStatistics GetStatistics() => new(
        LatestRtt: TimeSpan.Zero,
        MinRtt: TimeSpan.Zero,
        SmoothedRtt: TimeSpan.Zero,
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
        DatagramsDropped: ProbeQueue.Dropped + DataQueue.Dropped);

    /// <summary>Frees what is left after the library has released the connection.</summary>
    public void Dispose() => _lifetime.Dispose();

    public override void Wake() => Post(EndBatch);

    /// <summary>Runs work on the endpoint's loop.</summary>
    internal void Post(Action work) => _endpoint.Loop.Post(work);

    internal void CountSent(int bytes)
    {
        Interlocked.Add(ref _bytesSent, bytes);
        _endpoint.Counters.Sent(0, bytes, taken: true);
    }

    internal void CountReceived(int bytes)
    {
        Interlocked.Add(ref _bytesReceived, bytes);
        _endpoint.Counters.Received(0, bytes);
        _endpoint.MarkBatch(this);
    }

    protected override void PostDatagrams()
    {
        if (Interlocked.Exchange(ref _datagramsPosted, 1) == 0)
        {
            Post(SendDatagrams);
        }
    }
}
