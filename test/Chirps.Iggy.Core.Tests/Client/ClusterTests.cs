using System.Net;
using System.Net.Sockets;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Iggy.Protocol.Records;
using Chirps.Tests.Quic;
using DemoTools;

namespace Chirps.Tests.Iggy.Client;

/// <summary>Connecting to the leader of a cluster, and settings that do not match a server.</summary>
public sealed class ClusterTests
{
    private static readonly IggyMessage _message = new(new byte[] { 1, 2, 3 });

    [Fact]
    public void A_url_names_several_servers()
    {
        var options = IggyClientOptions.FromUrl("iggy+tls://me:a,b@one:9000,two,[::1]:9001?dialect=vsr");

        Assert.Equal(("one", 9000, "a,b"), (options.Host, options.Port, options.Password));
        Assert.Equal(["two", "[::1]:9001"], options.OtherServers);
        Assert.Throws<FormatException>(() => IggyClientOptions.FromUrl("iggy://one,two/three,"));
        Assert.Throws<FormatException>(() => IggyClientOptions.FromUrl("iggy://one,,two"));
    }

    [Fact]
    public async Task A_client_of_several_classic_servers_uses_the_leader()
    {
        await using var follower = new ScriptedServer();
        await using var leader = new ScriptedServer();
        await using var client = new IggyClient(follower.Options with { OtherServers = [$"127.0.0.1:{leader.Options.Port}"] });
        var sending = client.SendAsync("s", "t", Partitioning.To(0), _message).AsTask();

        await (await follower.AcceptAsync()).LogInAsync(ListOf(follower, leader));
        var peer = await leader.AcceptAsync();
        await peer.LogInAsync(ListOf(follower, leader));
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.SendMessages));

        await sending;
        Assert.Equal($"127.0.0.1:{leader.Options.Port}", client.Address);
    }

    [Fact]
    public async Task When_a_server_is_away_the_next_one_is_used()
    {
        await using var server = new ScriptedServer();
        await using var client = new IggyClient(server.Options with { Port = FreePort.Take(), OtherServers = [$"127.0.0.1:{server.Options.Port}"] });
        var connecting = client.ConnectAsync().AsTask();

        await server.AcceptLoginAsync();

        await connecting;
    }

    /// <summary>The response of Iggy 0.9.0-edge.5 to command 606 if a group has more members than partitions: a generation without partitions.</summary>
    [Fact]
    public async Task A_group_member_without_partitions_gets_no_messages_and_no_error()
    {
        await using var server = new ScriptedServer(VsrDialect.Instance);
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var polling = client.PollAsync(IggyConsumer.Group("g"), "s", "t", null, PollingStrategy.Next, 10).AsTask();

        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.SyncGroup), IggyStatus.Ok, static buffer => buffer.WriteBytes(Convert.FromHexString("020000000000000000000000")));

        using var polled = await polling;
        Assert.Equal(0, polled.Count);
        foreach (var message in polled)
        {
            Assert.Fail($"{message.Offset}");
        }
    }

    [Fact]
    public async Task Sends_that_wait_for_a_server_of_0_9_follow_each_other_too()
    {
        await using var server = new ScriptedServer(VsrDialect.Instance);
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        await peer.DisposeAsync();
        await Expect.Eventually(() => !client.IsConnected, "the loss is noticed");
        var sends = new[] { client.SendAsync("s", "t", Partitioning.To(0), _message).AsTask(), client.SendAsync("s", "t", Partitioning.To(0), _message).AsTask() };

        var next = await server.AcceptLoginAsync();
        var first = await next.ReceiveAsync(IggyCommand.SendMessages);
        var ping = client.PingAsync().AsTask();
        await next.AnswerAsync(await next.ReceiveAsync(IggyCommand.Ping));
        await ping;
        await next.AnswerAsync(first, IggyStatus.Ok, static buffer => SendPlace.Write(buffer, 0, 0, new SendPlace(0, 1)));
        await next.AnswerAsync(await next.ReceiveAsync(IggyCommand.SendMessages), IggyStatus.Ok, static buffer => SendPlace.Write(buffer, 0, 0, new SendPlace(0, 2)));

        await Task.WhenAll(sends);
    }

    /// <summary>Iggy 0.8 reads unknown input as small frames and rejects each with these bytes.</summary>
    [Theory]
    [InlineData("iggy+tls://iggy:secret@127.0.0.1:{0}?dialect=classic", "does not use TLS: write iggy://")]
    [InlineData("iggy://iggy:secret@127.0.0.1:{0}?dialect=vsr", "the dialect is set to Vsr")]
    public async Task Settings_that_do_not_fit_the_server_are_named(string url, string expected)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var serving = RefuseAllAsync(listener);
        await using (var client = new IggyClient(
            IggyClientOptions.FromUrl(string.Format(null, url, ((IPEndPoint)listener.LocalEndpoint).Port)) with { ReconnectDelayMax = TimeSpan.FromMilliseconds(100) }))
        {
            _ = client.ConnectAsync().AsTask().ContinueWith(static done => done.Exception, TaskScheduler.Default);

            await Expect.Eventually(() => client.LastFailure?.Message.Contains(expected, StringComparison.Ordinal) == true, expected);
        }

        listener.Stop();
        await serving;
    }

    private static byte[] ListOf(ScriptedServer follower, ScriptedServer leader)
    {
        var cluster = new global::Chirps.Iggy.Protocol.Records.ClusterInfo("c", [Node(follower, 1), Node(leader, 0)]);
        using var buffer = new WireBuffer();
        cluster.Write(buffer, follower.Dialect.Bodies);
        return buffer.Span.ToArray();

        static ClusterNode Node(ScriptedServer server, byte role) => new("n", "127.0.0.1", (ushort)server.Options.Port, 0, 0, 0, role, 0);
    }

    private static async Task RefuseAllAsync(TcpListener listener)
    {
        try
        {
            while (true)
            {
                using var client = await listener.AcceptTcpClientAsync();
                var stream = client.GetStream();
                _ = await stream.ReadAsync(new byte[64]);
                await stream.WriteAsync(Convert.FromHexString("0300000000000000"));
            }
        }
        catch (Exception exception) when (exception is SocketException or IOException or InvalidOperationException)
        {
            // The test has ended, or the client has closed the connection.
        }
    }
}
