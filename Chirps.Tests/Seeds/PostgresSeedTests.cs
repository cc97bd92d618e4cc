using Chirps.Consensus;
using Chirps.Consensus.Voting;
using Chirps.Node;
using Chirps.Tests.Credentials;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Chirps.Tests.Postgres;
using Microsoft.Extensions.DependencyInjection;
using Npgsql;

namespace Chirps.Tests.Seeds;

[Collection(SharedServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class PostgresSeedTests(SharedServer shared) : StoreSeedSuite
{
    [Fact]
    [Expects(LogEvent.SeedsNotExchanged)]
    public async Task A_node_on_a_fresh_clone_of_the_database_dials_no_node_of_another_authority()
    {
        await using var server = await PostgresServer.StartAsync();
        var production = await JoinAsync("production", options => Use(options, server));
        await using var clone = await server.StartCopyAsync();
        var writer = await JoinAsync("writer", options =>
        {
            Use(options, clone);
            options.Mesh.Seeds.From = SeedSource.Nodes;
        });

        var staging = await JoinAsync("staging", options =>
        {
            Use(options, clone);
            options.Tls.CaSecret = [Secrets.Create()];
        });

        // The copied records may have expired by now.
        await WhileRecordingAsync(writer, NodeOf(production).Membership.Self.Address, "staging has read a recent record", () => SeedsProblem(staging) is not null);
        Assert.Contains("authority", SeedsProblem(staging), StringComparison.Ordinal);
        await MeshFixture.Eventually("the records have expired", () => SeedsProblem(staging) is null);
        Assert.Equal((0, 1, 1), (NodeOf(staging).SwimCounters.JoinsSent, AliveIn(staging), AliveIn(production)));
        await Task.WhenAll(production.StopAsync(), writer.StopAsync(), staging.StopAsync());
    }

    [Fact]
    [Expects(LogEvent.PostgresUnavailable, LogEvent.PartitionUnreadable, LogEvent.DurableHeldUp)]
    public async Task Without_the_database_a_new_node_waits_and_a_joined_one_without_an_outbox_stays_ready()
    {
        await using var server = await PostgresServer.StartAsync();
        var joined = await JoinAsync("a", options => Use(options, server));
        await MeshFixture.Eventually("a is ready", () => NodeOf(joined).Health().IsReady);

        await server.StopAsync();
        var added = Build("b", options => Use(options, server), static services => services.AddChirpsConsensus());
        await added.StartAsync();

        await MeshFixture.Eventually("a is degraded", () => Check(joined, "iggy").Text.Contains("sends fail, because the outbox is off", StringComparison.Ordinal));
        Assert.True(NodeOf(joined).Health().IsReady);
        Assert.Equal(new HealthCheck("joined", false, "the seeds have not been read from the store yet"), Check(added, "joined"));
        Assert.StartsWith("this node has not joined", await added.Services.GetRequiredService<VoterNode>().FoundAsync(CancellationToken.None), StringComparison.Ordinal);

        await server.RunAsync();
        await MeshFixture.Eventually("both are one mesh", () => AliveIn(joined) == 2 && NodeOf(added).Health().IsReady);
        await Task.WhenAll(joined.StopAsync(), added.StopAsync());
    }

    [Fact]
    [Expects(LogEvent.PostgresUnavailable, LogEvent.PartitionUnreadable, LogEvent.DurableHeldUp)]
    public async Task Without_an_outbox_only_a_send_that_was_certainly_not_stored_is_rejected()
    {
        await using var server = await PostgresServer.StartAsync();
        var host = await JoinAsync("a", options =>
        {
            Use(options, server);
            options.Mesh.Seeds.From = SeedSource.Nodes; // so that only the send waits for the lock
            options.Backends.Postgres.ServerTimeout = MeshFixture.WaitTimeout;
        });
        var mesh = host.Services.GetRequiredService<IMesh>();
        await MeshFixture.Eventually("the store is connected", () => LinkOf(host).IsConnected);
        Assert.Equal(SendOutcome.Persisted, (await mesh.PublishAsync("orders", 1)).Outcome);
        await using var blocker = await server.OpenAsync();
        await using var block = new NpgsqlCommand("begin; lock table chirps.messages in exclusive mode", blocker);
        await block.ExecuteNonQueryAsync();

        var sending = Task.Run(async () => await mesh.PublishAsync("orders", 2));
        await server.UntilAsync("select exists (select from pg_stat_activity where wait_event_type = 'Lock' and query like '%append%')");
        await server.CrashAsync();

        Assert.Equal(SendOutcome.Unknown, (await sending).Outcome);
        await MeshFixture.Eventually("the store is away", () => Check(host, "iggy").IsDegraded);
        Assert.Equal(SendOutcome.Rejected, (await mesh.PublishAsync("orders", 3)).Outcome);
        await host.StopAsync();
    }

    protected override async Task<MeshHosts> CreateHostsAsync()
    {
        var store = await shared.NewStoreAsync();
        return new MeshHosts { Postgres = store + (static options => options.ConnectionsMax = 3) };
    }

    private static void Use(MeshOptions options, PostgresServer server)
        => options.Backends.Postgres = new PostgresOptions { ConnectionString = server.ConnectionString, OutboxMessages = 0 };
}
