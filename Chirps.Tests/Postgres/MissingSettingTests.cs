using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Hosting;
using Chirps.Node;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Postgres;

/// <summary>A node without the setting for PostgreSQL, in a mesh whose other members have it.</summary>
[Collection(SharedServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
[Expects(LogEvent.SettingsDiffer, LogEvent.NoDurableServer)]
public sealed class MissingSettingTests(SharedServer shared) : IAsyncLifetime
{
    private const string Cause = "lacks the store that b has set with Chirps:Backends:Postgres";

    private readonly MeshHosts _hosts = new();
    private Action<PostgresOptions> _database = null!;

    public async Task InitializeAsync() => _database = await shared.NewStoreAsync();

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task The_first_node_creates_no_store_and_rejects_durable_messages_with_the_cause()
    {
        var first = await StartAsync("a", hasDatabase: false);
        await StartAsync("b", hasDatabase: true);
        await MeshFixture.Eventually("both are members", () => MeshOf(first).Members.Count == 2);

        await AssertRejectsAsync(first);
    }

    [Fact]
    [Expects(LogEvent.StoreTakenOver)]
    public async Task It_still_rejects_them_while_the_other_member_is_away_until_an_operator_gives_up_that_store()
    {
        var first = await StartAsync("a", hasDatabase: false);
        var other = await StartAsync("b", hasDatabase: true);
        var hosting = first.Services.GetRequiredService<IggyBackendFactory>();
        await MeshFixture.Eventually("it knows of the database", () => hosting.Backend!.Link.Misconfiguration is not null);
        await other.StopAsync();
        await MeshFixture.Eventually("it is alone", () => MeshOf(first).Members.Count(static member => member.State == MemberState.Alive) == 1);

        var receipt = await MeshOf(first).PublishAsync("orders", 1);
        await hosting.Host(starts: true).TakeOverAsync(CancellationToken.None);

        Assert.Equal((SendOutcome.Rejected, SendFailure.NoRoute), (receipt.Outcome, receipt.Reason));
        await MeshFixture.Eventually("it stores messages", async () => (await MeshOf(first).PublishAsync("orders", 2)).Outcome == SendOutcome.Persisted);
    }

    [Fact]
    public async Task A_stream_of_its_silo_refuses_an_event_with_the_cause()
    {
        await StartAsync("b", hasDatabase: true);
        _hosts.Postgres = null;
        var silo = _hosts.Build("c", HostKind.Silo);
        await silo.StartAsync();
        var orders = silo.Services.GetRequiredService<IClusterClient>().GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable("orders"));

        var refusal = await Assert.ThrowsAnyAsync<Exception>(() => orders.OnNextAsync(new DurableEntry(new byte[] { 1 })).WaitAsync(StoreLink.StartTimeout));

        Assert.Contains(Cause, refusal.Message, StringComparison.Ordinal);
        await silo.StopAsync();
    }

    /// <summary>Such a node opens its outbox at the start, before it has met a member.</summary>
    [Fact]
    public async Task The_first_node_creates_no_store_when_it_restarts_without_the_setting()
    {
        var first = await StartAsync("a", hasDatabase: true);
        await StartAsync("b", hasDatabase: true);
        await MeshFixture.Eventually("both are members", () => MeshOf(first).Members.Count == 2);
        await MeshOf(first).PublishAsync("orders", 0);
        await first.StopAsync();

        var restarted = await StartAsync("a", hasDatabase: false, seeds: []);

        var channels = restarted.Services.GetRequiredService<IDurableChannels>();
        await MeshFixture.Eventually("it knows more than that it starts", () => channels.Status.Problem?.Contains("is starting one", StringComparison.Ordinal) != true);
        await AssertRejectsAsync(restarted);
    }

    [Fact]
    public async Task A_node_that_joins_rejects_durable_messages_from_its_start()
    {
        await StartAsync("b", hasDatabase: true);

        await AssertRejectsAsync(await StartAsync("c", hasDatabase: false));
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.UnreadInFormerStore, LogEvent.OutboxLeftAtStop, LogEvent.StoreReplaced)]
    public async Task A_node_that_has_used_the_former_store_keeps_queuing_during_a_move_and_after_its_restart()
    {
        var host = await StartAsync("b", hasDatabase: false);
        var user = await StartAsync("c", hasDatabase: false);
        await MeshFixture.Eventually("the node uses the store", async () => (await MeshOf(user).PublishAsync("orders", 0)).Outcome == SendOutcome.Persisted);
        await MeshFixture.Eventually("it remembers the store", () => user.Services.GetRequiredService<IggyBackendFactory>().Backend!.StoreWatch!.Name is not null);
        await host.StopAsync();
        await user.StopAsync();
        host = await StartAsync("b", hasDatabase: true, seeds: []);

        user = await StartAsync("c", hasDatabase: false, seeds: [MeshOf(host).Self.Address]);
        await MeshFixture.Eventually("it knows of the database", () => MeshHosting.Of(user.Services.GetRequiredService<INodeContext>()).Configured is not null);

        Assert.Equal(SendOutcome.Queued, (await MeshOf(user).PublishAsync("orders", 1)).Outcome);
    }

    private static IMesh MeshOf(IHost host) => host.Services.GetRequiredService<IMesh>();

    private Task<IHost> StartAsync(string name, bool hasDatabase, string[]? seeds = null)
    {
        _hosts.Postgres = hasDatabase ? _database : null;
        return _hosts.StartHostAsync(name, configure: options => options.Mesh.Seeds.Nodes = seeds ?? options.Mesh.Seeds.Nodes);
    }

    private static async Task AssertRejectsAsync(IHost host)
    {
        var (mesh, channels) = (MeshOf(host), host.Services.GetRequiredService<IDurableChannels>());

        SendReceipt[] receipts =
        [
            await mesh.PublishAsync("orders", 1),
            await mesh.SendToAsync(mesh.Self.Id, 1, MessageProfile.Durable, "news"),
            (await mesh.BroadcastAsync(1, MessageProfile.Durable, "news")).Stored!,
        ];

        Assert.All(receipts, static receipt => Assert.Equal((SendOutcome.Rejected, SendFailure.NoRoute), (receipt.Outcome, receipt.Reason)));
        Assert.Contains(Cause, channels.Status.Problem, StringComparison.Ordinal);
        Assert.Contains(Cause, (await Assert.ThrowsAsync<ChannelException>(() => channels.ListAsync())).Message, StringComparison.Ordinal);
        var hosting = host.Services.GetRequiredService<IggyBackendFactory>().Host(starts: true);
        Assert.Contains(Cause, (await Assert.ThrowsAsync<ChannelException>(() => hosting.TakeOverAsync(default))).Message, StringComparison.Ordinal);
        Assert.False(IggyHost.HasStoreOf(host.Services.GetRequiredService<INodeContext>()));
    }
}
