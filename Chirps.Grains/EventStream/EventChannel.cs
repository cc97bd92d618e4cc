using Chirps.Grains.DurableStream;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Consumers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization;

namespace Chirps.Grains.EventStream;

/// <summary>
/// The channel of one stream provider in a silo. The silos read it as a consumer group, with the stream as the key of each message. So order, retries, dead letters, progress and the
/// moving of partitions are those of groups; see <c>docs/decisions/0017-a-group-reads-for-the-stream-provider.md</c>.
/// </summary>
internal sealed class EventChannel : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan _defaultRetention = TimeSpan.FromDays(7);

    /// <summary>All streams of a stopping silo wait for its slowest subscriber, so this is short. The next owner asks that subscriber how far it came.</summary>
    private static readonly TimeSpan _handoverTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long reading waits for the startup tasks of the silo. One of them may itself wait for an event.</summary>
    private static readonly TimeSpan _startupTimeout = TimeSpan.FromSeconds(30);

    private readonly CancellationTokenSource _stopping = new();
    private readonly IServiceProvider _services;
    private readonly ChirpsStreamProviderOptions _options;
    private readonly IggyBackendFactory _backends;
    private readonly DurableStreamOptions _durable;
    private readonly DurableWriter _writer;
    private readonly string _name;
    private IMeshSubscription? _consumer;

    public EventChannel(string provider, IServiceProvider services)
    {
        var backends = services.GetService<IggyBackendFactory>();
        var durable = services.GetService<DurableStreamOptions>();
        if (backends is null || durable is null)
        {
            throw new OrleansConfigurationException($"The stream provider '{provider}' needs a mesh node. Call silo.AddChirps() too.");
        }

        (_services, _backends, _durable) = (services, backends, durable);
        _options = services.GetOptionsByName<ChirpsStreamProviderOptions>(provider);
        _name = $"{DurableChannels.ProviderPrefix}{services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId}/{provider}";
        backends.Layouts[_name] = new ChannelLayout(_options.Partitions, _options.Retention ?? _defaultRetention, ReplacesRetention: _options.Retention is not null);
        _writer = new DurableWriter(durable, services);
        Adapter = new EventStreamAdapter(provider, services.GetRequiredService<Serializer>(), StoreAsync);
    }

    public EventStreamAdapter Adapter { get; }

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
    public void Dispose() => _stopping.Cancel();

    private async Task StartAsync(Task startupTasks)
    {
        var retry = _options.Retry?.ToRule(_backends.Reading.Log) ?? _durable.RetryRule;
        var classes = new ImplicitClasses(Adapter.Name, retry.Duration, _services);
        classes.WatchAsync(_stopping.Token).Ignore();
        _backends.Backend?.Use(); // the server starts meanwhile, and a startup task may wait for it
        await startupTasks.WaitAsync(_startupTimeout, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stopping.Token.ThrowIfCancellationRequested();
        var reader = new EventReader(new DeliveryServices(Adapter.Name, _name, _options, retry, classes, _services));

        // No limit of concurrency, because slow grains would use it up. Each partition limits its open messages.
        var settings = new ConsumerSettings(_name, DurableChannels.ProviderGroup, int.MaxValue, retry, (message, _, stop) => reader.HandleAsync(message, stop), reader.GivenUp)
        {
            HandoverTimeout = _handoverTimeout,
            PartitionChanged = reader.Forget,
            DeadLetterHeaders = reader.DeadLetterHeaders,
        };
        _consumer = _services.GetRequiredService<Mesh>().Consume(settings);
    }

    private async Task StopAsync(CancellationToken cancellationToken)
    {
        using var consumer = _consumer;
        await Task.Run(() => consumer?.DisposeAsync().AsTask(), CancellationToken.None).WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
