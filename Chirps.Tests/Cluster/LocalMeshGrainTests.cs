using Chirps.Grains;
using Chirps.Testing;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.TestingHost;

namespace Chirps.Tests.Cluster;

/// <summary>Runs alone, because the statistics of Orleans 10.2 count the activations of all clusters in the process.</summary>
[Collection(nameof(Alone))]
[Trait("Group", "waits")]
public sealed class LocalMeshGrainTests
{
    private static readonly string[] _noSeed = ["nowhere"];

    [Fact]
    public async Task A_caller_in_the_silo_reaches_the_node_without_an_activation()
    {
        var builder = new TestClusterBuilder(1);
        using var mesh = builder.AddChirps();
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        var services = cluster.GetSiloServiceProvider();
        var grain = services.GetRequiredService<IGrainFactory>().GetGrain<IMeshGrain>(IMeshGrain.LocalKey);
        var serializer = services.GetRequiredService<Serializer>();

        var self = await grain.Self();
        var receipt = await grain.SendTo(self.Id, "hello"u8.ToArray(), MessageProfile.Control, "greetings");
        var passedOn = serializer.Deserialize<IMeshGrain>(serializer.SerializeToArray(grain));

        Assert.Equal(mesh[0].Self.Id, self.Id);
        Assert.Equal((SendOutcome.Rejected, SendFailure.NoSubscriber), (receipt.Outcome, receipt.Reason));
        Assert.Equal(self.Id, (await passedOn!.Self()).Id);
        await Assert.ThrowsAnyAsync<ArgumentException>(() => grain.SendTo(self.Id, default, MessageProfile.Control, ""));
        await Assert.ThrowsAnyAsync<ArgumentException>(() => grain.Join(_noSeed));
        Assert.Equal(0, await Activations(cluster));
    }

    [Fact]
    public async Task A_filter_of_grain_calls_sees_those_to_the_mesh_grain()
    {
        var builder = new TestClusterBuilder(1);
        using var mesh = builder.AddChirps();
        builder.AddSiloBuilderConfigurator<Filtered>();
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        var services = cluster.GetSiloServiceProvider();

        await services.GetRequiredService<IGrainFactory>().GetGrain<IMeshGrain>(IMeshGrain.LocalKey).Self();

        Assert.Equal(1, services.GetRequiredService<CallCounter>().Calls);
        Assert.Equal(1, await Activations(cluster));
    }

    private static async Task<int> Activations(TestCluster cluster)
        => (await cluster.GrainFactory.GetGrain<IManagementGrain>(0).GetSimpleGrainStatistics())
            .Where(static grain => grain.GrainType.Contains(nameof(MeshGrain), StringComparison.Ordinal))
            .Sum(static grain => grain.ActivationCount);

    private sealed class Filtered : ISiloConfigurator
    {
        public void Configure(ISiloBuilder siloBuilder)
        {
            siloBuilder.Services.AddSingleton<CallCounter>();
            siloBuilder.Services.AddSingleton<IIncomingGrainCallFilter>(services => services.GetRequiredService<CallCounter>());
        }
    }

    private sealed class CallCounter : IIncomingGrainCallFilter
    {
        private int _calls;

        public int Calls => _calls;

        public Task Invoke(IIncomingGrainCallContext context)
        {
            if (context.Grain is MeshGrain)
            {
                Interlocked.Increment(ref _calls);
            }

            return context.Invoke();
        }
    }
}
