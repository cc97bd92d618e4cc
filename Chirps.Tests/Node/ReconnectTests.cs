using System.Net;
using System.Net.Sockets;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Node;
using Chirps.Node.Links;
using Chirps.Quic;

namespace Chirps.Tests.Node;

/// <summary>Control messages whose connection is lost.</summary>
public sealed class ReconnectTests : IAsyncLifetime
{
    /// <summary>A close code that the node never uses, so that the peer treats it as a lost connection.</summary>
    private const ulong Lost = 77;

    private static readonly MemberId _a = MemberId.Parse("a");
    private static readonly MemberId _b = MemberId.Parse("b");

    private readonly MeshFixture _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 1)]
    [InlineData(3, 2)]
    public async Task Messages_arrive_once_and_in_order_despite_lost_connections(int seed, int lane)
    {
        const int count = 4000;
        const int losses = 12;
        var nodes = await _mesh.StartAsync(Options("a"), Options("b"));
        using var atA = nodes[0].Subscribe("n");
        using var atB = nodes[1].Subscribe("n");
        var random = new Random(seed);
        var settings = new SendSettings(MeshFixture.WaitTimeout, Lane: lane);

        var sends = new List<Task<SendResult>>();
        for (var number = 0; number < count; number++)
        {
            sends.Add(nodes[0].SendAsync(_b, BitConverter.GetBytes(number), Profile.Control, "n", settings).AsTask());
            sends.Add(nodes[1].SendAsync(_a, BitConverter.GetBytes(number), Profile.Control, "n", settings).AsTask());
            if (number % (count / losses) == count / losses / 2)
            {
                Lose(nodes[random.Next(2)], random.Next(2) == 0 ? _a : _b);
                await Task.Yield();
            }
        }

        var results = await Task.WhenAll(sends).WaitAsync(MeshFixture.WaitTimeout);

        Assert.All(results, result => Assert.Equal((Outcome.Delivered, FailureReason.None), (result.Outcome, result.Reason)));
        Assert.Equal(Enumerable.Range(0, count), atA.Drain());
        Assert.Equal(Enumerable.Range(0, count), atB.Drain());
        Assert.Contains(nodes, node => Metric(node, "chirps_retransmits_total") > 0);
    }

    /// <summary>As behind a firewall that lets connections out and none in.</summary>
    [Fact]
    public async Task Messages_reach_a_member_that_cannot_be_dialed()
    {
        using var silent = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        var a = await _mesh.StartAsync(_mesh.Options("a"));
        var options = _mesh.Options("b", a.Membership.Self.Address.ToString());
        options.Mesh.AdvertiseAddress = silent.Client.LocalEndPoint!.ToString()!;
        var b = await _mesh.StartAsync(options);
        using var subscription = b.Subscribe("n");
        await MeshFixture.Eventually("a knows b", () => a.Membership.Count(MemberStatus.Alive) == 2);

        for (var round = 0; round < 3; round++)
        {
            Assert.Equal(Outcome.Delivered, (await a.SendAsync(_b, BitConverter.GetBytes(round), Profile.Control, "n")).Outcome);
            Lose(a, _b);
        }

        Assert.Equal([0, 1, 2], subscription.Drain());
        Assert.DoesNotContain(a.History(_b), static one => one.Change.NewStatus == MemberStatus.Dead);
    }

    [Fact]
    [Expects(LogEvent.SubscriptionDropped, "message_drops:subscriber_full")]
    public async Task A_refusal_survives_a_lost_connection()
    {
        var nodes = await _mesh.StartAsync(Options("a"), Options("b"));
        using var full = nodes[1].Subscribe("full", capacity: 1);
        using var open = nodes[1].Subscribe("open", capacity: 10_000);
        var settings = new SendSettings(MeshFixture.WaitTimeout, Lane: 2);
        await nodes[0].SendAsync(_b, default, Profile.Control, "full", settings);

        var sends = new List<Task<SendResult>>();
        for (var number = 0; number < 3000; number++)
        {
            sends.Add(nodes[0].SendAsync(_b, BitConverter.GetBytes(number), Profile.Control, number % 3 == 0 ? "full" : "open", settings).AsTask());
            if (number % 500 == 250)
            {
                Lose(nodes[number / 500 % 2], number / 500 % 2 == 0 ? _b : _a);
            }
        }

        var results = await Task.WhenAll(sends).WaitAsync(MeshFixture.WaitTimeout);

        Assert.Equal(1000, results.Count(result => result is { Outcome: Outcome.Rejected, Reason: FailureReason.SubscriberFull }));
        Assert.Equal(Enumerable.Range(0, 3000).Where(number => number % 3 != 0), open.Drain());
        Assert.Equal(2000, results.Count(result => result.Outcome == Outcome.Delivered));
    }

    [Fact]
    public async Task After_a_restart_of_the_peer_unacknowledged_messages_are_unknown_and_later_ones_arrive()
    {
        var nodes = await _mesh.StartAsync(Options("a"), MeshFixture.Reserved(Options("b")));
        using var before = nodes[1].Subscribe("n");
        Assert.Equal(Outcome.Delivered, (await nodes[0].SendAsync(_b, default, Profile.Control, "n")).Outcome);
        var address = nodes[1].Membership.Self.Address;
        nodes[1].Connections.Link(_a).Session!.Connection.State = null; // from now on, received messages are not acknowledged
        var unknown = nodes[0].SendAsync(_b, default, Profile.Control, "n", new SendSettings(MeshFixture.WaitTimeout)).AsTask();

        await nodes[1].DisposeAsync();
        var options = Options("b", nodes[0].Membership.Self.Address.ToString());
        options.Mesh.ListenAddress = address.ToString();
        var again = await _mesh.StartAsync(options);
        using var after = again.Subscribe("n");

        var result = await unknown.WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal(Outcome.Unknown, result.Outcome);
        Assert.Contains(result.Reason, new[] { FailureReason.PeerRestarted, FailureReason.NodeDead });
        await MeshFixture.Eventually("the new process is known", () => nodes[0].Membership.TryGet(_b, out var b) && b.Generation == again.Membership.Self.Generation);
        Assert.Equal(Outcome.Delivered, (await nodes[0].SendAsync(_b, BitConverter.GetBytes(7), Profile.Control, "n")).Outcome);
        Assert.Equal([7], after.Drain());
    }

    [Fact]
    [Expects("message_drops:no_subscriber")]
    public async Task A_message_resent_with_the_same_id_is_delivered_once()
    {
        var nodes = await _mesh.StartAsync(Options("a"), Options("b"));
        var settings = new SendSettings(MessageId: Guid.NewGuid());
        Assert.Equal(FailureReason.NoSubscriber, (await nodes[0].SendAsync(_b, BitConverter.GetBytes(1), Profile.Control, "n", settings)).Reason);
        using var subscription = nodes[1].Subscribe("n");

        var first = await nodes[0].SendAsync(_b, BitConverter.GetBytes(2), Profile.Control, "n", settings);
        Lose(nodes[0], _b);
        var second = await nodes[0].SendAsync(_b, BitConverter.GetBytes(3), Profile.Control, "n", settings);

        Assert.Equal((Outcome.Delivered, Outcome.Delivered), (first.Outcome, second.Outcome));
        Assert.Equal(settings.MessageId, second.MessageId);
        Assert.Equal([2], subscription.Drain());
        Assert.InRange(Metric(nodes[1], "chirps_duplicates_total"), 1, 2); // the lost connection may have delivered it twice as well
    }

    [Fact]
    public async Task A_new_process_of_a_peer_ends_the_connection_of_the_previous_one()
    {
        // A killed process does not close its connections, so they would look alive until the idle timeout.
        var node = await _mesh.StartAsync(Options("a"));
        using var killed = new RawPeer(_mesh.Directory, "b");
        using var restarted = new RawPeer(_mesh.Directory, "b");
        (await killed.ConnectAsync(node)).OpenStream(0).TryWrite(FrameCodec.WriteHello(new byte[FrameCodec.HelloBytes], generation: 1, 1000), default);
        await MeshFixture.Eventually("the node knows the first process", () => node.Connections.Link(_b).Session is { Generation: 1 });

        (await restarted.ConnectAsync(node)).OpenStream(0).TryWrite(FrameCodec.WriteHello(new byte[FrameCodec.HelloBytes], generation: 2, 1000), default);

        var end = await killed.Closed;
        Assert.Equal((CloseKind.Peer, PeerLink.CloseReplaced), (end.Kind, end.Code));
    }

    [Fact]
    public async Task A_replaced_connection_is_not_evidence_against_the_peer()
    {
        var nodes = await _mesh.StartAsync(Options("a"), Options("b"));
        var before = nodes[0].Connections.Link(_b).Session!;

        var dialler = before.Connection.IsOutgoing ? nodes[0] : nodes[1];
        dialler.Connections.Redial(dialler.Membership.Self.Id == _a ? _b : _a);

        await MeshFixture.Eventually("a newer connection took over", () => nodes.All(node => node.Report().Connections == 1)
            && nodes[0].Connections.Link(_b).Session is { } now && now != before);
        Assert.All(nodes, node => Assert.DoesNotContain(node.History(_a).Concat(node.History(_b)), record => record.Change.NewStatus == MemberStatus.Suspect));
    }

    internal static long Metric(MeshNode node, string name)
        => long.Parse(node.Metrics.ToPrometheusText().Split('\n').Single(line => line.StartsWith(name + " ", StringComparison.Ordinal)).Split(' ')[1], null);

    private static void Lose(MeshNode node, MemberId peer)
    {
        var other = peer == _a ? _b : _a;
        node.Connections.Link(peer == node.Membership.Self.Id ? other : peer).Session?.Connection.Close(Lost, "lost");
    }

    private MeshOptions Options(string name, params string[] seeds)
    {
        var options = _mesh.Options(name, seeds);
        options.Backends.Quic.ReconnectFirst = TimeSpan.FromMilliseconds(20);
        return options;
    }
}
