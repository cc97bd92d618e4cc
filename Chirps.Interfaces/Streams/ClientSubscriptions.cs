using System.Collections.Concurrent;
using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>Subscribes a client again if the silos have lost or removed its subscriptions while it had no connection. Its observers know where to continue. Thread-safe.</summary>
internal sealed partial class ClientSubscriptions(IServiceProvider services, ILogger<ClientSubscriptions> log) : IOutgoingGrainCallFilter, IClusterConnectionStatusObserver, IDisposable
{
    /// <summary>Set in the request context of such a call.</summary>
    public const string RenewedKey = "chirps.renewed";

    /// <summary>A silo may be removing a subscription during the first check.</summary>
    private const int ChecksPerConnection = 2;

    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(5);

    private readonly HashSet<string> _providers = [.. services.GetServices<Provider>().Select(static provider => provider.Name)];

    /// <summary>Each has the number of outages before it was made.</summary>
    private readonly ConcurrentDictionary<Guid, (PubSubSubscriptionState State, int Outages)> _wanted = new();
    private readonly CancellationTokenSource _stopping = new();
    private int _outages;
    private int _connections;

    public static void AddTo(IServiceCollection services, string provider)
    {
        if (!services.Any(static service => service.ServiceType == typeof(Provider)))
        {
            services.AddSingleton<ClientSubscriptions>().AddSingleton<IClusterConnectionStatusObserver>(static built => built.GetRequiredService<ClientSubscriptions>());
            FilteredReferences.AddTo(
                services, OrleansTypes.Find(OrleansTypes.Rendezvous), static built => [.. built.GetServices<IOutgoingGrainCallFilter>(), built.GetRequiredService<ClientSubscriptions>()]);
        }

        services.AddSingleton(new Provider(provider));
    }

    /// <summary>Returns the error for a client that has no position when it subscribes again.</summary>
    public static Exception Missed(QualifiedStreamId stream) => new StreamEventDeliveryFailureException($"This client may have missed events of stream {stream} while it had no connection.");

    public async Task Invoke(IOutgoingGrainCallContext context)
    {
        if (context.MethodName == RendezvousCalls.Unregister && context.Argument<GuidId>() is { } ended)
        {
            _wanted.TryRemove(ended.Guid, out _);
        }

        var added = context.MethodName == RendezvousCalls.Register && RequestContext.Get(RenewedKey) is null ? context.Subscription() : null;
        await context.Invoke();
        if (added is not null && _providers.Contains(added.Stream.ProviderName) && added.Consumer.IsExternalClient())
        {
            _wanted[added.SubscriptionId.Guid] = (added, Volatile.Read(ref _outages));
        }
    }

    public void NotifyGatewayCountChanged(int currentNumberOfGateways, int previousNumberOfGateways, bool connectionRecovered)
    {
        // Orleans connects only for a call, so without the checks, a client that only listens would never return.
        var isLost = currentNumberOfGateways == 0;
        if ((isLost || currentNumberOfGateways > previousNumberOfGateways) && !_wanted.IsEmpty)
        {
            var connection = Interlocked.Increment(ref _connections);
            Task.Run(() => KeepCheckingAsync(connection, after: isLost ? _pause : TimeSpan.Zero)).Ignore();
        }
    }

    public void NotifyClusterConnectionLost() => Interlocked.Increment(ref _outages);

    public void Dispose() => _stopping.Cancel();

    private async Task KeepCheckingAsync(int connection, TimeSpan after)
    {
        await Task.Delay(after, _stopping.Token);
        var registry = OrleansTypes.PubSub(services, StreamPubSubType.ExplicitGrainBasedOnly);
        var options = new ParallelOptions { MaxDegreeOfParallelism = 16, CancellationToken = _stopping.Token };
        for (var checks = 0; checks < ChecksPerConnection && connection == Volatile.Read(ref _connections); await Task.Delay(_pause, _stopping.Token))
        {
            var checking = Parallel.ForEachAsync(_wanted.Values, options, (wanted, _) => CheckAsync(registry, wanted.State));
            await checking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            checks += checking.IsCompletedSuccessfully ? 1 : 0;
        }
    }

    private async ValueTask CheckAsync(IStreamPubSub registry, PubSubSubscriptionState wanted)
    {
        var (id, known) = (wanted.SubscriptionId.Guid, await registry.GetAllSubscriptions(wanted.Stream, wanted.Consumer));
        if (known.Exists(one => one.SubscriptionId == id) || !_wanted.ContainsKey(id))
        {
            return;
        }

        if (known.Exists(one => !_wanted.TryGetValue(one.SubscriptionId, out var other) || other.Outages == Volatile.Read(ref _outages)))
        {
            // The application has subscribed again by itself.
            _wanted.TryRemove(id, out _);
            return;
        }

        RequestContext.Set(RenewedKey, true);
        await registry.RegisterConsumer(wanted.SubscriptionId, wanted.Stream, wanted.Consumer, wanted.FilterData);
        LogRenewed(log, wanted.Stream);
        if (!_wanted.ContainsKey(id))
        {
            await registry.UnregisterConsumer(wanted.SubscriptionId, wanted.Stream);
        }
    }

    [LoggerMessage(4186, LogLevel.Information, "This client has subscribed to stream {Stream} again, because its subscription ended while it had no connection")]
    private static partial void LogRenewed(ILogger logger, QualifiedStreamId stream);

    private sealed record Provider(string Name);
}
