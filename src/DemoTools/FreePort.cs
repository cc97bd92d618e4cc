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
    private static readonly List<TcpListener> _blocks = [];

    private static int _next = First;

    public static int Take()
    {
        lock (_lock)
        {
            for (; _next < End; _next++)
            {
                var listener = TryListen(_next);
                if (_next % BlockSize != 0)
                {
                    if (listener is not null)
                    {
                        listener.Dispose();
                        return _next++;
                    }
                }
                else if (listener is not null)
                {
                    _blocks.Add(listener);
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

    private static TcpListener? TryListen(int port)
    {
        var listener = new TcpListener(IPAddress.Loopback, port);
        try
        {
            listener.Start();
            return listener;
        }
        catch (SocketException)
        {
            listener.Dispose();
            return null;
        }
    }
}
