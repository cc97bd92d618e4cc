using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Chirps.Quic;

namespace Chirps.Benchmarks.Transport;

/// <summary>Floods that a client without a trusted certificate can cause on loopback.</summary>
internal static class Flood
{
    private const int DatagramsPerBurst = 32;
    private const int HandshakesAtATime = 16;

    /// <summary>Sends random datagrams, until it is stopped.</summary>
    /// <returns>The number of datagrams.</returns>
    public static long Datagrams(int port, CancellationToken stop)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        socket.Connect(IPAddress.Loopback, port);
        var bytes = new byte[1200];
        long sent = 0;
        while (!stop.IsCancellationRequested)
        {
            RandomNumberGenerator.Fill(bytes);
            for (var burst = 0; burst < DatagramsPerBurst; burst++)
            {
                bytes[0] = (byte)burst;
                socket.Send(bytes.AsSpan(0, 21 + (burst * 36)));
                sent++;
            }
        }

        return sent;
    }

    /// <summary>Attempts handshakes with the certificate of an untrusted authority, until it is stopped.</summary>
    /// <returns>The number of attempts.</returns>
    public static long Handshakes(int port, CancellationToken stop)
    {
        var foreign = DevelopmentCertificates.CreateAuthority("stranger", TimeSpan.FromDays(1));
        var material = DevelopmentCertificates.IssueNode(foreign, "bench", "stranger", TimeSpan.FromDays(1));
        using var ended = new SemaphoreSlim(HandshakesAtATime);
        using var endpoint = QuicTransport.Open(new QuicEndpointOptions { Bind = new IPEndPoint(IPAddress.Loopback, 0), Tls = material }, new Stranger(ended));
        long dials = 0;
        while (!stop.IsCancellationRequested)
        {
            if (ended.Wait(TimeSpan.FromMilliseconds(100), CancellationToken.None))
            {
                endpoint.Connect(new IPEndPoint(IPAddress.Loopback, port), expectedNode: null);
                dials++;
            }
        }

        return dials;
    }

    /// <summary>Allows the next dial as soon as one was refused.</summary>
    private sealed class Stranger(SemaphoreSlim ended) : ITransportHandler
    {
        public void EarlyDataStarted(ITransportConnection connection)
        {
        }

        public void Connected(ITransportConnection connection)
        {
        }

        public void Closed(ITransportConnection connection, CloseInfo info)
        {
            if (info.Kind != CloseKind.EndpointClosed)
            {
                ended.Release();
            }
        }

        public void StreamOpened(ITransportStream stream)
        {
        }

        public void StreamData(ITransportStream stream, ReadOnlySpan<byte> data, bool end)
        {
        }

        public void StreamWritable(ITransportStream stream)
        {
        }

        public void StreamClosed(ITransportStream stream)
        {
        }

        public void DatagramReceived(ITransportConnection connection, ReadOnlySpan<byte> datagram)
        {
        }

        public void BatchEnded(ITransportConnection connection)
        {
        }
    }
}
