using System.Text;
using Chirps.Engine.Membership;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Hosting;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Node;
using Chirps.Tests.Iggy.Client;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;
using DemoTools;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>The choice of the node that hosts durable messages, and the handover of messages that are stored on other nodes.</summary>
public sealed class HostingTests : IAsyncLifetime
{
    private readonly DurableMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.OtherHostChosen, LogEvent.ThisHostChosen)]
    public async Task A_host_that_joins_later_hands_over_its_messages_and_all_can_be_read()
    {
        var nodes = await _mesh.StartAsync("b", "c");
        await PublishAsync(nodes[1], "before");
        var late = await _mesh.StartAsync(_mesh.Options("a"));
        await _mesh.ReachesServer(late);
        await PublishAsync(late, "apart");
        await late.BroadcastAsync("to all"u8.ToArray(), Profile.Durable, "t");
        using var subscription = nodes[1].Subscribe("t");

        await late.JoinAsync([nodes[0].Membership.Self.Address.ToString()]);

        Assert.Equal(["to all"], await DurableMesh.TakeAsync(subscription, 1));
        await MeshFixture.Eventually("all use the server of b", () => nodes.Append(late).All(node => _mesh.Link(node).Host == MemberId.Parse("b") && _mesh.Link(node).IsConnected));
        await MeshFixture.Eventually("a has withdrawn its announcement", () => AnnouncedServer.In(nodes[1]) is [var only] && only.Host == MemberId.Parse("b"));
        await PublishAsync(late, "after");
        Assert.Equal(["after", "apart", "before"], (await ReadAsync(late, 3)).Order());
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.OtherHostChosen, LogEvent.ThisHostChosen)]
    public async Task A_mesh_keeps_its_host_when_a_node_with_an_older_store_joins()
    {
        var late = await _mesh.StartAsync(_mesh.Options("a"));
        await _mesh.ReachesServer(late);
        await PublishAsync(late, "apart");
        var nodes = await _mesh.StartAsync("b", "c");
        await PublishAsync(nodes[1], "before");

        await late.JoinAsync([nodes[0].Membership.Self.Address.ToString()]);

        await MeshFixture.Eventually("a uses the server of b", () => _mesh.Link(late).Host == MemberId.Parse("b") && _mesh.Link(late).IsConnected);
        Assert.Equal("b", _mesh.Link(nodes[1]).Host.ToString());
        await PublishAsync(late, "after");
        Assert.Equal(["after", "apart", "before"], (await ReadAsync(nodes[1], 3)).Order());
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed)]
    public async Task A_node_that_has_stored_messages_hosts_them_even_if_it_has_seeds()
    {
        var nodes = await _mesh.StartAsync("a", "b");
        await PublishAsync(nodes[1], "before");
        await nodes[0].DisposeAsync();

        var again = await _mesh.StartAsync(_mesh.Options("a", nodes[1]));

        await MeshFixture.Eventually("both use the server of a", () => nodes[1..].Append(again).All(node => _mesh.Link(node).Host == MemberId.Parse("a") && _mesh.Link(node).IsConnected));
        await PublishAsync(nodes[1], "after");
        Assert.Equal(["before", "after"], await ReadAsync(again, 2));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Expects(LogEvent.ThisHostChosen)]
    public async Task An_announced_older_store_is_ignored_if_its_server_does_not_answer(bool isOffered)
    {
        var nodes = await _mesh.StartAsync("b", "c");
        var options = _mesh.Options("a", nodes[0]);
        options.Backends.Iggy.Host = false;
        var pretender = await _mesh.StartAsync(options);
        var address = $"127.0.0.1:{FreePort.Take()}";
        await pretender.SetReservedAsync(AnnouncedServer.OfferKey, Encoding.UTF8.GetBytes(isOffered ? $"{address} 1 1" : "x"), CancellationToken.None);
        await pretender.SetReservedAsync(MeshNode.IggyStoreKey, "1"u8.ToArray(), CancellationToken.None);
        await pretender.SetReservedAsync(MeshNode.IggyAddressKey, Encoding.UTF8.GetBytes(address), CancellationToken.None);
        await MeshFixture.Eventually("both have heard of it", () => nodes.All(node => AnnouncedServer.In(node).Any(server => server.Host == MemberId.Parse("a"))));

        await PublishAsync(nodes[0], "one");
        await PublishAsync(nodes[1], "two");

        Assert.All(nodes, node => Assert.Equal(MemberId.Parse("b"), _mesh.Link(node).Host));
    }

    /// <summary>Stored messages are moved first. Messages that are sent in the meantime follow.</summary>
    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.OtherHostChosen, LogEvent.ThisHostChosen)]
    public async Task A_handover_keeps_the_order_of_a_key()
    {
        const int Before = 3000;
        var nodes = await _mesh.StartAsync("b", "c");
        var late = await _mesh.StartAsync(_mesh.Options("a"));
        await _mesh.ReachesServer(late);
        await Task.WhenAll(Enumerable.Range(0, Before).Select(number => _mesh.Channels(late).PublishAsync("orders", Encoding.UTF8.GetBytes($"{number}")).AsTask()));

        var joining = late.JoinAsync([nodes[0].Membership.Self.Address.ToString()]);
        var count = Before;
        for (var hasMoved = false; !hasMoved; count++)
        {
            // The first message after the move may still be queued in the outbox behind others.
            hasMoved = _mesh.Link(late).Host == MemberId.Parse("b") && _mesh.Link(late).IsConnected && count % 100 == 0;
            var result = await _mesh.Channels(late).PublishAsync("orders", Encoding.UTF8.GetBytes($"{count}"));
            Assert.Contains(result.Outcome, new[] { Outcome.Persisted, Outcome.Queued });
        }

        await joining;

        Assert.Equal(Enumerable.Range(0, count).Select(static number => $"{number}"), await ReadAsync(nodes[1], count));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task If_all_nodes_have_the_same_seeds_the_first_one_hosts()
    {
        var (first, second) = (_mesh.Options("b"), _mesh.Options("a"));
        string[] seeds = [$"127.0.0.1:{FreePort.Take()}", $"127.0.0.1:{FreePort.Take()}"];
        (first.Mesh.ListenAddress, second.Mesh.ListenAddress) = (seeds[0], seeds[1]);
        (first.Mesh.Seeds.Nodes, second.Mesh.Seeds.Nodes) = ([.. seeds], [.. seeds]);

        var nodes = new[] { await _mesh.StartAsync(first), await _mesh.StartAsync(second) };

        await Task.WhenAll(nodes.Select(_mesh.ReachesServer));
        Assert.All(nodes, node => Assert.Equal(MemberId.Parse("b"), _mesh.Link(node).Host));
        await PublishAsync(nodes[1], "hello");
    }

    [Fact]
    public async Task A_node_without_a_host_reports_the_reason_and_the_waiting_messages()
    {
        var options = _mesh.Options("a");
        options.Mesh.Seeds.Nodes = ["127.0.0.1:1"];
        var node = await _mesh.StartAsync(options);
        await node.BroadcastAsync("x"u8.ToArray(), Profile.Durable, "t");

        var check = node.Health().Checks.Single(check => check.Name == IggyOptions.BackendName);

        Assert.Equal("no durable server is available: this node has not reached any of its seeds yet; 1 message waits in the outbox, which has space left", check.Text);
        Assert.Equal(check.Text, _mesh.Channels(node).Status.Problem);
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed)]
    public async Task A_wrong_password_is_reported_without_revealing_it()
    {
        await using var server = await ServerKit.StartAsync();
        var options = _mesh.Options("a");
        options.Backends.Iggy.Url = $"iggy://iggy:wrong-one@127.0.0.1:{server.Server.LocalEndPoint.Port}";
        options.Backends.Iggy.OutboxMessages = 0;
        var node = await _mesh.StartAsync(options);

        await MeshFixture.Eventually("the wrong password is reported", () => _mesh.Channels(node).Status.Problem?.Contains("rejects the user name or the password", StringComparison.Ordinal) == true);

        Assert.EndsWith("which is full", _mesh.Channels(node).Status.Problem, StringComparison.Ordinal);
        Assert.DoesNotContain("wrong-one", _mesh.Channels(node).Status.Problem, StringComparison.Ordinal);
        Assert.False(node.Health().IsReady);
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed)]
    public async Task An_incompatible_server_is_reported_with_the_versions_that_it_accepts()
    {
        await using var server = new ScriptedServer(VsrDialect.Latest);
        var options = _mesh.Options("a");
        options.Backends.Iggy.Url = $"iggy://iggy:secret@127.0.0.1:{server.Options.Port}?dialect=vsr";
        var node = await _mesh.StartAsync(options);
        await node.BroadcastAsync("x"u8.ToArray(), Profile.Durable, "t");

        await (await server.AcceptAsync()).RefuseVersionAsync("0.13.0", "0.13.0");

        await MeshFixture.Eventually(
            "the versions are reported",
            () => _mesh.Channels(node).Status.Problem?.Contains("It accepts 0.13.0; this client supports 0.11.0 to 0.12.2", StringComparison.Ordinal) == true);
    }

    private async Task PublishAsync(MeshNode node, string text)
        => Assert.Equal(Outcome.Persisted, (await _mesh.Channels(node).PublishAsync("orders", Encoding.UTF8.GetBytes(text), default, CancellationToken.None)).Outcome);

    /// <summary>Returns the first messages of the channel, and waits until there are enough.</summary>
    private async Task<List<string>> ReadAsync(MeshNode node, int count)
    {
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        var texts = new List<string>();
        await foreach (var item in (await _mesh.Channels(node).ReplayAsync("orders", new ReplaySettings { Follow = true, Limit = count }, timeout.Token)).WithCancellation(timeout.Token))
        {
            texts.Add(Encoding.UTF8.GetString(item.Payload));
        }

        return texts;
    }
}
