using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Security.Authentication;
using Chirps.Quic;
using Chirps.Quic.Dual;
using Chirps.Quic.Tcp;
using Chirps.Tests.Fakes;
using Chirps.Tests.Quic;
using DemoTools;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Tests.Transport;

/// <summary>QUIC and TCP on the same port number, and which peers use which of them.</summary>
public sealed class DualTests : IDisposable
{
    /// <summary>For tests that wait until a handshake over QUIC has timed out. That over TCP must succeed in the same time.</summary>
    private static readonly TimeSpan _shortHandshake = TimeSpan.FromSeconds(5);

    private readonly RealProvider _provider = new(TransportProvider.Auto);
    private readonly Recorder _client;
    private readonly Recorder _server;

    public DualTests()
    {
        _client = new Recorder(_provider.Beat);
        _server = new Recorder(_provider.Beat);
    }

    public void Dispose() => _provider.Dispose();

    [Fact]
    public async Task The_TCP_port_is_free_after_a_stop_during_which_the_last_connection_ends()
    {
        using var first = (TcpEndpoint)OpenWithoutUdp(FreePort.Take());
        using var client = Open(TransportProvider.Tcp, TestPki.Client, _client);
        _server.OnClosed = _ => first.Dispose();
        client.Connect(first.LocalEndPoint, "server");
        await _provider.Until(() => !_client.Connections.IsEmpty && !_server.Connections.IsEmpty, "both sides are connected");

        _client.Connections.Single().Close(0, "done");
        Assert.True(first.Loop.Join(Expect.WaitTimeout));
        using var second = OpenWithoutUdp(first.LocalEndPoint.Port);

        Assert.Equal(first.LocalEndPoint, second.LocalEndPoint);
    }

    /// <summary>A child process has such copies between its fork and its exec.</summary>
    [Fact]
    [NeedsLinux]
    public void The_TCP_port_is_free_after_a_stop_although_a_copy_of_its_socket_is_open()
    {
        var first = OpenWithoutUdp(FreePort.Take());
        using var copy = new SafeSocketHandle(Duplicate((int)PrivateField.Get<Socket>(first, "_listener").Handle), ownsHandle: true);

        first.Dispose();
        using var second = OpenWithoutUdp(first.LocalEndPoint.Port);

        Assert.Equal(first.LocalEndPoint, second.LocalEndPoint);
    }

    [Fact]
    [NeedsQuic]
    public async Task A_peer_with_QUIC_is_reached_over_it()
    {
        using var server = Open(TransportProvider.Auto, TestPki.Server, _server);
        using var client = Open(TransportProvider.Auto, TestPki.Client, _client);

        var dialed = client.Connect(server.LocalEndPoint, "server");

        await _provider.Until(() => !_client.Connections.IsEmpty, "the client is connected");
        Assert.Same(dialed, _client.Connections.First());
    }

    [Fact]
    [NeedsQuic]
    [Trait("Group", "waits")]
    public async Task A_peer_without_QUIC_is_reached_over_TCP()
    {
        using var server = Open(TransportProvider.Tcp, TestPki.Server, _server);
        using var client = Open(TransportProvider.Auto, TestPki.Client, _client, handshake: _shortHandshake);

        await MeetOverTcp(client, server.LocalEndPoint);

        _client.Connections.First().OpenStream(0).TryWrite("hello"u8, default);
        await _provider.Until(() => _server.ReceivedBytes == 5, "the message has arrived");
    }

    [SystemQuicFact]
    [NeedsQuic]
    public async Task A_peer_on_System_Net_Quic_and_one_on_ngtcp2_use_TCP()
    {
        using var server = new DualEndpoint(
            Pair.Options(TestPki.Server) with { UdpProvider = TransportProvider.System },
            _server,
            NullLogger.Instance,
            static (options, side, _) => QuicTransport.Open(options with { Provider = TransportProvider.System }, side));
        using var client = Open(TransportProvider.Auto, TestPki.Client, _client);

        client.Connect(server.LocalEndPoint, "server");

        await _provider.Until(() => !_client.Connections.IsEmpty && !_server.Connections.IsEmpty, "both sides are connected");
        _client.Connections.First().OpenStream(0).TryWrite("hello"u8, default);
        _server.Connections.First().OpenStream(0).TryWrite("hello"u8, default);
        await _provider.Until(() => _server.ReceivedBytes == 5 && _client.ReceivedBytes == 5, "a message arrived on each side");
    }

    [Fact]
    [NeedsQuic]
    [Trait("Group", "waits")]
    public async Task When_UDP_works_again_the_pair_returns_to_QUIC()
    {
        using var server = OpenWithoutUdp(FreePort.Take());
        var firewall = new UdpClient(server.LocalEndPoint); // receives all packets and never responds
        using var client = Open(TransportProvider.Auto, TestPki.Client, _client, handshake: _shortHandshake);
        await MeetOverTcp(client, server.LocalEndPoint);

        firewall.Dispose();
        using var quic = Open(TransportProvider.Ngtcp2, TestPki.Server, _server, server.LocalEndPoint.Port);

        await _provider.Until(() => _client.Connections.Count == 2, "there is a connection over QUIC too");
        Assert.True(_client.Connections.All(connection => connection.IsOutgoing && connection.IsOpen)); // the owner decides which one is kept
    }

    [Theory]
    [NeedsQuic]
    [InlineData(TransportProvider.Tcp, "it has no QUIC")]
    [InlineData(TransportProvider.System, "it has System.Net.Quic")]
    public async Task A_peer_with_another_provider_is_not_blamed_on_a_firewall(TransportProvider provider, string reason)
    {
        using var server = OpenWithoutUdp(FreePort.Take(), provider);
        var log = new RecordingLogger();

        // The server names its provider after the handshake. An attempt that starts before that would treat it as a peer of 0.3.0.
        using var client = Open(TransportProvider.Auto, TestPki.Client, _client, log: log, againAfter: TimeSpan.FromSeconds(2));

        client.Connect(server.LocalEndPoint, "server");

        await _provider.Until(() => log.At(LogLevel.Information).Any(text => text.Contains(reason, StringComparison.Ordinal)), "the provider is named");
        Assert.Empty(log.At(LogLevel.Warning));
    }

    [Fact]
    [NeedsQuic]
    public async Task In_place_of_System_Net_Quic_TCP_is_dialed()
    {
        using var server = Open(TransportProvider.Tcp, TestPki.Server, _server);
        using var client = OpenPreferringTcp(TestPki.Client, _client);

        var dialed = client.Connect(server.LocalEndPoint, "server");

        await _provider.Until(() => !_client.Connections.IsEmpty, "the client is connected");
        Assert.Same(dialed, _client.Connections.First());
        Assert.Equal(HandshakeKind.Tcp, dialed.Handshake);
        Assert.Equal(TransportFeatures.Datagrams | TransportFeatures.Priorities, client.Features);
    }

    [Fact]
    [NeedsQuic]
    public async Task An_endpoint_that_prefers_TCP_reaches_and_accepts_peers_with_QUIC_only()
    {
        using var quicOnly = Open(TransportProvider.Ngtcp2, TestPki.Server, _server, FreePort.Take());
        using var dual = OpenPreferringTcp(TestPki.Client, _client);

        dual.Connect(quicOnly.LocalEndPoint, "server");
        await _provider.Until(() => !_client.Connections.IsEmpty && !_client.Closes.IsEmpty, "QUIC has taken the place of TCP");
        quicOnly.Connect(dual.LocalEndPoint, "client");
        await _provider.Until(() => _client.Connections.Count == 2, "the peer has connected too");

        Assert.Equal(CloseKind.Superseded, _client.Close.Kind);
        Assert.DoesNotContain(_client.Connections, static connection => connection.Handshake == HandshakeKind.Tcp);
    }

    [Fact]
    [NeedsQuic]
    public async Task A_port_whose_TCP_side_is_in_use_still_serves_QUIC()
    {
        var port = FreePort.Take();
        using var other = new TcpListener(IPAddress.Loopback, port);
        other.Start();
        var log = new RecordingLogger();

        using var server = Open(TransportProvider.Auto, TestPki.Server, _server, port, log);
        using var client = Open(TransportProvider.Auto, TestPki.Client, _client);
        client.Connect(server.LocalEndPoint, "server");

        await _provider.Until(() => !_client.Connections.IsEmpty, "the client is connected");
        Assert.Contains(log.At(LogLevel.Warning), text => text.Contains($"TCP port {server.LocalEndPoint} is taken", StringComparison.Ordinal));
    }

    [Fact]
    [NeedsQuic]
    public async Task A_TCP_port_that_was_in_use_at_the_start_is_taken_when_it_is_free()
    {
        var port = FreePort.Take();
        using var other = new TcpListener(IPAddress.Loopback, port);
        other.Start();
        using var server = Open(TransportProvider.Auto, TestPki.Server, _server, port, new RecordingLogger());
        using var client = Open(TransportProvider.Tcp, TestPki.Client, _client);

        other.Stop();
        await _provider.Until(() => server.TryShareTcpPort(0, null), "the server listens");
        client.Connect(server.LocalEndPoint, "server");

        await _provider.Until(() => !_client.Connections.IsEmpty, "the client is connected");
        Assert.Equal(HandshakeKind.Tcp, _client.Connections.Single().Handshake);
    }

    [Theory]
    [InlineData(SslProtocols.Tls12)]
    [InlineData(SslProtocols.Tls13)]
    public async Task One_version_of_TLS_is_enough_for_TCP(SslProtocols version)
    {
        using var server = QuicTransport.Open(Pair.Options(TestPki.Server) with { Provider = TransportProvider.Tcp, TcpTls = version }, _server);
        using var client = Open(TransportProvider.Tcp, TestPki.Client, _client);

        client.Connect(server.LocalEndPoint, "server");

        await _provider.Until(() => !_client.Connections.IsEmpty && !_server.Connections.IsEmpty, "both sides are connected");
        Assert.Equal("client", _server.Connections.First().Peer.Node);
    }

    [Theory]
    [InlineData(TransportProvider.Auto)]
    [InlineData(TransportProvider.Tcp)]
    public async Task A_connection_of_another_protocol_goes_to_the_server_that_shares_the_port(TransportProvider provider)
    {
        using var server = Open(provider, TestPki.Server, _server);
        var taken = new TaskCompletionSource<Socket>(TaskCreationOptions.RunContinuationsAsynchronously);
        var hello = "\u0016\u0003\u0001"u8.ToArray(); // the start of a TLS handshake
        Assert.True(server.TryShareTcpPort(hello[0], taken.SetResult));
        using var other = new TcpClient();
        await other.ConnectAsync(server.LocalEndPoint);

        await other.GetStream().WriteAsync(hello);

        using var stream = new NetworkStream(await taken.Task.WaitAsync(TimeSpan.FromSeconds(30)), ownsSocket: true);
        var received = new byte[hello.Length];
        await stream.ReadExactlyAsync(received);
        Assert.Equal(hello, received);
        await stream.WriteAsync(hello);
        await other.GetStream().ReadExactlyAsync(received);
        using var client = Open(TransportProvider.Tcp, TestPki.Client, _client);
        client.Connect(server.LocalEndPoint, "server");
        await _provider.Until(() => !_client.Connections.IsEmpty, "the mesh still has the port");
    }

    [Fact]
    public async Task Without_such_a_server_it_is_closed()
    {
        using var server = Open(TransportProvider.Auto, TestPki.Server, _server);
        using var other = new TcpClient();
        await other.ConnectAsync(server.LocalEndPoint);

        await other.GetStream().WriteAsync("GET / HTTP/1.1\r\n\r\n"u8.ToArray());

        Assert.Equal(0, await other.GetStream().ReadAsync(new byte[1]).AsTask().WaitAsync(TimeSpan.FromSeconds(30)));
    }

    [Fact]
    public async Task An_endpoint_can_be_disposed_of_within_a_callback()
    {
        using var server = Open(TransportProvider.Auto, TestPki.Server, _server);
        var client = Open(TransportProvider.Auto, TestPki.Client, _client);
        _client.OnConnected = _ => client.Dispose();

        client.Connect(server.LocalEndPoint, "server");

        await _provider.Until(() => !_client.Closes.IsEmpty, "the connection has ended");
        Assert.Equal(CloseKind.EndpointClosed, _client.Close.Kind);
    }

    [Fact]
    [NeedsLinux]
    public async Task A_failed_handshake_over_TCP_names_its_cause()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = Open(TransportProvider.Tcp, TestPki.Client, _client);
        client.Connect((IPEndPoint)listener.LocalEndpoint, "server");
        using var accepted = await listener.AcceptSocketAsync().WaitAsync(Expect.WaitTimeout);

        // After the preamble, a record of TLS with a ServerHello that has no content.
        byte[] answer = [.. TcpPreamble.First, 22, 3, 3, 0, 4, 2, 0, 0, 0];
        await accepted.SendAsync(answer);

        await _provider.Until(() => !_client.Closes.IsEmpty, "the connection has ended");
        Assert.Contains("SSL routines", _client.Close.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void A_failed_dial_reports_the_errors_of_both_transports()
    {
        var dial = Dial();

        Assert.Null(dial.PreferredFailed(Ended(CloseKind.HandshakeTimeout, "no answer")));
        Assert.True(dial.NeedsFallback);

        Assert.Equal(Ended(CloseKind.HandshakeTimeout, "no answer; over TCP: refused"), dial.FallbackFailed(Ended(CloseKind.Transport, "refused")));
    }

    [Fact]
    public void After_a_refusal_over_QUIC_TCP_is_not_tried()
    {
        var dial = Dial();
        var refused = Ended(CloseKind.PeerRefusedUs, "another cluster") with { Refusal = PeerRefusal.WrongCluster };

        Assert.Equal(refused, dial.PreferredFailed(refused));
        Assert.False(dial.NeedsFallback);
    }

    [Fact]
    public void A_refusal_over_TCP_is_reported_if_QUIC_had_no_answer()
    {
        var dial = Dial();
        var refused = Ended(CloseKind.PeerRefusedUs, "another cluster") with { Refusal = PeerRefusal.WrongCluster };

        Assert.Null(dial.FallbackFailed(refused));

        Assert.Equal(refused, dial.PreferredFailed(Ended(CloseKind.HandshakeTimeout, "no answer")));
    }

    [Fact]
    public void A_TCP_connection_after_a_QUIC_connection_is_not_used()
    {
        var dial = Dial();

        dial.PreferredConnected();

        Assert.False(dial.FallbackConnected());
        Assert.Null(dial.FallbackFailed(Ended(CloseKind.Local, "not needed")));
    }

    [Fact]
    public void TCP_waits_longer_while_handshakes_over_QUIC_are_slow()
    {
        var start = new FallbackDelay();
        Assert.Equal(TimeSpan.FromMilliseconds(250), start.At(TimeSpan.FromSeconds(1)));

        start.Record(TimeSpan.FromSeconds(1), TimeSpan.FromMilliseconds(400));
        Assert.Equal(TimeSpan.FromMilliseconds(1600), start.At(TimeSpan.FromSeconds(2)));

        start.Record(TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(1));
        Assert.Equal(TimeSpan.FromSeconds(2), start.At(TimeSpan.FromSeconds(3), connections: 15));
        Assert.Equal(TimeSpan.FromSeconds(4), start.At(TimeSpan.FromSeconds(3), connections: 100));

        Assert.Equal(TimeSpan.FromMilliseconds(250), start.At(TimeSpan.FromSeconds(60)));
        Assert.Equal(TimeSpan.FromMilliseconds(250), start.At(TimeSpan.FromSeconds(60), connections: 31));
        Assert.Equal(TimeSpan.FromSeconds(2), start.At(TimeSpan.FromSeconds(60), connections: 1000));
    }

    [Fact]
    public void A_TCP_attempt_abandoned_for_QUIC_is_repeated_if_QUIC_fails()
    {
        var dial = Dial();
        Assert.False(dial.IsSilent(hasAnswer: true));

        Assert.Null(dial.PreferredFailed(Ended(CloseKind.Transport, "failed")));

        Assert.True(dial.FallbackAbandoned());
        Assert.True(dial.IsSilent(hasAnswer: true));
    }

    private static CloseInfo Ended(CloseKind kind, string reason) => new(kind, 0, reason, PeerRefusal.None, null);

    private static DualDial Dial() => new(new IPEndPoint(IPAddress.Loopback, 1), "server", TimeSpan.Zero) { Preferred = null! };

    private static ITransportEndpoint Open(
        TransportProvider provider, TlsMaterial tls, Recorder recorder, int port = 0, RecordingLogger? log = null, TimeSpan? handshake = null, TimeSpan? againAfter = null)
        => QuicTransport.Open(
            Pair.Options(tls) with
            {
                Provider = provider,
                Bind = new IPEndPoint(IPAddress.Loopback, port),
                HandshakeTimeout = handshake ?? Expect.WaitTimeout,
                QuicAgainAfter = againAfter ?? TimeSpan.FromMilliseconds(50),
            },
            recorder,
            log);

    /// <summary>Opens the endpoint of a machine with System.Net.Quic. ngtcp2 takes its place, because few machines have libmsquic.</summary>
    private static DualEndpoint OpenPreferringTcp(TlsMaterial tls, Recorder recorder)
        => new(
            Pair.Options(tls) with { UdpProvider = TransportProvider.System },
            recorder,
            NullLogger.Instance,
            static (options, side, _) => QuicTransport.Open(options with { Provider = TransportProvider.Ngtcp2 }, side));

    [DllImport("libc", EntryPoint = "dup")]
    private static extern int Duplicate(int descriptor);

    /// <summary>Opens the TCP half of a server that names a provider for UDP, which does not answer.</summary>
    private ITransportEndpoint OpenWithoutUdp(int port, TransportProvider named = TransportProvider.Ngtcp2)
        => QuicTransport.Open(Pair.Options(TestPki.Server) with { Provider = TransportProvider.Tcp, UdpProvider = named, Bind = new IPEndPoint(IPAddress.Loopback, port) }, _server);

    private async Task MeetOverTcp(ITransportEndpoint client, IPEndPoint server)
    {
        var dialed = client.Connect(server, "server");
        await _provider.Until(() => !_client.Connections.IsEmpty && !_server.Connections.IsEmpty, "both sides are connected");
        Assert.NotSame(dialed, _client.Connections.First());
        await _provider.Until(() => !_client.Closes.IsEmpty, "the attempt over QUIC has ended");
        Assert.Equal(CloseKind.Superseded, _client.Close.Kind);
    }
}
