using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Tests.Quic;

namespace Chirps.Tests.Iggy.Client;

/// <summary>A server on loopback whose responses are controlled by the test.</summary>
internal sealed class ScriptedServer : IAsyncDisposable
{
    private readonly Socket _listener = new(SocketType.Stream, ProtocolType.Tcp);
    private readonly List<ScriptedPeer> _peers = [];

    public ScriptedServer(IIggyDialect? dialect = null)
    {
        Dialect = dialect ?? ClassicDialect.Instance;
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
    }

    public IIggyDialect Dialect { get; }

    public X509Certificate2? Certificate { get; init; }

    /// <summary>Options for a client of this server: fixed dialect, no heartbeat, no delay.</summary>
    public IggyClientOptions Options => new()
    {
        Port = ((IPEndPoint)_listener.LocalEndPoint!).Port,
        Password = "secret",
        Dialect = Dialect.Kind,
        VsrProtocolVersion = Dialect.Version,
        HeartbeatInterval = Timeout.InfiniteTimeSpan,
        ReconnectDelayMin = TimeSpan.Zero,
        ReconnectDelayMax = TimeSpan.Zero,
    };

    /// <summary>Accepts the next connection.</summary>
    public async Task<ScriptedPeer> AcceptAsync()
    {
        using var timeout = new CancellationTokenSource(Expect.WaitTimeout);
        Stream stream = new NetworkStream(await _listener.AcceptAsync(timeout.Token), ownsSocket: true);
        if (Certificate is not null)
        {
            var secure = new SslStream(stream);
            await secure.AuthenticateAsServerAsync(new SslServerAuthenticationOptions { ServerCertificate = Certificate }, timeout.Token);
            stream = secure;
        }

        var peer = new ScriptedPeer(stream, Dialect);
        _peers.Add(peer);
        return peer;
    }

    /// <summary>Accepts the next connection and its login.</summary>
    public async Task<ScriptedPeer> AcceptLoginAsync()
    {
        var peer = await AcceptAsync();
        await peer.LogInAsync();
        return peer;
    }

    /// <summary>Returns a logged-in client, and the server side of its connection.</summary>
    public async Task<(IggyClient Client, ScriptedPeer Peer)> ConnectAsync(IggyClientOptions? options = null)
    {
        var client = new IggyClient(options ?? Options);
        var connecting = client.ConnectAsync().AsTask();
        var peer = await AcceptLoginAsync();
        await connecting;
        return (client, peer);
    }

    public async ValueTask DisposeAsync()
    {
        _listener.Dispose();
        foreach (var peer in _peers)
        {
            await peer.DisposeAsync();
        }
    }
}
