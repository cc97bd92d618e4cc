using Chirps.Grains;
using Chirps.Iggy.Durable;
using Chirps.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Configuration;
using Orleans.Streams;
using Orleans.Streams.Core;
using Orleans.TestingHost;

namespace Chirps.Tests.StreamProvider;

public enum SubscriberKind
{
    Grain,
    Client,
    HostedService,
    StatelessWorker,
}

/// <summary>A test cluster as users make it, with all three providers. An event gets three attempts.</summary>
public sealed class SuiteCluster : IAsyncLifetime, IAsyncDisposable
{
    private TestMesh _mesh = null!;

    public InProcessTestCluster Orleans { get; private set; } = null!;

    public Ledger Ledger { get; } = new();

    public static async Task<SuiteCluster> StartAsync(short silos, bool hasPubSubStore = false)
    {
        var cluster = new SuiteCluster();
        await cluster.DeployAsync(silos, hasPubSubStore ? StreamCluster.NewPubSubStore("PubSubStore") : null);
        return cluster;
    }

    public Task InitializeAsync() => DeployAsync(silos: 2, storage: null);

    /// <summary>Subscribes to a stream, by default a new one.</summary>
    public async Task<SuiteSubscriber> SubscribeAsync(string provider, SubscriberKind kind, string? stream = null)
    {
        var subscriber = new SuiteSubscriber(this, provider, kind, stream ?? Guid.NewGuid().ToString("N"));
        await subscriber.SubscribeAsync();
        return subscriber;
    }

    /// <summary>Also subscribes another grain to the same stream.</summary>
    public async Task<(SuiteSubscriber Subscriber, Inbox<int> Witness)> SubscribeWithWitnessAsync(string provider, SubscriberKind kind)
    {
        var subscriber = await SubscribeAsync(provider, kind);
        return (subscriber, (await SubscribeAsync(provider, SubscriberKind.Grain, subscriber.Stream)).Inbox);
    }

    /// <summary>Counts the dead letters of a stream. Those of <see cref="StreamCluster.Events"/> are all in one channel.</summary>
    public async Task<ulong> DeadLettersAsync(string provider, string stream)
    {
        var channel = provider == StreamCluster.Events ? $"orleans/{Orleans.Options.ServiceId}/{provider}" : stream;
        return (await Orleans.Silos[0].ServiceProvider.GetRequiredService<IDurableChannels>().FindAsync(channel + ChirpsStreams.DeadLetterSuffix))?.Messages ?? 0;
    }

    public async Task DisposeAsync()
    {
        await Orleans.DisposeAsync();
        _mesh.Dispose();
    }

    ValueTask IAsyncDisposable.DisposeAsync() => new(DisposeAsync());

    private async Task DeployAsync(short silos, Action<ISiloBuilder>? storage)
    {
        var builder = new InProcessTestClusterBuilder(silos) { Options = { ConfigureFileLogging = false } };
        builder.ConfigureSilo((_, silo) =>
        {
            storage?.Invoke(silo);
            silo.AddChirpsStreams(StreamCluster.Events, static options => options.Retry = new RetryOptions { AttemptsMax = 3 }).Services.AddSingleton(Ledger);
        });
        builder.ConfigureClient(static client => client
            .AddChirpsStreams(StreamCluster.Events)
            .Configure<GatewayOptions>(static gateways => gateways.GatewayListRefreshPeriod = TimeSpan.FromSeconds(1)));
        _mesh = builder.AddChirps(static options => options.Backends.Iggy.StreamRetry.AttemptsMax = 3);
        Orleans = builder.Build();
        await Orleans.DeployAsync();
        await _mesh.JoinedAsync();
    }
}

/// <summary>One subscriber of one stream. A hosted service runs in the last silo, and the first one publishes.</summary>
public sealed record SuiteSubscriber(SuiteCluster Cluster, string Provider, SubscriberKind Kind, string Stream)
{
    public string Name { get; } = $"{Kind} of {Provider} {Guid.NewGuid():N}";

    public Inbox<int> Inbox => Cluster.Ledger.Of(Name);

    public ISuiteGrain Grain => Cluster.Orleans.Silos[0].ServiceProvider.GetRequiredService<IGrainFactory>()
        .GetGrain<ISuiteGrain>(Name, (Kind == SubscriberKind.Grain ? typeof(SuiteGrain) : typeof(SuiteWorker)).FullName);

    private IStreamProvider? Streams => Kind switch
    {
        SubscriberKind.Client => Cluster.Orleans.Client.GetStreamProvider(Provider),
        SubscriberKind.HostedService => Cluster.Orleans.Silos[^1].ServiceProvider.GetRequiredKeyedService<IStreamProvider>(Provider),
        _ => null,
    };

    public Task SubscribeAsync() => Streams is { } streams ? NumberStreams.Of(Provider).SubscribeAsync(streams, Stream, Inbox) : Grain.Subscribe(Provider, Stream);

    public Task UnsubscribeAsync() => Streams is { } streams ? NumberStreams.Of(Provider).UnsubscribeAsync(streams, Stream) : Grain.Unsubscribe(Provider, Stream);

    public async Task PublishAsync(params int[] numbers)
    {
        foreach (var number in numbers)
        {
            await NumberStreams.Of(Provider).PublishAsync(Cluster.Orleans.Silos[0].ServiceProvider, Stream, (byte)number);
        }
    }
}

public interface ISuiteGrain : IGrainWithStringKey
{
    Task Subscribe(string provider, string stream);

    Task Unsubscribe(string provider, string stream);

    /// <summary>Returns the number of its subscriptions.</summary>
    Task<int> Count(string provider, string stream);

    Task Deactivate();
}

public sealed class SuiteGrain(Ledger ledger) : SuiteGrainBase(ledger);

[StatelessWorker(1)]
public sealed class SuiteWorker(Ledger ledger) : SuiteGrainBase(ledger);

public abstract class SuiteGrainBase(Ledger ledger) : Grain, ISuiteGrain, IStreamSubscriptionObserver
{
    private Inbox<int> Inbox => ledger.Of(this.GetPrimaryKeyString());

    public Task Subscribe(string provider, string stream) => NumberStreams.Of(provider).SubscribeAsync(this.GetStreamProvider(provider), stream, Inbox);

    public Task Unsubscribe(string provider, string stream) => NumberStreams.Of(provider).UnsubscribeAsync(this.GetStreamProvider(provider), stream);

    public Task<int> Count(string provider, string stream) => NumberStreams.Of(provider).CountAsync(this.GetStreamProvider(provider), stream);

    public Task Deactivate()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => NumberStreams.Of(handleFactory.ProviderName).ResumeAsync(handleFactory, Inbox);
}
