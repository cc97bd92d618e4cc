using System.Collections.Concurrent;
using Chirps.Grains;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Tests.Cluster;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Streams;
using Orleans.TestingHost;

namespace Chirps.Tests.StreamProvider;

/// <summary>Silos and a client with two stream providers. The first silo hosts the durable server.</summary>
public class StreamCluster : IAsyncLifetime, IAsyncDisposable
{
    public const string Events = "events";
    public const string Others = "others";

    private readonly MeshFixture _mesh = new();
    private readonly string _seed = MeshFixture.ReservedAddress();
    private InProcessTestCluster? _stopped;

    public short Silos { get; init; } = 2;

    public string ServiceId { get; set; } = "bank";

    /// <summary>By default, each start has a new one.</summary>
    public string? ClusterId { get; set; }

    /// <summary>Another cluster whose mesh this one joins.</summary>
    public StreamCluster? Beside { get; init; }

    /// <summary>The start of the names of its nodes, if it is beside another cluster.</summary>
    public string Prefix { get; set; } = "m";

    /// <summary>Without these providers, the store starts only with the first durable message.</summary>
    public bool HasEvents { get; init; } = true;

    public bool MayHost { get; init; } = true;

    public Action<ChirpsStreamProviderOptions>? Options { get; set; }

    /// <summary>A durable server outside of the mesh.</summary>
    public string ServerUrl { get; set; } = "";

    public Action<ISiloBuilder>? Configure { get; set; }

    public Action<MeshOptions>? Node { get; init; }

    public Ledger Ledger { get; } = new();

    public InProcessTestCluster Orleans { get; private set; } = null!;

    public string Channel => $"orleans/{ServiceId}/{Events}";

    public IDurableChannels Channels => Orleans.Silos[0].ServiceProvider.GetRequiredService<IDurableChannels>();

    /// <summary>Removes a grain class from a silo.</summary>
    public static void Without<TGrain>(ISiloBuilder silo) => silo.Services.PostConfigure<GrainTypeOptions>(static grains => grains.Classes.Remove(typeof(TGrain)));

    /// <summary>Returns what gives silos one persistent storage for subscriptions.</summary>
    public static Action<ISiloBuilder> NewPubSubStore(string name = Events)
    {
        ConcurrentDictionary<string, (byte[] State, string Tag)> records = new();
        return silo => silo.Services.AddKeyedSingleton<IGrainStorage>(name, (services, _) => new PersistentStorage(records, services.GetRequiredService<Serializer>()));
    }

    public IAuditor Auditor(string key) => Orleans.Client.GetGrain<IAuditor>(key);

    public IAsyncStream<T> Stream<T>(StreamId id, string provider = Events) => Orleans.Client.GetStreamProvider(provider).GetStream<T>(id);

    public async Task PublishAsync(StreamId id, params int[] numbers)
    {
        foreach (var number in numbers)
        {
            await Stream<int>(id).OnNextAsync(number);
        }
    }

    public async Task<Inbox<T>> SubscribeAsync<T>(StreamId id, StreamSequenceToken? token = null, string? filter = null)
    {
        var inbox = new Inbox<T>();
        inbox.Handle = await Stream<T>(id).SubscribeAsync(inbox, token, filter);
        return inbox;
    }

    /// <summary>Waits until the provider has stored its progress behind all events.</summary>
    public Task DrainAsync() => MeshFixture.Eventually("the provider has no lag", async ()
        => (await Channels.LagAsync(Channel)).Any(static reader => reader is { Consumer: "orleans", Lag: 0 }));

    public async Task InitializeAsync()
    {
        var builder = new InProcessTestClusterBuilder(Silos);
        (builder.Options.ServiceId, builder.Options.ConfigureFileLogging) = (ServiceId, false);
        builder.Options.ClusterId = ClusterId ?? builder.Options.ClusterId;
        builder.ConfigureSilo((silo, orleans) =>
        {
            _mesh.Warnings.Watch(orleans.Services.AddSingleton(Ledger));
            orleans.AddStreamFilter<MultiplesFilter>(Events);
            AddProviders(orleans, silo.SiloName.Split('_')[^1]);
            Configure?.Invoke(orleans);
        });
        builder.ConfigureClient(AddProviders);
        Orleans = builder.Build();
        await Orleans.DeployAsync();
    }

    /// <summary>Stops all silos, the host of the server last, and starts new ones on their disks.</summary>
    /// <param name="repaired">A subscriber that no longer fails afterwards.</param>
    public async Task RestartAsync(Inbox<int>? repaired = null)
    {
        await StopAsync();
        repaired?.Handler = static _ => Task.CompletedTask;
        await InitializeAsync();
    }

    public async Task DisposeAsync()
    {
        _mesh.Warnings.BeginTeardown();
        await StopAsync();
        await _mesh.DisposeAsync();
    }

    async ValueTask IAsyncDisposable.DisposeAsync()
    {
        await DisposeAsync();
        GC.SuppressFinalize(this);
    }

    protected virtual void AddProviders(ISiloBuilder silo, string number)
    {
        var options = Beside?._mesh.Options(Prefix + number, Beside._seed) ?? _mesh.Options($"n{number}", _seed);
        (options.Backends.Iggy.Url, options.Backends.Iggy.Host) = (ServerUrl, MayHost);
        if (number == "0" && Beside is null)
        {
            (options.Mesh.ListenAddress, options.Mesh.Seeds.Nodes) = (_seed, []);
        }

        Node?.Invoke(options);
        silo.AddChirps(options);
        if (HasEvents)
        {
            silo.AddChirpsStreams(Events, Options).AddChirpsStreams(Others);
        }
    }

    protected virtual void AddProviders(IClientBuilder client) => client.AddChirpsStreams().AddChirpsStreams(Events).AddChirpsStreams(Others);

    public async Task StopAsync()
    {
        if (Interlocked.Exchange(ref _stopped, Orleans) == Orleans)
        {
            return;
        }

        await Orleans.StopClusterClientAsync();
        foreach (var silo in Orleans.GetActiveSilos().OrderByDescending(static silo => silo.Name, StringComparer.Ordinal).ToArray())
        {
            await Orleans.StopSiloAsync(silo);
        }

        await Orleans.DisposeAsync();
    }
}
