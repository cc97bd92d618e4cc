using System.Buffers.Binary;
using System.Text;

namespace Chirps.Quic.Tcp;

/// <summary>The first message of each side, with its limits.</summary>
/// <param name="Protocol">The application protocol. It is sent here and not in TLS, because <c>SslStream</c> does not support that on every system.</param>
/// <param name="StreamWindow">Bytes that the receiver may send on a stream at first.</param>
/// <param name="ConnectionWindow">The same for all streams together.</param>
/// <param name="Streams">Streams that the receiver may open.</param>
/// <param name="IdleMilliseconds">The idle timeout; the smaller value of both sides applies.</param>
/// <param name="Port">The port at which the sender listens. It dials from another one, at which it cannot be reached.</param>
internal readonly record struct TcpHello(string Protocol, int StreamWindow, int ConnectionWindow, int Streams, long IdleMilliseconds, int Port)
{
    private const int FixedBytes = 4 + 4 + 4 + 8 + 2;

    public static TcpHello Of(QuicEndpointOptions options, int port)
        => new(options.Alpn, options.StreamWindowBytes, options.ConnectionWindowBytes, options.StreamsPerPeerMax, (long)options.IdleTimeout.TotalMilliseconds, port);

    public static bool TryRead(ReadOnlySpan<byte> source, out TcpHello hello)
    {
        hello = default;
        if (source.Length <= FixedBytes)
        {
            return false;
        }

        hello = new TcpHello(
            Encoding.ASCII.GetString(source[FixedBytes..]),
            BinaryPrimitives.ReadInt32BigEndian(source),
            BinaryPrimitives.ReadInt32BigEndian(source[4..]),
            BinaryPrimitives.ReadInt32BigEndian(source[8..]),
            BinaryPrimitives.ReadInt64BigEndian(source[12..]),
            BinaryPrimitives.ReadUInt16BigEndian(source[20..]));
        return hello is { StreamWindow: > 0, ConnectionWindow: > 0, Streams: > 0, IdleMilliseconds: > 0, Port: > 0 };
    }

    public byte[] Encode()
    {
        var bytes = new byte[FixedBytes + Protocol.Length];
        BinaryPrimitives.WriteInt32BigEndian(bytes, StreamWindow);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(4), ConnectionWindow);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(8), Streams);
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(12), IdleMilliseconds);
        BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(20), (ushort)Port);
        Encoding.ASCII.GetBytes(Protocol, bytes.AsSpan(FixedBytes));
        return bytes;
    }
}
