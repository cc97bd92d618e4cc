using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Tests.Consensus;
using Chirps.Tests.Node;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Hosting;

/// <summary>A node whose settings differ from those of the others works with them, or says why it cannot.</summary>
public sealed class DifferingSettingsTests : IAsyncLifetime
{
    private readonly ConsensusMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Theory]
    [InlineData("Limits:ControlBytes=64KiB")]
    [InlineData("Raft:GroupQueueBytes=64KiB")]
    [InlineData("Limits:ControlWindowBytes=64KiB Limits:ControlWaitingBytes=64KiB Limits:SubscriberQueueBytes=64KiB")]
    [Expects(LogEvent.SubscriptionDropped, "raft_message_drops:group_full", "message_drops:subscriber_full")]
    [Trait("Group", "waits")]
    public async Task A_voter_with_a_lower_limit_stores_and_reads_a_large_value(string settings)
    {
        var a = await StartAsync("a", "", "a", "b");
        var b = await StartAsync("b", settings, "a", "b");
        await Get<IAgreedValues>(a).WriteAsync("small", new byte[1]).WaitAsync(MeshFixture.WaitTimeout);
        await MeshFixture.Eventually("b votes", () => Get<Chirps.Consensus.Voting.KnownGroup>(b).IsVoter);

        await Get<IAgreedValues>(a).WriteAsync("large", new byte[1 << 20]).WaitAsync(MeshFixture.WaitTimeout);

        Assert.Equal(1 << 20, (await Get<IAgreedValues>(b).ReadAsync("large").WaitAsync(MeshFixture.WaitTimeout)).Value.Length);
    }

    [Theory]
    [InlineData("Limits:ControlBytes=64KiB")]
    [InlineData("Raft:PeerQueueBytes=64KiB Raft:BatchBytes=64KiB")]
    [Expects("raft_message_drops:peer_full")]
    [Trait("Group", "waits")]
    public async Task A_leader_whose_limit_was_lowered_replicates_an_earlier_large_value(string settings)
    {
        await Get<IAgreedValues>(await StartAsync("a", "", "a")).WriteAsync("large", new byte[1 << 20]);
        await _mesh.StopAsync("a");

        await StartAsync("a", settings, "a", "b");
        var b = await StartAsync("b", "", "a", "b");

        await MeshFixture.Eventually("b votes", () => Get<Chirps.Consensus.Voting.KnownGroup>(b).IsVoter);
        Assert.Equal(1 << 20, (await Get<IAgreedValues>(b).ReadAsync("large").WaitAsync(MeshFixture.WaitTimeout)).Value.Length);
    }

    [Fact]
    public async Task An_answer_above_the_limit_of_the_requester_is_an_error_that_names_the_limit()
    {
        var a = Get<IMesh>(await StartAsync("a", ""));
        var b = await StartAsync("b", "Limits:ControlBytes=64KiB");
        using var responder = a.Respond<int, byte[]>("bytes", static (count, _, _) => ValueTask.FromResult(new byte[count]));
        await Get<MeshNode>(b).Joined;

        var failure = await Assert.ThrowsAsync<MeshRequestException>(async () => await Get<IMesh>(b).RequestAsync<int, byte[]>(a.Self.Id, 100_000, "bytes"));

        Assert.Contains("Limits:ControlBytes of b allows 65536", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Limits:ControlBytes", "65536", "the default (4194304)")]
    [InlineData("Backends:Iggy:Retention", "7d", "the default (0s)")]
    [InlineData("Backends:Iggy:Stream", "other", "the default")]
    [Trait("Group", "waits")]
    public async Task Both_nodes_report_a_differing_setting_until_it_is_corrected(string key, string value, string standard)
    {
        var a = await StartAsync("a", "");
        var b = await StartAsync("b", $"{key}={value}");

        await ReportsAsync(a, "settings", $"{key} is {standard} here, and {value} on b");
        await ReportsAsync(b, "settings", $"{key} is {value} here, and {standard} on a");

        await _mesh.StopAsync("b");
        await StartAsync("b", "");
        await MeshFixture.Eventually("nothing is reported", () => Get<MeshNode>(a).Health().Checks.All(static check => check.Name != "settings"));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_node_that_only_its_own_list_names_as_a_voter_says_so()
    {
        await Get<IAgreedValues>(await StartAsync("a", "", "a")).WriteAsync("key", new byte[1]);

        await ReportsAsync(await StartAsync("b", "", "b", "a"), "voter", "Consensus:Voters is a,b here, and a on a");
    }

    [Theory]
    [InlineData(2, 8)]
    [InlineData(8, 2)]
    public async Task All_publishers_use_the_partitions_of_a_channel_that_was_created_again(int before, int after)
    {
        var a = Get<IDurableChannels>(await StartAsync("a", $"Backends:Iggy:Host=true Backends:Iggy:Partitions={before}"));
        var b = Get<IDurableChannels>(await StartAsync("b", $"Backends:Iggy:Partitions={after}"));
        await a.RetainAsync("orders", TimeSpan.Zero);
        await PartitionsAsync(a);
        await PartitionsAsync(b);

        await b.DeleteAsync("orders");

        int?[] expected = [.. Enumerable.Range(0, 8).Select(key => (int?)Chirps.Iggy.Backend.DurableChannels.PartitionOf("orders", $"{key}", after))];
        Assert.Equal(expected, await PartitionsAsync(b));
        Assert.Equal(expected, await PartitionsAsync(a));

        static Task<int?[]> PartitionsAsync(IDurableChannels channels)
            => Task.WhenAll(Enumerable.Range(0, 8).Select(async key => (await channels.PublishAsync("orders", new byte[1], new PublishSettings($"{key}"))).Partition));
    }

    [Fact]
    public async Task A_node_that_has_just_started_finds_the_channels()
    {
        await Get<IDurableChannels>(await StartAsync("a", "Backends:Iggy:Host=true")).RetainAsync("orders", TimeSpan.Zero);
        var b = Get<IDurableChannels>(await StartAsync("b", ""));

        var (found, listed, lags) = (b.FindAsync("orders"), b.ListAsync(), b.LagAsync("orders"));

        Assert.NotNull(await found);
        Assert.Contains(await listed, static channel => channel.Name == "orders");
        Assert.Empty(await lags);
    }

    [Fact]
    public async Task A_node_that_has_not_joined_does_not_deny_that_a_channel_exists()
    {
        var a = await StartAsync("a", $"Mesh:Seeds:Nodes:0={MeshFixture.ReservedAddress()} Backends:Iggy:SendTimeout=100ms");

        Assert.Equal(ChannelFault.NoServer, (await Assert.ThrowsAsync<ChannelException>(() => Get<IDurableChannels>(a).FindAsync("orders"))).Fault);
    }

    [Fact]
    [Expects(LogEvent.OtherAddressFamily)]
    public async Task A_node_explains_that_its_seed_has_another_address_family()
    {
        var seed = MeshFixture.ReservedAddress().Replace("127.0.0.1", "[::1]", StringComparison.Ordinal);

        await ReportsAsync(await StartAsync("a", $"Mesh:Seeds:Nodes:0={seed}"), "joined", "this node listens only on IPv4");
    }

    [Theory]
    [InlineData(typeof(Medallion.Threading.IDistributedLockProvider))]
    [InlineData(typeof(IAgreedValues))]
    [InlineData(typeof(IOwners))]
    public async Task Without_a_node_the_error_names_the_missing_call(Type service)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.ConfigureContainer(new DefaultServiceProviderFactory(new ServiceProviderOptions { ValidateOnBuild = true }));
        Chirps.DistributedLock.ChirpsDistributedLockExtensions.AddChirpsDistributedLocks(builder.Services);
        using var host = builder.Build();

        Assert.Contains("AddChirps(", Assert.Throws<InvalidOperationException>(() => host.Services.GetService(service)).Message, StringComparison.Ordinal);
        Assert.Contains("AddChirps(", (await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync())).Message, StringComparison.Ordinal);
    }

    private static T Get<T>(IHost host)
        where T : notnull => host.Services.GetRequiredService<T>();

    private static Task ReportsAsync(IHost host, string name, string text)
        => MeshFixture.Eventually(text, () => Get<MeshNode>(host).Health().Checks.Any(check => check.Name == name && check.Text.Contains(text, StringComparison.Ordinal)));

    private Task<IHost> StartAsync(string name, string settings, params string[] voters)
    {
        var pairs = settings.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(static setting => setting.Split('='));
        var configuration = new ConfigurationBuilder().AddInMemoryCollection(pairs.ToDictionary(static pair => $"Chirps:{pair[0]}", static string? (pair) => pair[1])).Build();
        _mesh.ConfigureMesh = options => OptionsReader.Read(configuration.GetSection("Chirps"), options, static _ => []);
        return _mesh.StartAsync(name, voters);
    }
}
