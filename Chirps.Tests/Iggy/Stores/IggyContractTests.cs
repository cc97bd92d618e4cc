using Chirps.Channels.Stores;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Client;
using Chirps.Tests.Iggy.Client;
using Chirps.Tests.Iggy.Embedded;

namespace Chirps.Tests.Iggy.Stores;

/// <summary>The contract on the embedded server, as nodes use it.</summary>
public sealed class EmbeddedContractTests(EmbeddedContractTests.Server server) : StoreContractTests, IClassFixture<EmbeddedContractTests.Server>
{
    private protected override IChannelStore Store => server.Store;

    public sealed class Server : IAsyncLifetime
    {
        private ServerKit _kit = null!;

        internal IChannelStore Store { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            _kit = await ServerKit.StartAsync();
            Store = new IggyStore(_kit.ConnectEmbedded(), "s");
        }

        public Task DisposeAsync() => _kit.DisposeAsync().AsTask();
    }
}

/// <summary>The contract on the server in <c>CHIRPS_TEST_IGGY</c>. Without one, on the embedded server through a URL.</summary>
[Trait(TestServer.Trait, "Iggy")]
public sealed class ConfiguredContractTests(ConfiguredContractTests.Server server) : StoreContractTests, IClassFixture<ConfiguredContractTests.Server>
{
    private protected override IChannelStore Store => server.Store;

    public sealed class Server : IAsyncLifetime
    {
        private TestServer _server = null!;

        internal IChannelStore Store { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            _server = await TestServer.StartAsync();
            Store = new IggyStore(_server.Client, _server.Stream);
        }

        public Task DisposeAsync() => _server.DisposeAsync().AsTask();
    }
}

/// <summary>The imitation of Iggy for one class of tests.</summary>
public abstract class ImitatedStore(string settings) : IAsyncLifetime
{
    private ImitatedCluster _cluster = null!;
    private IggyClient _client = null!;

    internal IChannelStore Store { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        Assert.Null(new IndependentServerFactAttribute().Skip);
        _cluster = await ImitatedCluster.StartAsync(["--change", "0", .. settings.Split(' ')]);
        _client = new IggyClient(_cluster.Options);
        Store = new IggyStore(_client, "s");
    }

    public async Task DisposeAsync()
    {
        await _client.DisposeAsync();
        await _cluster.DisposeAsync();
    }
}

[Trait("Group", "processes")]
public sealed class Iggy010ContractTests(Iggy010ContractTests.Server server) : StoreContractTests, IClassFixture<Iggy010ContractTests.Server>
{
    private protected override IChannelStore Store => server.Store;

    public sealed class Server() : ImitatedStore("--release 0.10");
}

[Trait("Group", "processes")]
public sealed class Iggy09ContractTests(Iggy09ContractTests.Server server) : StoreContractTests, IClassFixture<Iggy09ContractTests.Server>
{
    private protected override IChannelStore Store => server.Store;

    public sealed class Server() : ImitatedStore("--release 0.9");
}

[Trait("Group", "processes")]
public sealed class Iggy09PreviewContractTests(Iggy09PreviewContractTests.Server server) : StoreContractTests, IClassFixture<Iggy09PreviewContractTests.Server>
{
    private protected override IChannelStore Store => server.Store;

    public sealed class Server() : ImitatedStore("--release 0.9-edge");
}

[Trait("Group", "processes")]
public sealed class Iggy09SingleContractTests(Iggy09SingleContractTests.Server server) : StoreContractTests, IClassFixture<Iggy09SingleContractTests.Server>
{
    private protected override IChannelStore Store => server.Store;

    public sealed class Server() : ImitatedStore("--release 0.9-edge --servers 1");
}
