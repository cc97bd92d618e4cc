using System.Net;
using System.Net.Sockets;

namespace Chirps.Tests.Fakes;

/// <summary>Forwards TCP connections from a port on loopback to a server, like a sidecar or a port mapping.</summary>
internal sealed class TcpProxy : IDisposable
{
    private const int PieceBytes = 16 * 1024;

    private readonly TcpListener _listener;
    private readonly CancellationTokenSource _stopping = new();
    private int _accepted;

    /// <param name="server">The address to which connections are forwarded.</param>
    /// <param name="port">The port of the proxy; 0 for any.</param>
    public TcpProxy(IPEndPoint server, int port = 0)
    {
        Server = server;
        _listener = new TcpListener(IPAddress.Loopback, port);
        _listener.Start();
        EndPoint = (IPEndPoint)_listener.LocalEndpoint;
        _ = AcceptAsync(_stopping.Token);
    }

    public IPEndPoint EndPoint { get; }

    /// <summary>The target of new connections.</summary>
    public IPEndPoint Server { get; set; }

    /// <summary>How many connections the proxy has accepted.</summary>
    public int Accepted => Volatile.Read(ref _accepted);

    /// <summary>Limits each direction of each connection; 0 for no limit.</summary>
    public int BytesPerSecond { get; set; }

    public void Dispose()
    {
        _stopping.Cancel();
        _listener.Dispose();
        _stopping.Dispose();
    }

    private static bool IsEnd(Exception exception) => exception is SocketException or OperationCanceledException or ObjectDisposedException;

    private async Task AcceptAsync(CancellationToken stop)
    {
        try
        {
            while (true)
            {
                var client = await _listener.AcceptSocketAsync(stop).ConfigureAwait(false);
                Interlocked.Increment(ref _accepted);
                _ = ForwardAsync(client, stop);
            }
        }
        catch (Exception exception) when (IsEnd(exception))
        {
            // The proxy was disposed.
        }
    }

    private async Task ForwardAsync(Socket accepted, CancellationToken stop)
    {
        using var client = accepted;
        using var server = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            client.NoDelay = true;
            await server.ConnectAsync(Server, stop).ConfigureAwait(false);

            // Like common proxies, it ends both directions at the first error.
            var (up, down) = (CopyAsync(client, server, stop), CopyAsync(server, client, stop));
            await (await Task.WhenAny(up, down).ConfigureAwait(false)).ConfigureAwait(false);
            await Task.WhenAll(up, down).ConfigureAwait(false);
        }
        catch (Exception exception) when (IsEnd(exception))
        {
            // One side has gone.
        }
    }

    private async Task CopyAsync(Socket from, Socket to, CancellationToken stop)
    {
        var buffer = new byte[PieceBytes];
        int count;
        while ((count = await from.ReceiveAsync(buffer, stop).ConfigureAwait(false)) > 0)
        {
            if (BytesPerSecond is > 0 and var rate)
            {
                await Task.Delay(TimeSpan.FromSeconds((double)count / rate), stop).ConfigureAwait(false);
            }

            await to.SendAsync(buffer.AsMemory(0, count), stop).ConfigureAwait(false);
        }

        to.Shutdown(SocketShutdown.Send);
    }
}
