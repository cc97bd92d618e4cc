using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Chirps.Engine.Time;

namespace Chirps.Benchmarks.Network;

/// <summary>
/// Simulates a long or lossy link between two ports of loopback: a queue before a fixed rate, a fixed delay, then random loss and reordering. Packets larger than Ethernet's are dropped.
/// </summary>
internal sealed class LinkRelay : IDisposable
{
    private const int PacketMax = 1472;
    private const int HeaderBytes = 28;
    private const int SocketLevel = 1;
    private const int SendBufferForce = 32;
    private const int ReceiveBufferForce = 33;
    private const int BufferBytes = 64 << 20;

    /// <summary>How many places late a reordered packet arrives: more than QUIC tolerates (RFC 9002 section 6.1.1).</summary>
    private const int Displacement = 8;

    private readonly Socket _front = Open();
    private readonly Socket _back = Open();
    private readonly Line _forth;
    private volatile SocketAddress? _client;

    /// <param name="server">The address to which packets are forwarded.</param>
    /// <param name="shape">The link.</param>
    /// <param name="seed">Selects the packets that are lost or late.</param>
    /// <param name="beside">Another relay, whose line to the server this one shares.</param>
    public LinkRelay(IPEndPoint server, LinkShape shape, ulong seed, LinkRelay? beside = null)
    {
        _forth = beside?._forth ?? new Line();
        var target = server.Serialize();
        Start(_front, _back, () => target, shape, _forth, new SeededRandom(seed));
        Start(_back, _front, () => _client!, shape, new Line(), new SeededRandom(seed + 1));
    }

    public IPEndPoint EndPoint => (IPEndPoint)_front.LocalEndPoint!;

    public void Dispose()
    {
        _front.Dispose();
        _back.Dispose();
    }

    private static Socket Open()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp) { ReceiveBufferSize = BufferBytes, SendBufferSize = BufferBytes };
        if (OperatingSystem.IsLinux() && Environment.UserName == "root")
        {
            // Beyond the limit for other users: a burst lost in the relay itself would count as loss of the link.
            socket.SetRawSocketOption(SocketLevel, ReceiveBufferForce, BitConverter.GetBytes(BufferBytes));
            socket.SetRawSocketOption(SocketLevel, SendBufferForce, BitConverter.GetBytes(BufferBytes));
        }

        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return socket;
    }

    private void Start(Socket input, Socket output, Func<SocketAddress> target, LinkShape shape, Line line, SeededRandom random)
    {
        var underway = new Queue<(long Due, byte[] Packet)>();
        Run(() => Receive(input, underway, shape, line, random));
        Run(() => Forward(output, underway, target));
    }

    private static void Run(Action work)
    {
        var thread = new Thread(() =>
        {
            try
            {
                work();
            }
            catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
            {
                // The relay was disposed.
            }
        })
        { IsBackground = true };
        thread.Start();
    }

    private void Receive(Socket input, Queue<(long Due, byte[] Packet)> underway, LinkShape shape, Line line, SeededRandom random)
    {
        var ticksPerByte = Stopwatch.Frequency / (shape.MegabytesPerSecond * 1e6);
        var delay = (long)(shape.RoundTrip.TotalSeconds / 2 * Stopwatch.Frequency);
        var buffer = new byte[ushort.MaxValue];
        var from = new SocketAddress(AddressFamily.InterNetwork);
        var late = new Queue<(int Places, byte[] Packet)>();
        while (true)
        {
            var length = input.ReceiveFrom(buffer, SocketFlags.None, from);
            var now = Stopwatch.GetTimestamp();
            if (input == _front && _client is null)
            {
                _client = new SocketAddress(AddressFamily.InterNetwork, from.Size);
                from.Buffer.CopyTo(_client.Buffer);
            }

            if (length > PacketMax || !line.TryTake(now, (length + HeaderBytes) * ticksPerByte, shape.QueueBytes * ticksPerByte, out var sent))
            {
                continue;
            }

            if (random.NextDouble() < shape.Loss)
            {
                continue;
            }

            var packet = buffer.AsSpan(0, length).ToArray();
            var due = sent + delay;
            lock (underway)
            {
                if (random.NextDouble() < shape.Reordered)
                {
                    late.Enqueue((Displacement, packet));
                    continue;
                }

                underway.Enqueue((due, packet));
                for (var count = late.Count; count > 0; count--)
                {
                    var (places, displaced) = late.Dequeue();
                    if (places > 1)
                    {
                        late.Enqueue((places - 1, displaced));
                    }
                    else
                    {
                        underway.Enqueue((due, displaced));
                    }
                }
            }
        }
    }

    private static void Forward(Socket output, Queue<(long Due, byte[] Packet)> underway, Func<SocketAddress> target)
    {
        while (true)
        {
            byte[]? packet = null;
            lock (underway)
            {
                if (underway.TryPeek(out var first) && first.Due <= Stopwatch.GetTimestamp())
                {
                    packet = underway.Dequeue().Packet;
                }
            }

            if (packet is null)
            {
                _ = output.LocalEndPoint; // throws once the relay is disposed
                Thread.Sleep(1);
            }
            else
            {
                output.SendTo(packet, SocketFlags.None, target());
            }
        }
    }

    /// <summary>One direction of a link, which sends one packet after the other.</summary>
    private sealed class Line
    {
        private readonly Lock _lock = new();
        private double _free; // when all waiting packets have been sent

        /// <param name="now">The current time, in ticks.</param>
        /// <param name="duration">How long sending takes.</param>
        /// <param name="queue">How long a packet may wait.</param>
        /// <param name="sent">When the packet has been sent.</param>
        /// <returns>False when the queue is full.</returns>
        public bool TryTake(long now, double duration, double queue, out long sent)
        {
            lock (_lock)
            {
                _free = Math.Max(_free, now);
                sent = (long)(_free + duration);
                if (_free - now > queue)
                {
                    return false;
                }

                _free += duration;
                return true;
            }
        }
    }
}
