using System.Collections.Concurrent;
using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>Subscribes a client again if the silos have lost or removed its subscriptions while it had no connection. Thread-safe.</summary>
/// <remarks>The observers of stored streams know where to continue. The silo tells the others that they may have missed events.</remarks>
internal sealed partial class ClientSubscriptions(IServiceProvider services, ILogger<ClientSubscriptions> log) : IOutgoingGrainCallFilter, IClusterConnectionStatusObserver, IDisposable
{
    /// <summary>Set in the request context of such a call.</summary>
    public const string RenewedKey = "chirps.renewed";

    /// <summary>A silo may be removing a subscription during the first check.</summary>
    private const int ChecksPerConnection = 2;

    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(5);

    private readonly HashSet<string> _providers = [.. services.GetServices<Provider>().Select(static provider => provider.Name)];

    private readonly ConcurrentDictionary<Guid, Wanted> _wanted = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly SemaphoreSlim _turn = new(1);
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
            _wanted[added.SubscriptionId.Guid] = new Wanted(added, Volatile.Read(ref _outages));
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
            // One check at a time: the first call of a check makes a connection, which starts the next one.
            await _turn.WaitAsync(_stopping.Token);
            var checking = Parallel.ForEachAsync(_wanted.Values, options, (wanted, _) => CheckAsync(registry, wanted));
            await checking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _turn.Release();
            checks += checking.IsCompletedSuccessfully ? 1 : 0;
        }
    }

    private async ValueTask CheckAsync(IStreamPubSub registry, Wanted wanted)
    {
        var (state, id) = (wanted.State, wanted.State.SubscriptionId.Guid);
        var known = await registry.GetAllSubscriptions(state.Stream, state.Consumer);
        var outages = Volatile.Read(ref _outages);
        var isKnown = known.Exists(one => one.SubscriptionId == id);

        // The events of the mesh are not stored, so an outage can lose some even if the subscription has lasted.
        var hasGap = state.Stream.ProviderName == ChirpsStreams.Provider && wanted.RenewedAfter != outages;
        if ((isKnown && !hasGap) || !_wanted.ContainsKey(id))
        {
            return;
        }

        if (!isKnown && known.Exists(one => !_wanted.TryGetValue(one.SubscriptionId, out var other) || other.MadeAfter == outages))
        {
            // The application has subscribed again by itself.
            _wanted.TryRemove(id, out _);
            return;
        }

        RequestContext.Set(RenewedKey, true);
        await registry.RegisterConsumer(state.SubscriptionId, state.Stream, state.Consumer, state.FilterData);
        wanted.RenewedAfter = outages;
        if (!isKnown)
        {
            LogRenewed(log, state.Stream);
        }

        if (!_wanted.ContainsKey(id))
        {
            await registry.UnregisterConsumer(state.SubscriptionId, state.Stream);
        }
    }

    [LoggerMessage(4186, LogLevel.Information, "This client has subscribed to stream {Stream} again, because its subscription ended while it had no connection")]
    private static partial void LogRenewed(ILogger logger, QualifiedStreamId stream);

    private sealed record Provider(string Name);

    /// <param name="State">The subscription.</param>
    /// <param name="MadeAfter">The number of outages before the application made it.</param>
    private sealed record Wanted(PubSubSubscriptionState State, int MadeAfter)
    {
        /// <summary>The number of outages before it was last registered.</summary>
        public int RenewedAfter { get; set; } = MadeAfter;
    }
}
