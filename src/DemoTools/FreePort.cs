using System.Net;
using System.Net.Sockets;

namespace DemoTools;

/// <summary>Reserves free TCP ports on loopback, for servers that get their port before they start. Concurrent processes never get the same port.</summary>
public static class FreePort
{
    // Below the ephemeral ports, which the system assigns to connections and to listeners on port 0.
    private const int First = 12_000;
    private const int End = 22_000;
    private const int BlockSize = 50;

    private static readonly Lock _lock = new();

    /// <summary>Listeners on the first port of each block. They reserve the block for this process until it exits.</summary>
    private static readonly List<Socket> _blocks = [];

    private static int _next = First;

    public static int Take()
    {
        lock (_lock)
        {
            for (; _next < End; _next++)
            {
                // A port is tested without listening. A child process that starts now has a copy of the socket for a moment, and a listening one would keep the port taken.
                var isFirst = _next % BlockSize == 0;
                var socket = TryBind(_next, listens: isFirst);
                if (!isFirst)
                {
                    if (socket is not null)
                    {
                        socket.Dispose();
                        return _next++;
                    }
                }
                else if (socket is not null)
                {
                    _blocks.Add(socket);
                }
                else
                {
                    // Another process owns this block.
                    _next += BlockSize - 1;
                }
            }
        }

        throw new InvalidOperationException($"No port from {First} to {End - 1} is free.");
    }

    private static Socket? TryBind(int port, bool listens)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            if (listens)
            {
                socket.Listen();
            }

            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }
    }
}
