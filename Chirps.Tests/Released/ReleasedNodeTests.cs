using System.Net.ServerSentEvents;
using System.Text.Json;
using Chirps.Engine.Membership;
using Chirps.Iggy.Protocol;
using Chirps.Node;
using Chirps.Tests.Federation;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;

namespace Chirps.Tests.Released;

/// <summary>Nodes of released versions and of today's version in one mesh: real processes on loopback, with the data directories of the old ones.</summary>
[Trait("Group", "releases")]
[NeedsQuic]
[NeedsReleasedPrograms]
[Expects(LogEvent.MemberOfFirstRelease)] // a member runs version 0.1.0
public sealed class ReleasedNodeTests : IDisposable
{
    private const string FreePort = "127.0.0.1:0";

    private static readonly string[] _stored = ["Persisted", "Queued"];
    private static readonly string[] _bestEffort = ["Sent", "Dropped"];

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-versions-").FullName;
    private readonly List<SiloProcess> _nodes = [];
    private readonly List<string> _published = [];

    public void Dispose()
    {
        _nodes.ForEach(static node => node.Dispose());
        Directory.Delete(_directory, recursive: true);
    }

    /// <summary>Tests three versions in one mesh, because each node process takes seconds to start.</summary>
    [Theory]
    [InlineData("0.1", "0.2")]
    [InlineData("0.3", "0.3")]
    [InlineData("0.4", "0.4")]
    [InlineData("0.5", "0.5")]
    [InlineData("0.6", "0.6")]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, "Orleans")]
    public async Task A_mesh_works_while_it_is_upgraded_node_by_node(string hostVersion, string lastVersion)
    {
        // An old node hosts the durable messages; a new one joins.
        var host = await StartAsync("host", FreePort, null, ReleasedVersion.Of(hostVersion).Program);
        var program = ReleasedVersion.Of(lastVersion).Program;
        var others = await Task.WhenAll(StartAsync("new", FreePort, host.Mesh), StartAsync("last", FreePort, host.Mesh, program));
        var (joined, last) = (others[0], others[1]);
        await TalkAsync(host, "host", joined, "new");
        await TalkAsync(joined, "new", host, "host");

        // The host is upgraded; an old node is its client.
        var generation = await GenerationAsync(joined, "host", 0);
        await host.StopAsync();
        host = await StartAsync("host", host.Mesh, null);
        await GenerationAsync(joined, "host", generation);
        generation = await GenerationAsync(last, "host", generation);
        await TalkAsync(last, "last", host, "host");
        await TalkAsync(host, "host", last, "last");

        // Both versions detect a crash.
        await joined.KillAsync();
        await Task.WhenAll(AwaitMemberAsync(host, "new", member => State(member) == "Dead"), AwaitMemberAsync(last, "new", member => State(member) == "Dead"));

        // The last old node is upgraded, and all published messages are still stored.
        await last.StopAsync();
        last = await StartAsync("last", last.Mesh, host.Mesh);
        await TalkAsync(last, "last", host, "host");
        Assert.Equal(_published, await last.ReplayAsync("orders"));
    }

    [Theory]
    [InlineData("0.1", "0.2")]
    [InlineData("0.2", "0.3")]
    public async Task Orleans_clusters_call_each_other_in_a_mesh_with_old_nodes(string firstVersion, string lastVersion)
    {
        var first = await StartAsync("first", FreePort, null, ReleasedVersion.Of(firstVersion).Program);
        var last = await StartAsync("last", FreePort, first.Mesh, ReleasedVersion.Of(lastVersion).Program);
        await using var clusters = new ClusterPair { Seed = first.Mesh, DataDirectory = _directory };
        await clusters.StartPairAsync();

        Assert.Equal("eu/a heard us/a 1 ", await clusters.EuFromUs.GetGrain<IStall>("a").Notify(clusters.Us.Client.GetGrain<IStall>("a")));
        await Task.WhenAll(AwaitMemberAsync(first, "eu-0", static member => State(member) == "Alive"), AwaitMemberAsync(last, "eu-0", static member => State(member) == "Alive"));
    }

    [Theory]
    [InlineData("0.1")]
    [Expects("Orleans")]
    public async Task A_new_node_gets_the_signed_key_values_of_a_dead_node_from_an_old_one(string version)
    {
        var program = ReleasedVersion.Of(version).Program;
        var old = await StartAsync("old", FreePort, null, program);
        var owner = await StartAsync("owner", FreePort, old.Mesh);
        await AwaitMemberAsync(old, "owner", member => State(member) == "Alive");
        await owner.PostAsync("/api/state", new { key = "position", text = "42" });
        await old.AwaitAsync("/state", state => KeysOf(state, "owner").Contains("position"));
        await owner.KillAsync();
        await AwaitMemberAsync(old, "owner", member => State(member) == "Dead");

        await using var mesh = new MeshFixture();
        var options = mesh.Options("newcomer", old.Mesh);
        options.Mesh.DataDirectory = _directory;
        var joiner = await mesh.StartAsync(options);

        await MeshFixture.Eventually("the newcomer has the owner's word", () => joiner.ClusterState.Any(
            state => state.Owner.ToString() == "owner" && state.IsOwnWord && state.Find("position") is { } position && position.Value.Span.SequenceEqual("42"u8)));
    }

    [Theory]
    [InlineData("0.1")]
    public async Task In_a_mesh_with_an_old_node_an_inbox_keeps_its_messages_until_its_owner_returns(string version)
    {
        var program = ReleasedVersion.Of(version).Program;
        var old = await StartAsync("old", FreePort, null, program);
        await using var mesh = new DurableMesh();
        var options = mesh.Options("new");
        options.Mesh.DataDirectory = _directory;
        options.Mesh.Seeds.Nodes = [old.Mesh];
        options.Backends.Iggy.Retention = TimeSpan.FromDays(1);
        var node = await mesh.StartAsync(options);
        await mesh.ReachesServer(node);
        await MeshFixture.Eventually("the old node is known as one", () => ((INodeContext)node).KnowsOlderMemberAsync(CancellationToken.None));

        await mesh.Link(node).PartitionsAsync("chirps.inbox.away");

        var topic = await mesh.Link(node).Client!.GetTopicAsync(mesh.Link(node).Stream, "chirps.inbox.away");
        Assert.Equal(IggyLimits.Unlimited, topic!.Topic.Settings.ExpiryMicroseconds);
    }

    /// <summary>
    /// A node that was started alone joins a mesh that already has a host for durable messages. The node's store is the older one. One side has version 0.2, in which the older store wins.
    /// </summary>
    [Theory]
    [InlineData("0.2", true)]
    [InlineData("0.2", false)]
    public async Task A_mesh_keeps_its_host_when_a_single_node_joins(string version, bool isSingleReleased)
    {
        var program = ReleasedVersion.Of(version).Program;
        var single = await StartAsync("single", FreePort, null, isSingleReleased ? program : null);
        await PublishAsync(single, "apart");
        var host = await StartAsync("z-host", FreePort, null, isSingleReleased ? null : program);
        var other = await StartAsync("other", FreePort, host.Mesh, isSingleReleased ? null : program);
        await PublishAsync(other, "before");

        await single.JoinAsync(host);

        await Task.WhenAll(new[] { single, host, other }.Select(static node => node.AwaitAsync("/api/channels", static reply => reply.GetProperty("server").GetProperty("connected").GetBoolean()
            && reply.GetProperty("server").GetProperty("host").GetString() == "z-host"
            && reply.GetProperty("channels").EnumerateArray().Any(static channel => channel.GetProperty("name").GetString() == "orders" && channel.GetProperty("messages").GetInt32() == 2))));
        await PublishAsync(single, "after");
        Assert.Equal(["after", "apart", "before"], (await other.ReplayAsync("orders")).Order());
    }

    [Theory]
    [InlineData("0.2")]
    public async Task A_stream_to_an_old_node_is_refused_with_the_reason(string version)
    {
        var old = await StartAsync("old", FreePort, null, ReleasedVersion.Of(version).Program);
        await using var mesh = new MeshFixture();
        var options = mesh.Options("new", old.Mesh);
        options.Mesh.DataDirectory = _directory;
        var node = await mesh.StartAsync(options);
        await MeshFixture.Eventually("the nodes know each other", () => node.Membership.Members.Count == 2);

        var error = await Assert.ThrowsAsync<IOException>(() => node.Streams.OpenAsync(MemberId.Parse("old"), "files", CancellationToken.None));

        Assert.Equal("old runs a version of Chirps without byte streams, or had no descriptor or thread to start them.", error.Message);
        Assert.Equal(Outcome.Rejected, (await node.SendAsync(MemberId.Parse("old"), default, Profile.Control, "files")).Outcome); // messages are still routed there
    }

    [Theory]
    [InlineData("0.3")]
    [InlineData("0.4")]
    [InlineData("0.5")]
    [InlineData("0.6")]
    [Expects("Orleans")]
    public async Task Voters_keep_their_group_while_they_are_upgraded_one_by_one(string version)
    {
        string[] names = ["v1", "v2", "v3"];
        string[] voters = [.. names.Select(static (name, index) => $"--Chirps:Consensus:Voters:{index}={name}")];
        var program = ReleasedVersion.Of(version).Program;
        var first = await StartAsync(names[0], MeshFixture.ReservedAddress(), null, program, voters);
        SiloProcess[] nodes = [first, .. await Task.WhenAll(names[1..].Select(name => StartAsync(name, MeshFixture.ReservedAddress(), first.Mesh, program, voters)))];
        var fences = new List<long> { await FenceAsync(first) };

        for (var index = 0; index < nodes.Length; index++)
        {
            await Task.WhenAll(nodes.Select(static node => node.AwaitAsync("/api/leases", static reply => reply.GetProperty("voters").GetArrayLength() == 3)));
            await nodes[index].StopAsync();
            nodes[index] = await StartAsync(names[index], nodes[index].Mesh, nodes[(index + 1) % nodes.Length].Mesh, null, voters);
            fences.Add(await FenceAsync(nodes[index]));
        }

        // A new group would begin at the current time in microseconds, seconds later.
        Assert.All(fences.Zip(fences.Skip(1)), static pair => Assert.InRange(pair.Second - pair.First, 1, 100_000));
    }

    [Theory]
    [InlineData("0.3")]
    [InlineData("0.4")]
    [InlineData("0.5")]
    [InlineData("0.6")]
    [Expects("Orleans")]
    public async Task A_seat_moves_to_a_released_node_and_the_group_continues_when_that_node_is_upgraded(string version)
    {
        var first = await StartAsync("new", MeshFixture.ReservedAddress(), null);
        var old = await StartAsync("old", MeshFixture.ReservedAddress(), first.Mesh, ReleasedVersion.Of(version).Program);
        var fences = new List<long> { await FenceAsync(old) };
        await first.AwaitAsync("/state", static state => KeysOf(state, "old").Contains(ReservedKeys.Voter));

        await first.StopAsync();
        fences.Add(await FenceAsync(old));
        await old.StopAsync();
        fences.Add(await FenceAsync(await StartAsync("old", old.Mesh, first.Mesh)));

        Assert.All(fences.Zip(fences.Skip(1)), static pair => Assert.InRange(pair.Second - pair.First, 1, 100_000));
    }

    [Theory]
    [InlineData("0.3")]
    public async Task A_released_seed_counts_for_the_majority_that_founds_a_group(string version)
    {
        string[] addresses = [MeshFixture.ReservedAddress(), MeshFixture.ReservedAddress(), MeshFixture.ReservedAddress()];
        string[] seeds = [.. addresses.Select(static (address, index) => $"--Chirps:Mesh:Seeds:Nodes:{index}={address}")];
        var nodes = await Task.WhenAll(StartAsync("old", addresses[1], null, ReleasedVersion.Of(version).Program, seeds), StartAsync("new", addresses[2], null, null, seeds));

        await FenceAsync(nodes[0]);

        await nodes[0].AwaitAsync("/api/leases", static reply => reply.GetProperty("voters").EnumerateArray().Select(static voter => voter.GetString()).SequenceEqual(["new"]));
    }

    [Theory]
    [InlineData("0.1")]
    [InlineData("0.2")]
    [InlineData("0.3")]
    public async Task An_old_node_gets_every_emitted_message_and_no_announcement(string version)
    {
        var old = await StartAsync("old", FreePort, null, ReleasedVersion.Of(version).Program);
        await using var mesh = new MeshFixture();
        var options = mesh.Options("new", old.Mesh);
        options.Mesh.DataDirectory = _directory;
        var node = await mesh.StartAsync(options);
        using var subscription = node.Subscribe("own");
        await MeshFixture.Eventually("the subscription is announced", subscription.WaitUntilAnnouncedAsync);
        await using var stream = await old.FollowAsync("/api/subscribe?topic=orders");
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        await using var events = SseParser.Create(stream).EnumerateAsync(timeout.Token).GetAsyncEnumerator(timeout.Token);
        await events.MoveNextAsync();

        var receipt = await node.EmitAsync("hello"u8.ToArray(), Profile.Control, "orders", default, Chirps.Hosting.FanOutReceipts.OfEmit, buffer: null, timeout.Token);

        Assert.Equal((1, true, "Control"), (receipt.Accepted, receipt.IsAccepted, await NextAsync(events, "new")));
        Assert.Contains("chirps_interest_updates_total{kind=\"snapshot\"} 0\n", node.Metrics.ToPrometheusText(), StringComparison.Ordinal);
        Assert.Contains("chirps_interest_unknown 1\n", node.Metrics.ToPrometheusText(), StringComparison.Ordinal);
    }

    /// <summary>Takes a lease through a node, and releases it.</summary>
    private static async Task<long> FenceAsync(SiloProcess node)
    {
        await using var stream = await node.FollowAsync("/api/leases/hold?name=nightly");
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        var held = await SseParser.Create(stream).EnumerateAsync(timeout.Token).FirstAsync(static one => one.EventType == "held", timeout.Token);
        return JsonElement.Parse(held.Data).GetProperty("fence").GetInt64();
    }

    /// <summary>Since 0.3, the server of durable messages starts with the first message.</summary>
    private static async Task ReachServerAsync(SiloProcess node)
    {
        _ = await node.PublishAsync("first", "first", Guid.NewGuid());
        await node.AwaitAsync("/api/channels", static reply => reply.GetProperty("server").GetProperty("connected").GetBoolean());
    }

    private static async Task PublishAsync(SiloProcess node, string text)
    {
        await ReachServerAsync(node);
        Assert.Equal("Persisted", await node.PublishAsync("orders", text, Guid.NewGuid()));
    }

    private async Task<SiloProcess> StartAsync(string name, string listen, string? seed, string? program = null, params string[] more)
    {
        var node = await SiloProcess.StartAsync(_directory, name, listen, seed, program, more);
        lock (_nodes)
        {
            _nodes.Add(node);
        }

        return node;
    }

    /// <summary>Sends with each profile, publishes, and writes and deletes a key-value. The other node receives all of it.</summary>
    private async Task TalkAsync(SiloProcess from, string sender, SiloProcess to, string receiver)
    {
        await AwaitMemberAsync(from, receiver, member => State(member) == "Alive");
        await AwaitMemberAsync(to, sender, member => State(member) == "Alive");
        await ReachServerAsync(from);
        var topic = $"{sender}-{receiver}";
        await using var stream = await to.FollowAsync($"/api/subscribe?topic={topic}");
        using var timeout = new CancellationTokenSource(5 * MeshFixture.WaitTimeout);
        await using var events = SseParser.Create(stream).EnumerateAsync(timeout.Token).GetAsyncEnumerator(timeout.Token);
        await events.MoveNextAsync();

        Assert.Equal("Delivered", await SendAsync(from, receiver, topic, "Control"));
        Assert.Equal("Control", await NextAsync(events, sender));
        Assert.Contains(await SendAsync(from, receiver, topic, "Durable"), _stored);
        Assert.Equal("Durable", await NextAsync(events, sender));

        // Ephemeral messages may be lost, so they are sent until one has arrived.
        var arrived = NextAsync(events, sender);
        while (!arrived.IsCompleted)
        {
            Assert.Contains(await SendAsync(from, receiver, topic, "Ephemeral"), _bestEffort);
            await Task.WhenAny(arrived, Task.Delay(TimeSpan.FromMilliseconds(200), timeout.Token));
        }

        Assert.Equal("Ephemeral", await arrived);

        await from.PostAsync("/api/state", new { key = topic, text = "yes" });
        await to.AwaitAsync("/state", state => KeysOf(state, sender).Contains(topic));

        _published.Add($"{_published.Count} by {sender}");
        Assert.Contains(await from.PublishAsync("orders", _published[^1], Guid.NewGuid()), _stored);
        await to.AwaitAsync(
            "/api/channels",
            reply => reply.GetProperty("channels")
                .EnumerateArray()
                .Any(channel => channel.GetProperty("name").GetString() == "orders" && channel.GetProperty("messages").GetInt32() == _published.Count));
    }

    private static async Task<string?> SendAsync(SiloProcess from, string target, string topic, string profile)
        => (await from.PostAsync("/api/send", new { target, topic, profile, text = "hello", deadlineMilliseconds = 60_000 })).GetProperty("receipt").GetProperty("outcome").GetString();

    /// <summary>Returns the profile of the next message, after checking its content.</summary>
    private static async Task<string?> NextAsync(IAsyncEnumerator<SseItem<string>> events, string sender)
    {
        Assert.True(await events.MoveNextAsync());
        var message = JsonElement.Parse(events.Current.Data);
        Assert.Equal((sender, "hello"), (message.GetProperty("from").GetString(), message.GetProperty("text").GetString()));
        return message.GetProperty("profile").GetString();
    }

    /// <summary>Returns the generation of an alive member as a node sees it, once it is higher than a previous one.</summary>
    private static async Task<ulong> GenerationAsync(SiloProcess node, string name, ulong former)
    {
        ulong generation = 0;
        await AwaitMemberAsync(node, name, member =>
        {
            if (State(member) != "Alive")
            {
                return false;
            }

            generation = member.GetProperty("generation").GetUInt64();
            return generation > former;
        });
        return generation;
    }

    private static Task AwaitMemberAsync(SiloProcess node, string name, Func<JsonElement, bool> wanted)
        => node.AwaitAsync("/membership", reply => reply.GetProperty("members").EnumerateArray().Any(member => member.GetProperty("id").GetString() == name && wanted(member)));

    private static string? State(JsonElement member) => member.GetProperty("state").GetString();

    private static IEnumerable<string?> KeysOf(JsonElement state, string owner)
        => state.TryGetProperty(owner, out var keys) ? keys.EnumerateArray().Select(one => one.GetProperty("key").GetString()) : [];
}
