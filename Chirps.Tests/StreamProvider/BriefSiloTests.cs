using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;

namespace Chirps.Tests.StreamProvider;

[Trait("Group", "waits")]
public sealed class BriefSiloTests
{
    [Fact]
    [Expects(LogEvent.ConsumerFailed, "Orleans", "Polly")]
    public async Task Events_wait_for_a_class_whose_silo_was_gone_before_the_reader_heard_of_it()
    {
        await using var other = new StreamCluster { Silos = 1 };
        await other.InitializeAsync();
        var past = other.Orleans.Silos[0].ServiceProvider.GetRequiredService<IClusterManifestProvider>().Current;
        await using var cluster = new StreamCluster { Silos = 1, Configure = StreamCluster.Without<AccountReader> };
        cluster.Configure += silo =>
        {
            var orleans = silo.Services.Last(static service => service.ServiceType == typeof(IClusterManifestProvider)).ImplementationFactory!;
            silo.Services.AddSingleton<IClusterManifestProvider>(services => new LateUpdate((IClusterManifestProvider)orleans(services), past));
        };
        await cluster.InitializeAsync();
        var account = StreamId.Create(AccountReader.Namespace, Guid.NewGuid());
        var witness = await cluster.SubscribeAsync<int>(account);
        await cluster.PublishAsync(account, 1, 2);
        await witness.AssertGetsAsync(1, 2);

        cluster.Configure = null;
        await cluster.Orleans.StartAdditionalSiloAsync();

        await cluster.DrainAsync();
        Assert.Equal([1, 2], cluster.Ledger.Of(account).Items);
    }

    private sealed class LateUpdate(IClusterManifestProvider orleans, ClusterManifest past) : IClusterManifestProvider
    {
        public ClusterManifest Current => orleans.Current;

        public IAsyncEnumerable<ClusterManifest> Updates => orleans.Updates.Prepend(past);

        public GrainManifest LocalGrainManifest => orleans.LocalGrainManifest;
    }
}
