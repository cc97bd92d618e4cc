using System.Net.Sockets;
using Chirps.Quic;
using Chirps.Tests.Fakes;
using Chirps.Tests.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Transport;

/// <summary>Two endpoints on the same port number, each with its own protocol.</summary>
public sealed class SharedPortTests : IDisposable
{
    private const string Protocol = "second/1";

    private readonly RealProvider _provider = new(TransportProvider.Auto);
    private readonly Recorder _server;
    private readonly Recorder _secondServer;
    private readonly Recorder _client;
    private readonly Recorder _secondClient;

    public SharedPortTests()
    {
        _server = new Recorder(_provider.Beat);
        _secondServer = new Recorder(_provider.Beat);
        _client = new Recorder(_provider.Beat);
        _secondClient = new Recorder(_provider.Beat);
    }

    public static TheoryData<TransportProvider> Providers => [.. new[] { TransportProvider.Auto, TransportProvider.Ngtcp2, TransportProvider.Tcp }.Where(QuicTransport.IsProviderSupported)];

    public void Dispose() => _provider.Dispose();

    [Theory]
    [MemberData(nameof(Providers))]
    public async Task An_endpoint_continues_although_its_logger_and_its_callback_for_the_second_one_throw(TransportProvider provider)
    {
        var log = new RecordingLogger();
        var options = Pair.Options(TestPki.Server) with { Provider = provider, BesideWanted = static () => throw new FormatException() };
        using var server = QuicTransport.Open(options, _server, new BrokenLogger(log));
        using var client = Open(provider, TestPki.Client, _client);
        using var secondClient = client.OpenBeside(Options(provider, TestPki.Client), _secondClient)!;

        secondClient.Connect(server.LocalEndPoint, "server");
        await _provider.Until(() => !_secondClient.Closes.IsEmpty, "the second protocol is refused");
        client.Connect(server.LocalEndPoint, "server");

        await _provider.Until(() => !_server.Connections.IsEmpty, "the first protocol connects");
        Assert.StartsWith("The callback that opens the second endpoint", Assert.Single(log.At(LogLevel.Error).Distinct()), StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Providers))]
    public async Task Each_endpoint_has_the_connections_of_its_protocol(TransportProvider provider)
    {
        using var server = Open(provider, TestPki.Server, _server);
        using var second = server.OpenBeside(Options(provider, TestPki.Server), _secondServer)!;
        using var client = Open(provider, TestPki.Client, _client);
        using var secondClient = client.OpenBeside(Options(provider, TestPki.Client), _secondClient)!;

        for (var count = 1; count <= 8; count++)
        {
            // One bit of the random connection ids selects the endpoint.
            client.Connect(server.LocalEndPoint, "server");
            secondClient.Connect(second.LocalEndPoint, "server");
            await _provider.Until(() => _server.Connections.Count == count && _secondServer.Connections.Count == count, $"{count} connections of each kind");
        }

        await _provider.Until(() => _client.Connections.Count == 8 && _secondClient.Connections.Count == 8, "the clients know");
        Assert.Equal(server.LocalEndPoint, second.LocalEndPoint);
        foreach (var (connection, text) in _client.Connections.Select(static one => (one, "first")).Concat(_secondClient.Connections.Select(static one => (one, "second"))))
        {
            connection.OpenStream(0).TryWrite(System.Text.Encoding.UTF8.GetBytes(text), default);
        }

        await _provider.Until(() => _server.ReceivedBytes == 8 * 5 && _secondServer.ReceivedBytes == 8 * 6, "all bytes have arrived where they belong");
    }

    [Theory]
    [MemberData(nameof(Providers))]
    public async Task The_second_endpoint_is_opened_on_demand(TransportProvider provider)
    {
        ITransportEndpoint? server = null, second = null;
        var wanted = new Lock();
        server = QuicTransport.Open(
            Options(provider, TestPki.Server) with
            {
                Alpn = "chirps/1",
                BesideWanted = () =>
                {
                    lock (wanted)
                    {
                        second ??= server!.OpenBeside(Options(provider, TestPki.Server), _secondServer);
                    }
                },
            },
            _server);
        using var client = Open(provider, TestPki.Client, _client);
        using var secondClient = client.OpenBeside(Options(provider, TestPki.Client), _secondClient)!;

        client.Connect(server.LocalEndPoint, "server");
        await _provider.Until(() => !_client.Connections.IsEmpty, "the first protocol is served");
        Assert.Null(second);
        secondClient.Connect(server.LocalEndPoint, "server");
        await _provider.Until(() => !_secondClient.Connections.IsEmpty && !_secondServer.Connections.IsEmpty, "the second protocol is served");

        second!.Dispose();
        server.Dispose();
    }

    [Theory]
    [MemberData(nameof(Providers))]
    public async Task A_peer_without_a_second_endpoint_refuses_its_protocol(TransportProvider provider)
    {
        using var server = Open(provider, TestPki.Server, _server);
        using var client = Open(provider, TestPki.Client, _client);
        using var secondClient = client.OpenBeside(Options(provider, TestPki.Client), _secondClient)!;

        secondClient.Connect(server.LocalEndPoint, "server");

        await _provider.Until(() => !_secondClient.Closes.IsEmpty, "the attempt has ended");
        Assert.Equal((CloseKind.Transport, 0x178UL), (_secondClient.Close.Kind, _secondClient.Close.Code)); // TLS: no application protocol
        Assert.Empty(_server.Connections);
    }

    [Fact]
    [NeedsQuic]
    public async Task The_second_endpoint_can_be_closed_and_opened_again_and_the_port_stays_taken()
    {
        using var server = Open(TransportProvider.Ngtcp2, TestPki.Server, _server);
        using var client = Open(TransportProvider.Ngtcp2, TestPki.Client, _client);
        using var secondClient = client.OpenBeside(Options(TransportProvider.Ngtcp2, TestPki.Client), _secondClient)!;
        server.OpenBeside(Options(TransportProvider.Ngtcp2, TestPki.Server), _secondServer)!.Dispose();
        using var second = server.OpenBeside(Options(TransportProvider.Ngtcp2, TestPki.Server), _secondServer)!;

        secondClient.Connect(server.LocalEndPoint, "server");
        client.Connect(server.LocalEndPoint, "server");

        await _provider.Until(() => !_secondServer.Connections.IsEmpty && !_server.Connections.IsEmpty, "both are served");
        using var other = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        Assert.Equal(SocketError.AddressAlreadyInUse, Assert.Throws<SocketException>(() => other.Bind(server.LocalEndPoint)).SocketErrorCode);
    }

    private static QuicEndpointOptions Options(TransportProvider provider, TlsMaterial tls) => Pair.Options(tls) with { Provider = provider, Alpn = Protocol };

    private static ITransportEndpoint Open(TransportProvider provider, TlsMaterial tls, Recorder owner) => QuicTransport.Open(Pair.Options(tls) with { Provider = provider }, owner);
}
