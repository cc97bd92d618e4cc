using Chirps.Channels.Seeds;
using Chirps.Channels.Stores;
using Chirps.Consensus;
using Chirps.Consensus.Voting;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Tests.Credentials;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Seeds;

/// <summary>Nodes that know only their store and one secret.</summary>
public abstract class StoreSeedSuite : IAsyncLifetime
{
    private readonly string _secret = Secrets.Create();

    protected MeshHosts Hosts { get; private set; } = null!;

    public async Task InitializeAsync() => Hosts = await CreateHostsAsync();

    public Task DisposeAsync() => Hosts.DisposeAsync().AsTask();

    /// <summary>The simulation has twenty, which could suspect each other in one busy process.</summary>
    [Fact]
    public async Task Nodes_that_start_at_once_form_one_mesh()
    {
        static void DeclareNoneDead(MeshOptions options) => options.Swim.SuspicionMin = MeshFixture.WaitTimeout;
        IHost[] hosts = [.. Enumerable.Range(1, 8).Select(number => Build($"n{number}", DeclareNoneDead))];

        await Task.WhenAll(hosts.Select(static host => Task.Run(() => host.StartAsync())));

        await MeshFixture.Eventually("all see all, and are ready", () => hosts.All(host => AliveIn(host) == hosts.Length && NodeOf(host).Health().IsReady));
    }

    [Fact]
    public async Task Records_expire_after_minutes_whatever_the_retention_is()
    {
        var host = await JoinAsync("a", static options => (options.Backends.Iggy.Retention, options.Backends.Iggy.OutboxMessages) = (TimeSpan.FromDays(30), 0));

        var channel = await LinkOf(host).Required().DescribeAsync(DurableChannels.Seeds, ExactEnds.All, CancellationToken.None);

        Assert.Equal((1, TimeSpan.FromMinutes(5)), (channel!.Summary.Partitions, channel.Summary.Retention));
    }

    [Fact]
    public async Task A_node_that_has_joined_finds_another_part_of_its_mesh()
    {
        var first = await JoinAsync("a");
        var second = await JoinAsync("b", static options => options.Mesh.Seeds.From = SeedSource.Nodes);
        Assert.Equal(1, AliveIn(second));

        await WhileRecordingAsync(second, NodeOf(second).Membership.Self.Address, "the parts are one mesh", () => AliveIn(first) == 2 && AliveIn(second) == 2);
    }

    [Fact]
    public async Task A_new_node_waits_for_a_recorded_node_until_its_record_expires()
    {
        var writer = await JoinAsync("writer", static options => options.Mesh.Seeds.From = SeedSource.Nodes);
        var silent = MemberAddress.FromIPEndPoint(System.Net.IPEndPoint.Parse(MeshFixture.ReservedAddress()));
        await MeshFixture.Eventually("the store is connected", () => LinkOf(writer).IsConnected);
        await RecordAsync(writer, silent);
        var host = Build("a");
        var starting = Task.Run(() => host.StartAsync());

        bool NamesAddress() => starting.IsCompleted && Check(host, "joined").Text.StartsWith($"no seed has answered yet: {silent}", StringComparison.Ordinal);
        await WhileRecordingAsync(writer, silent, "a names the address", NamesAddress);

        await NodeOf(host).Joined.WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal(1, AliveIn(host));
    }

    [Fact]
    public async Task A_node_that_has_left_and_still_runs_does_not_keep_a_new_one_waiting()
    {
        await NodeOf(await JoinAsync("a")).LeaveAsync();

        var added = await JoinAsync("b");

        Assert.Equal(1, AliveIn(added));
    }

    [Fact]
    public async Task A_mesh_with_listed_seeds_adopts_the_option_node_by_node()
    {
        var old = await JoinAsync("old", static options => options.Mesh.Seeds.From = SeedSource.Nodes);
        await JoinAsync("both", options => options.Mesh.Seeds.Nodes = [NodeOf(old).Membership.Self.Address.ToString()]);

        var added = await JoinAsync("new");

        await MeshFixture.Eventually("all are one mesh", () => AliveIn(old) == 3 && AliveIn(added) == 3);
    }

    [Fact]
    [Expects(LogEvent.SeedsNotExchanged)]
    public async Task A_node_is_degraded_while_another_one_records_its_address()
    {
        var host = await JoinAsync("a");
        var writer = await JoinAsync("writer", static options => options.Mesh.Seeds.From = SeedSource.Nodes);

        await WhileRecordingAsync(writer, NodeOf(host).Membership.Self.Address, "a is degraded", () => SeedsProblem(host) is not null);

        Assert.StartsWith("writer announces the address of this node", SeedsProblem(host), StringComparison.Ordinal);
    }

    [Fact]
    [Expects(LogEvent.VotersFoundedByOperator)]
    public async Task A_node_that_is_alone_founds_voters_only_on_command()
    {
        var host = await JoinAsync("a", services: static services => services.AddChirpsConsensus(static options => options.LeaseTime = TimeSpan.FromMilliseconds(500)));
        var group = host.Services.GetRequiredService<KnownGroup>();
        group.MarkWanted();
        group.MarkUsed();

        await MeshFixture.Eventually("its health says so", () => Check(host, "voter") is { IsGood: true, IsDegraded: true });
        Assert.Contains("founds none by itself", Check(host, "voter").Text, StringComparison.Ordinal);
        Assert.EndsWith(FoundingPlan.JoinFirst, Check(host, "voter").Text, StringComparison.Ordinal);
        Assert.Empty(group.Voters);
        Assert.Contains("\nchirps_consensus_used 1\n", NodeOf(host).Metrics.ToPrometheusText(), StringComparison.Ordinal);

        Assert.Null(await host.Services.GetRequiredService<VoterNode>().FoundAsync(CancellationToken.None));
        await host.Services.GetRequiredService<IAgreedValues>().WriteAsync("key", new byte[1]).WaitAsync(MeshFixture.WaitTimeout);
    }

    [Fact]
    public async Task Named_voters_found_their_group()
    {
        static void AddVoter(IServiceCollection services)
            => services.AddChirpsConsensus(static options => (options.Voters, options.LeaseTime) = (["a"], TimeSpan.FromMilliseconds(500)));
        var host = await JoinAsync("a", services: AddVoter);

        await host.Services.GetRequiredService<IAgreedValues>().WriteAsync("key", new byte[1]).WaitAsync(MeshFixture.WaitTimeout);

        Assert.True(host.Services.GetRequiredService<KnownGroup>().IsVoter);
    }

    protected static MeshNode NodeOf(IHost host) => host.Services.GetRequiredService<MeshNode>();

    protected static int AliveIn(IHost host) => NodeOf(host).Membership.Members.Count(static member => member.Status == MemberStatus.Alive);

    protected static HealthCheck Check(IHost host, string name) => NodeOf(host).Health().Checks.Single(check => check.Name == name);

    protected abstract Task<MeshHosts> CreateHostsAsync();

    protected IHost Build(string name, Action<MeshOptions>? configure = null, Action<IServiceCollection>? services = null)
        => Hosts.Build(name, HostKind.Plain, services, options =>
        {
            options.Mesh.Seeds = new SeedOptions { From = SeedSource.Store };
            options.Tls.CaSecret = [_secret];
            configure?.Invoke(options);
        });

    protected async Task<IHost> JoinAsync(string name, Action<MeshOptions>? configure = null, Action<IServiceCollection>? services = null)
    {
        var host = Build(name, configure, services);
        await host.StartAsync();
        await NodeOf(host).Joined.WaitAsync(MeshFixture.WaitTimeout);
        return host;
    }

    protected static string? SeedsProblem(IHost host) => NodeOf(host).Health().Checks.FirstOrDefault(static check => check is { Name: "seeds", IsGood: true, IsDegraded: true })?.Text;

    private protected static StoreLink LinkOf(IHost host) => host.Services.GetRequiredService<IggyBackendFactory>().Backend!.Link;

    /// <summary>Writes a record with the name and the authority of a node that writes none itself.</summary>
    private static async Task RecordAsync(IHost host, MemberAddress address)
    {
        var (node, link) = (NodeOf(host), LinkOf(host));
        var record = new SeedRecord(node.Cluster, node.Membership.Self.Id, address, AuthorityIds.Of(node.Certificates.Material).Issuers);
        IggyMessage[] messages = [new(record.ToBytes()) { Id = DurableCodec.IdOf(link.NewMessageId()) }];
        await link.PartitionsAsync(DurableChannels.Seeds);
        await link.Required().AppendAsync(DurableChannels.Seeds, 0, messages, default, CancellationToken.None);
    }

    /// <summary>Keeps such a record recent until a condition holds.</summary>
    protected static async Task WhileRecordingAsync(IHost host, MemberAddress address, string what, Func<bool> condition)
    {
        await MeshFixture.Eventually("the store is connected", () => LinkOf(host).IsConnected);
        var reached = MeshFixture.Eventually(what, condition);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (!reached.IsCompleted)
        {
            await RecordAsync(host, address);
            await Task.WhenAny(reached, timer.WaitForNextTickAsync().AsTask());
        }

        await reached;
    }
}
