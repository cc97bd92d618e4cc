using System.Collections.Concurrent;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Stores;
using Chirps.Grains.OrleansInternals;
using Chirps.Iggy.Adapter;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>The adapter of durable streams: publishes, and creates the parts with which Orleans reads.</summary>
internal sealed class DurableAdapter(string name, DurableStreamOptions options, DurableStreamMetrics metrics, IServiceProvider services, ILoggerFactory loggers)
    : IQueueAdapterFactory, IQueueAdapter, IQueueAdapterCache
{
    private static readonly TimeSpan _firstCheckTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _firstCheckPause = TimeSpan.FromMilliseconds(5);

    private readonly HashRingBasedStreamQueueMapper _mapper = new(new HashRingStreamQueueMapperOptions { TotalQueueCount = options.Queues }, name);
    private readonly ConcurrentDictionary<QueueId, DurableCache> _caches = new();
    private readonly DurableWatch _watch = new(options, ServerSource.ServicesOf(options.Server, options.Time, loggers.CreateLogger(LogCategories.Readers)), loggers.CreateLogger<DurableReceiver>());
    private readonly ImplicitChannels _implicit = new(services, loggers.CreateLogger<DurableReceiver>());
    private readonly DurableWriter _writer = new(options, services);

    public string Name { get; } = name;

    public bool IsRewindable => true;

    public StreamProviderDirection Direction => StreamProviderDirection.ReadWrite;

    /// <summary>The caches of the queues that this silo serves.</summary>
    public IEnumerable<DurableCache> Caches => _caches.Select(static one => one.Value).Where(static cache => !cache.IsStopped);

    public DurableCache? CacheOf(StreamId stream) => _caches.GetValueOrDefault(_mapper.GetQueueForStream(stream));

    public Task<IQueueAdapter> CreateAdapter() => Task.FromResult<IQueueAdapter>(this);

    public IQueueAdapterCache GetQueueAdapterCache() => this;

    /// <summary>Creates the cache of a queue that this silo starts to serve. Orleans creates the receiver right after it.</summary>
    public IQueueCache CreateQueueCache(QueueId queueId)
    {
        var orleans = services.GetRequiredService<OrleansStreams>();
        var leads = new Leads(options, subscription => orleans.MissingForDurable is not null || orleans.IsImplicit.Call(subscription));
        return _caches[queueId] = new DurableCache(options, ServerSource.ServicesOf(options.Server), metrics, leads, _watch.CheckSoon);
    }

    public IStreamQueueMapper GetStreamQueueMapper() => _mapper;

    public Task<IStreamFailureHandler> GetDeliveryFailureHandler(QueueId queueId) => Task.FromResult<IStreamFailureHandler>(new DurableFailureHandler(
        () => _caches.GetValueOrDefault(queueId), new SilentClients(services, Name), services.GetService<HandlerLifeCycle>(), options, metrics, loggers.CreateLogger<DurableFailureHandler>()));

    public IQueueAdapterReceiver CreateReceiver(QueueId queueId)
        => new DurableReceiver(_caches[queueId], _watch, _implicit, services.GetRequiredService<SubscriptionReaders>(), _mapper, queueId, loggers.CreateLogger<DurableReceiver>());

    /// <summary>Publishes events. Completes when the server has stored all of them.</summary>
    /// <exception cref="DurablePublishException">Not all events were stored, or that is unknown.</exception>
    /// <exception cref="ArgumentException">The stream is not durable, an event is not a <see cref="DurableEntry"/>, there is a token, or a name is too long.</exception>
    public Task QueueMessageBatchAsync<T>(StreamId streamId, IEnumerable<T> events, StreamSequenceToken? token, Dictionary<string, object>? requestContext)
    {
        var entries = DurableEvents.ToEntries(streamId, events, token);
        return entries.Length == 0 ? Task.CompletedTask : WriteAsync(streamId.GetKeyAsString()!, entries);
    }

    /// <summary>Stops delivering, because the silo stops and deliveries would fail for that reason.</summary>
    public void Stop()
    {
        foreach (var (_, cache) in _caches)
        {
            cache.Stop();
        }
    }

    private async Task WriteAsync(string channel, DurableEntry[] entries)
    {
        await FirstCheckAsync(channel);
        await _writer.WriteAsync(channel, entries);
        _watch.CheckSoon();
    }

    /// <summary>Waits for the first check of a server. It separates messages from before the subscriptions of this silo from later ones.</summary>
    private async Task FirstCheckAsync(string channel)
    {
        if (options.Source.Store is null)
        {
            try
            {
                _ = await options.Source.PartitionsAsync(channel, CancellationToken.None); // starts the server if this is the first message
            }
            catch (StoreException)
            {
                // The writer waits for the server too, and reports the failure.
            }
        }

        var since = Environment.TickCount64;
        while (options.Source.Store is { } store
            && _caches.Values.Any(cache => !cache.HasChecked(store))
            && Environment.TickCount64 - since < _firstCheckTimeout.TotalMilliseconds)
        {
            await Task.Delay(_firstCheckPause);
        }
    }
}
