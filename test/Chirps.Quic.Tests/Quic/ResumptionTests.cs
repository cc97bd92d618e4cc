using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Chirps.Quic;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Quic;

/// <summary>Tickets, early data (0-RTT), and what an attacker cannot do with them.</summary>
[NeedsQuic]
public sealed class ResumptionTests
{
    [Fact]
    public async Task Early_data_reaches_the_server_before_the_handshake_is_done()
    {
        using var pair = new ResumingPair();
        var couldSendEarly = false;

        var client = await pair.Reconnect(connection =>
        {
            couldSendEarly = connection.CanSendEarly;
            connection.OpenStream(0, early: true).TryWrite("early"u8, default);
        });

        Assert.True(couldSendEarly);
        Assert.Equal(["early started", "data early", "connected"], await pair.Server.Events(3));
        Assert.Equal((HandshakeKind.Early, false), (client.Handshake, client.CanSendEarly));
        Assert.Equal(HandshakeKind.Early, pair.Server.Connection!.Handshake);
        Assert.Equal(new TransportIdentity(TestPki.Cluster, "client"), pair.Server.Connection.Peer);
        Assert.Equal((2, 0, 1), Handshakes(pair.ServerEndpoint));
        Assert.Equal((2, 0, 1), Handshakes(pair.ClientEndpoint));
    }

    [Fact]
    public async Task A_node_that_reconnects_before_it_got_a_new_ticket_can_send_early_data_again()
    {
        using var pair = new ResumingPair();
        await pair.ConnectAndClose();
        var handshakes = Channel.CreateUnbounded<HandshakeKind>();
        pair.Client.OnConnected = connection =>
        {
            handshakes.Writer.TryWrite(connection.Handshake);
            ResumingPair.Close(connection); // immediately, so that a ticket of this connection would arrive too late
        };
        pair.Client.OnClosed = () => pair.Dial().OpenStream(0, early: true).TryWrite("x"u8, default);

        pair.Client.OnClosed();

        for (var round = 0; round < 20; round++)
        {
            Assert.Equal(HandshakeKind.Early, await handshakes.Reader.ReadAsync().AsTask().WaitAsync(Expect.WaitTimeout));
        }

        pair.Client.OnClosed = null;
    }

    [Fact]
    public async Task Only_marked_data_is_sent_early()
    {
        using var pair = new ResumingPair();
        await pair.Reconnect(connection =>
        {
            connection.OpenStream(0).TryWrite("late"u8, default);
            connection.OpenStream(5, early: true).TryWrite("early"u8, default);
        });

        Assert.Equal(["early started", "data early", "connected", "data late"], await pair.Server.Events(4));
    }

    [Fact]
    public async Task A_datagram_offered_early_waits_for_the_handshake_and_is_not_lost_when_early_data_is_refused()
    {
        using var pair = new ResumingPair();
        var size = 0;

        await pair.Reconnect(
            connection =>
            {
                size = connection.MaxDatagramSize;
                connection.TrySendDatagram("probe"u8, default, DatagramClass.Probe);
            },
            pair.DialRestarted);

        Assert.InRange(size, 1000, 4096);
        Assert.Equal(["connected", "datagram probe"], await pair.Server.Events(2));
    }

    [Theory]
    [InlineData(Resumption.None, HandshakeKind.Full)]
    [InlineData(Resumption.Tickets, HandshakeKind.Resumed)]
    [InlineData(Resumption.EarlyData, HandshakeKind.Early)]
    public async Task A_reconnect_resumes_as_configured_by_the_option(Resumption resumption, HandshakeKind expected)
    {
        using var pair = new ResumingPair(options => options with { Resumption = resumption });
        var couldSendEarly = false;

        var client = await pair.Reconnect(connection =>
        {
            couldSendEarly = connection.CanSendEarly;
            connection.OpenStream(0, early: true).TryWrite("x"u8, default);
        });

        Assert.Equal(resumption == Resumption.EarlyData, couldSendEarly);
        Assert.Equal(expected, client.Handshake);
        Assert.Equal(resumption == Resumption.EarlyData, pair.ClientEndpoint.Features.HasFlag(TransportFeatures.EarlyData));
        Assert.Equal(resumption == Resumption.EarlyData ? "early started" : "connected", (await pair.Server.Events(1))[0]);
    }

    [Fact]
    public async Task Early_data_refused_by_a_restarted_server_is_resent_automatically()
    {
        using var pair = new ResumingPair();
        ITransportStream? first = null;

        var client = await pair.Reconnect(
            connection =>
            {
                first = connection.OpenStream(0, early: true);
                first.TryWrite("one"u8, default);
                connection.OpenStream(2, early: true).TryWrite("two"u8, default);
            },
            pair.DialRestarted);
        first!.TryWrite("three"u8, default);

        var events = await pair.Server.Events(1 + "onetwothree".Length, bytes: true);
        Assert.Equal("connected", events[0]);
        Assert.Equal(string.Concat("onetwothree".Order()), string.Concat(string.Concat(events.Skip(1).Select(one => one["data ".Length..])).Order()));
        Assert.Equal(HandshakeKind.Full, client.Handshake);
        Assert.Equal(1, pair.ClientEndpoint.GetStatistics().EarlyDataRefused);
    }

    [Fact]
    public async Task A_stream_that_was_reset_early_stays_reset_when_early_data_is_refused()
    {
        using var pair = new ResumingPair();

        await pair.Reconnect(
            connection =>
            {
                var dropped = connection.OpenStream(0, early: true);
                dropped.TryWrite("dropped"u8, default);
                dropped.Reset(4);
                connection.OpenStream(0, early: true).TryWrite("kept"u8, default);
            },
            pair.DialRestarted);

        Assert.Equal(["connected", "data kept"], await pair.Server.Events(2));
    }

    [Fact]
    public async Task A_repeated_first_flight_has_no_effect()
    {
        using var pair = new ResumingPair();
        using var relay = new RecordingRelay(pair.ServerEndpoint.LocalEndPoint);

        var client = await pair.Reconnect(
            connection => connection.OpenStream(0, early: true).TryWrite("pay"u8, default),
            () => pair.ClientEndpoint.Connect(relay.EndPoint, "server"));
        Assert.Equal(["early started", "data pay", "connected"], await pair.Server.Events(3));

        await relay.RepeatFirstFlight();
        client.OpenStream(0).TryWrite("still"u8, default);
        Assert.Equal(["data still"], await pair.Server.Events(1));

        client.Close(0, "done");
        await Expect.Eventually(() => pair.ServerEndpoint.GetStatistics().Connections == 0, "the server has forgotten the connection");
        await relay.RepeatFirstFlight();
        await Expect.Eventually(() => pair.ServerEndpoint.GetStatistics().ReplaysRefused == 1, "the server detects the replay");
        await pair.Connect();
        Assert.Empty(pair.Server.Seen);
    }

    [Fact]
    public async Task A_client_whose_first_packet_is_late_is_asked_to_retry()
    {
        // The ticket holds the client's certificate. With one so large, the client's hello takes two packets.
        using var pair = new ResumingPair(client: TestPki.Custom(TestPki.ClientAuthentication, "chirps://test/client", $"urn:test:{new string('a', 600)}"));
        await pair.ConnectAndClose();
        pair.RestartClient(static options => options); // without the token that proves its address
        using var path = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        pair.ClientEndpoint.Connect((IPEndPoint)path.Client.LocalEndPoint!, "server");
        await path.ReceiveAsync().WaitAsync(Expect.WaitTimeout);
        var second = await path.ReceiveAsync().WaitAsync(Expect.WaitTimeout);

        await path.SendAsync(second.Buffer, pair.ServerEndpoint.LocalEndPoint);

        await Expect.Eventually(() => pair.ServerEndpoint.GetStatistics().RetriesSent == 1, "the server asks the client to begin again");
    }

    [Fact]
    public async Task A_server_accepts_early_data_up_to_its_limit()
    {
        using var pair = new ResumingPair();
        await pair.ConnectAndClose();
        pair.RestartClient(options => options with { EarlyDataMaxBytes = 1 << 20 });

        var client = pair.Dial();
        client.OpenStream(0, early: true).TryWrite(new byte[100_000], default);
        await pair.Client.Connected();

        Assert.True(pair.Server.EarlyBytes <= 64 * 1024, $"{pair.Server.EarlyBytes} bytes came early");
    }

    [Fact]
    public async Task Replaced_credentials_end_the_use_of_old_tickets_and_leave_connections_open()
    {
        using var pair = new ResumingPair();
        var old = await pair.Connect();
        Assert.True(old.HasCurrentCredentials);
        var renewed = TestPki.Node("client");

        pair.ClientEndpoint.ReplaceCredentials(renewed);

        Assert.False(old.HasCurrentCredentials);
        Assert.True(old.IsOpen);
        var next = pair.Dial();
        Assert.False(next.CanSendEarly);
        await pair.Client.Connected();
        Assert.Equal((HandshakeKind.Full, true), (next.Handshake, next.HasCurrentCredentials));
    }

    [Fact]
    public async Task A_server_with_other_credentials_refuses_old_tickets()
    {
        using var pair = new ResumingPair();
        await pair.ConnectAndClose();
        pair.ServerEndpoint.ReplaceCredentials(TestPki.Node("server"));

        var client = pair.Dial();
        client.OpenStream(0, early: true).TryWrite("x"u8, default);
        await pair.Client.Connected();

        Assert.Equal(HandshakeKind.Full, client.Handshake);
        Assert.Equal(["connected", "data x"], await pair.Server.Events(2));
    }

    [Fact]
    public async Task The_key_of_tickets_is_replaced_after_a_day()
    {
        var clock = new FakeTimeProvider();
        using var pair = new ResumingPair(options => options with { TicketClock = clock });
        await pair.ConnectAndClose();
        clock.Advance(TimeSpan.FromDays(1));

        var first = await pair.Connect();
        ResumingPair.Close(first);
        await pair.Client.Closed();
        var second = await pair.Connect();

        Assert.Equal((HandshakeKind.Full, true), (first.Handshake, first.HasCurrentCredentials));
        Assert.NotEqual(HandshakeKind.Full, second.Handshake);
    }

    [Fact]
    public async Task The_validity_of_a_connection_is_that_of_the_certificate_that_expires_first()
    {
        var until = DateTimeOffset.UtcNow.AddMinutes(20);
        var soon = DevelopmentCertificates.IssueNode(TestPki.Authority, TestPki.Cluster, "client", TimeSpan.FromMinutes(20));
        using var pair = new ResumingPair(client: soon);

        var first = await pair.Connect();
        Assert.InRange(first.ValidUntil, until.AddSeconds(-2), until.AddMinutes(1));
        ResumingPair.Close(first);
        await pair.Client.Closed();
        var second = pair.Dial();
        await pair.Client.Connected();

        Assert.NotEqual(HandshakeKind.Full, second.Handshake);
        Assert.InRange(second.ValidUntil, until.AddSeconds(-2), until.AddMinutes(1));
    }

    [Fact]
    public async Task When_addresses_are_always_validated_a_returning_client_is_known()
    {
        using var pair = new ResumingPair(options => options with { AddressValidation = AddressValidation.Always });
        await pair.ConnectAndClose();
        Assert.Equal(1, pair.ServerEndpoint.GetStatistics().RetriesSent);

        var client = pair.Dial();
        client.OpenStream(0, early: true).TryWrite("x"u8, default);
        await pair.Client.Connected();

        Assert.Equal(HandshakeKind.Early, client.Handshake);
        Assert.Equal(1, pair.ServerEndpoint.GetStatistics().RetriesSent);
    }

    private static (long, long, long) Handshakes(ITransportEndpoint endpoint)
    {
        var statistics = endpoint.GetStatistics();
        return (statistics.HandshakesCompleted, statistics.HandshakesResumed, statistics.HandshakesEarly);
    }
}
