using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;

namespace Chirps.Testing;

/// <summary>
/// The simulated network between the nodes of a test. Each node is reached through a port that forwards packets and TCP connections, and so can drop or delay them. Each node has its own
/// loopback address, which identifies the sender. Thread-safe.
/// </summary>
internal sealed class TestNetwork : IDisposable
{
    /// <summary>Maximum number of delayed packets; more are lost, as on a real path.</summary>
    private const int DelayedMax = 10_000;

    /// <summary>Maximum number of chunks held per direction of a TCP connection; after that, the sender is slowed down.</summary>
    private const int StreamChunksMax = 64;

    private const int StreamChunkBytes = 64 * 1024;

    private readonly List<Port> _ports = [];
    private readonly ConcurrentDictionary<IPAddress, int> _nodeOfAddress = new();
    private readonly ConcurrentDictionary<int, bool> _dead = new();
    private readonly ConcurrentDictionary<(int From, int To), TimeSpan> _delays = new();
    private readonly CancellationTokenSource _ended = new();
    private HashSet<int> _apart = [];
    private int _delayed;

    /// <summary>Returns the loopback address at which a node listens.</summary>
    public static IPAddress AddressOfNode(int node) => new([127, 0, (byte)(1 + (node / 250)), (byte)(1 + (node % 250))]);

    /// <summary>Adds a node.</summary>
    public void Add() => _ports.Add(new Port(this, _ports.Count));

    /// <summary>Returns the address at which other nodes reach a node.</summary>
    public IPEndPoint AddressOf(int node) => _ports[node].Address;

    /// <summary>Connects a node that has started to listen. Packets reach it from now on.</summary>
    public void Connect(int node, IPEndPoint listening)
    {
        _nodeOfAddress[listening.Address] = node;
        _ports[node].Target = listening;
    }

    public void Kill(int node) => _dead[node] = true;

    public bool IsKilled(int node) => _dead.ContainsKey(node);

    /// <summary>Connects a killed node again.</summary>
    public void Revive(int node) => _dead.TryRemove(node, out _);

    public void Partition(ReadOnlySpan<int> nodes) => Volatile.Write(ref _apart, [.. nodes]);

    public void Slow(int one, int other, TimeSpan each) => _delays[(one, other)] = _delays[(other, one)] = each;

    public void Heal()
    {
        Volatile.Write(ref _apart, []);
        _delays.Clear();
    }

    public void Dispose()
    {
        _ended.Cancel();
        _ports.ForEach(port => port.Dispose());
        _ended.Dispose();
    }

    private void Pass(int from, int to, Socket by, EndPoint target, ReadOnlySpan<byte> packet)
    {
        if (!IsOpen(from, to))
        {
            return;
        }

        if (!_delays.TryGetValue((from, to), out var delay))
        {
            Send(by, target, packet);
        }
        else if (Interlocked.Increment(ref _delayed) <= DelayedMax)
        {
            _ = SendLaterAsync(by, target, packet.ToArray(), Stopwatch.GetTimestamp(), delay);
        }
        else
        {
            Interlocked.Decrement(ref _delayed);
        }
    }

    private bool IsOpen(int from, int to)
    {
        var apart = Volatile.Read(ref _apart);
        return !_dead.ContainsKey(from) && !_dead.ContainsKey(to) && apart.Contains(from) == apart.Contains(to);
    }

    /// <summary>Forwards one direction of a TCP connection. During a partition it holds the bytes back, since TCP would retransmit them.</summary>
    private async Task PassAsync(int from, int to, Socket source, Socket target)
    {
        var waiting = Channel.CreateBounded<(byte[] Bytes, long ArrivedAt, TimeSpan Delay)>(StreamChunksMax);
        var writing = WriteAsync();
        try
        {
            var buffer = new byte[StreamChunkBytes];
            while (await source.ReceiveAsync(buffer, _ended.Token).ConfigureAwait(false) is > 0 and var length)
            {
                var delay = _delays.GetValueOrDefault((from, to));
                await waiting.Writer.WriteAsync((buffer.AsSpan(0, length).ToArray(), Stopwatch.GetTimestamp(), delay), _ended.Token).ConfigureAwait(false);
            }
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException or OperationCanceledException or ChannelClosedException)
        {
            // The connection is closed, or the test has ended.
        }

        waiting.Writer.TryComplete();
        await writing.ConfigureAwait(false);

        async Task WriteAsync()
        {
            try
            {
                await foreach (var (bytes, arrivedAt, delay) in waiting.Reader.ReadAllAsync(_ended.Token).ConfigureAwait(false))
                {
                    await HoldAsync(arrivedAt, delay).ConfigureAwait(false);
                    while (!IsOpen(from, to))
                    {
                        await Task.Delay(1, _ended.Token).ConfigureAwait(false);
                    }

                    for (var sent = 0; sent < bytes.Length;)
                    {
                        sent += await target.SendAsync(bytes.AsMemory(sent), _ended.Token).ConfigureAwait(false);
                    }
                }

                target.Shutdown(SocketShutdown.Send);
            }
            catch (Exception exception) when (exception is SocketException or ObjectDisposedException or OperationCanceledException)
            {
                waiting.Writer.TryComplete();
            }
        }
    }

    private async Task SendLaterAsync(Socket by, EndPoint target, byte[] packet, long arrivedAt, TimeSpan delay)
    {
        try
        {
            await HoldAsync(arrivedAt, delay).ConfigureAwait(false);
            Send(by, target, packet);
        }
        catch (OperationCanceledException)
        {
            // The test has ended.
        }
        finally
        {
            Interlocked.Decrement(ref _delayed);
        }
    }

    /// <summary>Waits until the whole delay has passed. A single timer is not enough: timers use a coarse clock, and fire up to one of its ticks (4 ms on many systems) early.</summary>
    private async ValueTask HoldAsync(long arrivedAt, TimeSpan delay)
    {
        while ((delay - Stopwatch.GetElapsedTime(arrivedAt)).TotalMilliseconds is > 0 and var left)
        {
            await Task.Delay((int)Math.Ceiling(left), _ended.Token).ConfigureAwait(false);
        }
    }

    private static void Send(Socket by, EndPoint target, ReadOnlySpan<byte> packet)
    {
        try
        {
            by.SendTo(packet, target);
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            // No longer listening: the packet is lost.
        }
    }

    /// <summary>The port at which other nodes reach one node.</summary>
    private sealed class Port : IDisposable
    {
        private const int PortTriesMax = 20;

        private readonly TestNetwork _network;
        private readonly int _node;
        private readonly Socket _front;
        private readonly Socket _listener;
        private readonly ConcurrentDictionary<EndPoint, Socket> _behind = new();

        public Port(TestNetwork network, int node)
        {
            (_network, _node) = (network, node);
            (_front, _listener) = OpenBoth();
            Address = (IPEndPoint)_front.LocalEndPoint!;
            _ = ReadAsync(_front, Arrived);
            _ = AcceptAsync();
        }

        public IPEndPoint Address { get; }

        /// <summary>The address of the node's own socket; <see langword="null"/> until it listens.</summary>
        public IPEndPoint? Target { get; set; }

        public void Dispose()
        {
            _front.Dispose();
            _listener.Dispose();
            foreach (var socket in _behind.Values)
            {
                socket.Dispose();
            }
        }

        /// <summary>Opens the same port number for UDP and TCP.</summary>
        private static (Socket Front, Socket Listener) OpenBoth()
        {
            for (var tries = 1; ; tries++)
            {
                var front = Open();
                var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                try
                {
                    listener.Bind(front.LocalEndPoint!);
                    listener.Listen();
                    return (front, listener);
                }
                catch (SocketException exception) when (exception.SocketErrorCode == SocketError.AddressAlreadyInUse && tries < PortTriesMax)
                {
                    front.Dispose();
                    listener.Dispose();
                }
            }
        }

        private async Task AcceptAsync()
        {
            try
            {
                while (true)
                {
                    _ = ConnectAsync(await _listener.AcceptAsync(_network._ended.Token).ConfigureAwait(false));
                }
            }
            catch (Exception exception) when (exception is SocketException or ObjectDisposedException or OperationCanceledException)
            {
                // The test has ended.
            }
        }

        private async Task ConnectAsync(Socket source)
        {
            using var accepted = source;
            using var target = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            source.NoDelay = true;
            if (Target is not { } listening || !_network._nodeOfAddress.TryGetValue(((IPEndPoint)source.RemoteEndPoint!).Address, out var from))
            {
                return;
            }

            try
            {
                await target.ConnectAsync(listening, _network._ended.Token).ConfigureAwait(false);
                await Task.WhenAll(_network.PassAsync(from, _node, source, target), _network.PassAsync(_node, from, target, source)).ConfigureAwait(false);
            }
            catch (Exception exception) when (exception is SocketException or OperationCanceledException)
            {
                // The node does not listen.
            }
        }

        private static Socket Open()
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp) { ReceiveBufferSize = 4 << 20 };
            socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
            return socket;
        }

        private static async Task ReadAsync(Socket socket, Action<EndPoint, ReadOnlyMemory<byte>> take)
        {
            var buffer = new byte[ushort.MaxValue];
            while (true)
            {
                try
                {
                    var received = await socket.ReceiveFromAsync(buffer, SocketFlags.None, new IPEndPoint(IPAddress.Any, 0)).ConfigureAwait(false);
                    take(received.RemoteEndPoint, buffer.AsMemory(0, received.ReceivedBytes));
                }
                catch (SocketException exception) when (exception.SocketErrorCode is SocketError.ConnectionRefused or SocketError.ConnectionReset)
                {
                    // ICMP error for an earlier packet: its target was not listening.
                }
                catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
                {
                    return;
                }
            }
        }

        private void Arrived(EndPoint source, ReadOnlyMemory<byte> packet)
        {
            // Ignores packets of unknown senders: all nodes of the mesh have a registered address.
            if (Target is not { } target || !_network._nodeOfAddress.TryGetValue(((IPEndPoint)source).Address, out var from))
            {
                return;
            }

            if (!_behind.TryGetValue(source, out var socket))
            {
                _behind[source] = socket = Open();
                _ = ReadAsync(socket, (_, answer) => _network.Pass(_node, from, _front, source, answer.Span));
            }

            _network.Pass(from, _node, socket, target, packet.Span);
        }
    }
}
