using Chirps.Channels.Groups;
using Chirps.Channels.Steering;
using Chirps.Channels.Stores;
using Chirps.Grains.DurableStream;
using Chirps.Grains.OrleansInternals;
using Chirps.Iggy.Backend;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization;

namespace Chirps.Grains.EventStream;

/// <summary>
/// The channel of one stream provider in a silo. The silos read it as a consumer group, with the stream as the key of each message. So progress and the moving of partitions are
/// those of groups; see <c>docs/contributors/decisions/0017-a-group-reads-for-the-stream-provider.md</c>.
/// </summary>
internal sealed class EventChannel : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan _defaultRetention = TimeSpan.FromDays(7);

    /// <summary>All streams of a stopping silo wait for its slowest subscriber, so this is short. The next owner asks that subscriber how far it came.</summary>
    private static readonly TimeSpan _handoverTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long reading waits for the startup tasks of the silo. One of them may itself wait for an event.</summary>
    private static readonly TimeSpan _startupTimeout = TimeSpan.FromSeconds(30);

    /// <summary>How long the start waits until other silos know the classes of this silo.</summary>
    private static readonly TimeSpan _introductionTimeout = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _ended = new();
    private readonly IServiceProvider _services;
    private readonly IggyBackendFactory _backends;
    private readonly DurableWriter _writer;
    private readonly string _name;
    private readonly Lazy<DeliveryServices> _delivery;
    private IMeshSubscription? _consumer;

    public EventChannel(string provider, IServiceProvider services)
    {
        var backends = services.GetService<IggyBackendFactory>();
        var durable = services.GetService<DurableStreamOptions>();
        if (backends is null || durable is null)
        {
            throw new OrleansConfigurationException($"The stream provider '{provider}' needs a mesh node. Call silo.AddChirps() too.");
        }

        if (services.GetRequiredService<OrleansStreams>().MissingForProvider is { } member)
        {
            throw OrleansTypes.Unsupported($"Stream provider '{provider}'", member);
        }

        (_services, _backends) = (services, backends);
        var options = services.GetOptionsByName<ChirpsStreamProviderOptions>(provider);
        _name = $"{DurableChannels.ProviderPrefix}{services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId}/{provider}";
        backends.Layouts[_name] = new ChannelLayout(options.Partitions, options.Retention ?? _defaultRetention, ReplacesRetention: options.Retention is not null);
        _writer = new DurableWriter(durable, services);
        Adapter = new EventStreamAdapter(provider, services.GetRequiredService<Serializer>(), StoreAsync);
        _delivery = new(() => new DeliveryServices(provider, _name, options.Retry?.ToRule(backends.Reading.Log) ?? durable.RetryRule, services, _ended.Token));
    }

    public EventStreamAdapter Adapter { get; }

    public DeliveryServices Delivery => _delivery.Value;

    public OpenCalls OpenCalls => field ??= _backends.Reading.CallsOf(_name, DurableChannels.ProviderGroup);

    public SubscriptionCalls Calls => field ??= new(Delivery, Adapter, _writer);

    /// <inheritdoc cref="DurableWriter.WriteAsync" />
    public Task StoreAsync(DurableEntry entry)
    {
        var limit = _backends.Backend?.PayloadBytesMax;
        return entry.Payload.Length > limit
            ? Task.FromException(new DurablePublishException($"The events have {entry.Payload.Length} bytes, and Chirps:Limits:DurableBytes allows {limit}.", mayHaveBeenStored: false))
            : _writer.WriteAsync(_name, [entry]);
    }

    public void Participate(ISiloLifecycle lifecycle)
    {
        // Startup tasks run beside everything else of stage Active.
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var starting = Task.CompletedTask;
        lifecycle.Subscribe<EventChannel>(ServiceLifecycleStage.Active, Begin, _ => _stopping.CancelAsync());
        lifecycle.Subscribe<EventChannel>(ServiceLifecycleStage.Active + 1, Finish);

        // Grains may unsubscribe while they are deactivated.
        lifecycle.Subscribe<EventChannel>(ServiceLifecycleStage.ApplicationServices + 1, static _ => Task.CompletedTask, _ => _ended.CancelAsync());
        _services.GetRequiredService<StreamStop>().AddBefore(StopAsync);

        Task Begin(CancellationToken cancellationToken)
        {
            starting = Task.Run(() => StartAsync(started.Task), cancellationToken);
            return Task.CompletedTask;
        }

        Task Finish(CancellationToken cancellationToken)
        {
            started.TrySetResult();
            return starting.WaitAsync(cancellationToken);
        }
    }

    /// <inheritdoc cref="MeshNodeService.Dispose" />
    public void Dispose()
    {
        _stopping.Cancel();
        _ended.Cancel();
    }

    private async Task StartAsync(Task startupTasks)
    {
        _backends.Backend?.Use(); // the server starts meanwhile, and a startup task may wait for it
        Delivery.Registry.RunAsync(_stopping.Token).Ignore();
        await startupTasks.WaitAsync(_startupTimeout, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (Delivery.Peers.Current.Silos.Length > 0)
        {
            await Delivery.Registry.Loaded.WaitAsync(_introductionTimeout, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        _stopping.Token.ThrowIfCancellationRequested();

        // The calls have their own limit, and each partition limits the messages in its memory.
        _consumer = _services.GetRequiredService<Mesh>().Consume(new ConsumerSettings(_name, DurableChannels.ProviderGroup, int.MaxValue, Delivery.Retry, Handle: null, GivenUp: null)
        {
            HandoverTimeout = _handoverTimeout,
            IsStopping = Delivery.LifeCycle.AreServicesEnding,
            OnKeptOut = Delivery.Outsiders.Follow,
            OpenPartition = (partition, next) => new EventReader(Delivery, partition, next),
        });
    }

    private async Task StopAsync(CancellationToken cancellationToken)
    {
        using var consumer = _consumer;
        await Task.Run(() => consumer?.DisposeAsync().AsTask(), CancellationToken.None).WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_delivery.IsValueCreated)
        {
            Delivery.Peers.Withdraw();
        }
    }
}
