using System.Diagnostics;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Quic;

namespace Chirps.Node.Links;

/// <summary>A handshake in progress, and the few datagrams that wait for it. A full queue drops the oldest.</summary>
internal sealed class Dial(MemberAddress address, PeerLink? link, MeshMetrics metrics)
{
    /// <summary>The longest datagram that may wait: every connection can carry it.</summary>
    public const int DatagramBytesMax = 1100;

    private const int DatagramsMax = 64;

    private readonly Queue<(byte[] Bytes, bool Urgent)> _datagrams = new();
    private readonly long _started = Stopwatch.GetTimestamp();
    private bool _ended;

    public TimeSpan Age => Stopwatch.GetElapsedTime(_started);

    public MemberAddress Address { get; } = address;

    /// <summary>The expected peer; <see langword="null"/> for a seed known by address only.</summary>
    public PeerLink? Link { get; } = link;

    /// <summary>The connection being opened. The transport may connect another one in its place.</summary>
    public ITransportConnection? Connection { get; set; }

    /// <summary>Whether <see cref="Connection"/> can carry data before the handshake completes.</summary>
    public bool IsEarly { get; set; }

    /// <summary>Whether the dial only checks that the peer answers at the address. Cleared as soon as a caller needs the connection.</summary>
    public bool IsCheck { get; set; }

    /// <summary>Whether TCP is tried without waiting for QUIC.</summary>
    public bool IsOverBoth { get; init; }

    /// <summary>Sends a datagram with the first flight if possible, otherwise queues it until the handshake completes.</summary>
    /// <returns><see langword="false"/> if the dial has ended.</returns>
    public bool TrySend(ReadOnlySpan<byte> datagram, bool urgent)
        => (IsEarly && Connection!.TrySendDatagram(datagram, default, urgent ? DatagramClass.Probe : DatagramClass.Data)) || Add(datagram, urgent);

    private bool Add(ReadOnlySpan<byte> datagram, bool urgent)
    {
        lock (_datagrams)
        {
            if (_ended)
            {
                return false;
            }

            _datagrams.Enqueue((datagram.ToArray(), urgent));
            if (_datagrams.Count > DatagramsMax)
            {
                CountUnsent(_datagrams.Dequeue().Bytes);
            }

            return true;
        }
    }

    private void CountUnsent(byte[] datagram)
    {
        if (PeerConnections.IsMembership(datagram))
        {
            metrics.MembershipPacketUnsent();
        }
        else if (FrameCodec.TryReadDatagram(datagram, out var frame, out _))
        {
            metrics.EphemeralUnsent(Encoding.UTF8.GetString(frame.Topic));
        }
    }

    /// <summary>Closes the queue after a failed handshake, and counts what it held.</summary>
    public void Fail()
    {
        foreach (var (bytes, _) in Take())
        {
            CountUnsent(bytes);
        }
    }

    /// <summary>Closes the queue at the end of the handshake, and returns what it held.</summary>
    public (byte[] Bytes, bool Urgent)[] Take()
    {
        lock (_datagrams)
        {
            _ended = true;
            var all = _datagrams.ToArray();
            _datagrams.Clear();
            return all;
        }
    }
}
