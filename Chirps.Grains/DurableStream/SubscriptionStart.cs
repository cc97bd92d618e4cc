using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Grains.OrleansInternals;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Backend;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>Fixes the start of a subscription while it is made: its token, or else the end of its channel. So it does not depend on when a silo begins to read. Thread-safe.</summary>
internal sealed partial class SubscriptionStart(IServiceProvider services) : IOutgoingGrainCallFilter
{
    private const string LeadKey = "chirps.lead";
    private const string TokenKey = "chirps.token";
    private const string EndKey = "chirps.end";

    private OrleansStreams Orleans => field ??= services.GetRequiredService<OrleansStreams>();

    private DurableStreamOptions Options => field ??= services.GetRequiredService<DurableStreamOptions>();

    private ReadServices Reading => ServerSource.ServicesOf(Options.Server);

    /// <summary>The name of the <see cref="ServicePosition"/>, if subscriptions outlast a stop of all silos.</summary>
    private string? Service => ServicePosition.IsPersistent(services) ? Options.ServiceReader : null;

    /// <summary>For a store that is starting or slow. The application's call must not time out.</summary>
    private TimeSpan Timeout => TimeSpan.FromSeconds(Math.Clamp(services.GetRequiredService<IOptions<SiloMessagingOptions>>().Value.ResponseTimeout.TotalSeconds / 3, 0.1, 10));

    /// <summary>Returns the lead of the subscription that the current call adds, and removes it from the context of further calls.</summary>
    public static DurableToken? TakeLead() => Take(LeadKey);

    /// <summary>The same for its token. Orleans keeps it only in the activation, which may end before the agent has asked for it.</summary>
    public static DurableToken? TakeToken() => Take(TokenKey);

    /// <summary>The same for the end at which it begins without a token. That names the last messages, so it is not taken for a place in a channel that has started again.</summary>
    public static DurableToken? TakeEnd(Guid subscription) => Take(EndKey) is { } end && end.Reader == subscription.ToString() ? end : null;

    /// <summary>Handles a grain on its own silo. It answers no call while it subscribes.</summary>
    public async Task Invoke(IOutgoingGrainCallContext context)
    {
        if (context is { MethodName: RendezvousCalls.Register, SourceContext: { } source }
            && context.Subscription() is { Stream.ProviderName: ChirpsStreams.DurableProvider } subscription
            && subscription.Stream.StreamId.GetNamespace() == ChirpsStreams.DurableNamespace && !subscription.Consumer.IsClient() && Orleans.MissingForDurable is null)
        {
            var token = await Orleans.StartOfAsync(source, subscription.SubscriptionId);
            if (token is DurableToken { IsNamed: false })
            {
                await RecordServiceAsync(subscription.Stream.StreamId.GetKeyAsString()!);
            }

            var (end, lead) = token is null ? await BeginGrainAsync(source, subscription) : default;
            Put(EndKey, end is null ? null : DurableToken.Behind(end.Positions, subscription.SubscriptionId.Guid.ToString(), end.Times));
            Put(LeadKey, lead);
            Put(TokenKey, token as DurableToken);
        }

        await context.Invoke();
    }

    /// <summary>Handles the call of a client, which has no access to the store.</summary>
    public async Task RegisterClientAsync(IIncomingGrainCallContext context)
    {
        var (subscription, isRenewed) = (context.Subscription(), RequestContext.Remove(ClientSubscriptions.RenewedKey));
        var client = Orleans.ConsumerOf(subscription.Consumer);
        var asking = Orleans.AskAsync(client, subscription.SubscriptionId);
        await OrleansStreams.WaitForClientAsync(asking);
        if (asking is not { IsCompletedSuccessfully: true, Result: not null })
        {
            await OrleansStreams.WaitForClientAsync(BeginClientAsync(await FindEndAsync(subscription)));
        }

        await context.Invoke();

        async Task BeginClientAsync(ChannelPlace? start)
        {
            var hadPosition = await (start is null ? asking : PlaceAsync(client, subscription, start)) is not null;
            if (!hadPosition && isRenewed)
            {
                await Orleans.Report.Call(client, subscription.SubscriptionId, ClientSubscriptions.Missed(subscription.Stream));
            }
            else if (!hadPosition && start is null)
            {
                Warn(subscription);
            }
        }
    }

    /// <summary>Also removes a former value: an older agent leaves those of another subscription in the context of its handshake.</summary>
    private static void Put(string key, DurableToken? token)
    {
        _ = RequestContext.Remove(key);
        if (token is not null)
        {
            RequestContext.Set(key, token);
        }
    }

    private static DurableToken? Take(string key)
    {
        var token = RequestContext.Get(key) as DurableToken;
        _ = RequestContext.Remove(key);
        return token;
    }

    /// <summary>A subscription with a token gets its own reader only with its first message. Until then, it continues at the position of the service.</summary>
    private Task RecordServiceAsync(string channel) => Service is { } service
        ? TryAsync(async store => await ServicePosition.RecordAsync(store, channel, service, await store.ListReadersAsync(channel, CancellationToken.None), end: null))
        : Task.CompletedTask;

    /// <returns>Where the subscription begins, and the lead that was stored for it, if any.</returns>
    private async Task<(ChannelPlace? End, DurableToken? Lead)> BeginGrainAsync(IGrainContext source, PubSubSubscriptionState subscription)
    {
        if (Service is not null)
        {
            // Starts the store if the mesh has none, so that this silo records which channels are older.
            Reading.Backend()?.Use();
        }

        if (await FindEndAsync(subscription) is not { } end)
        {
            Warn(subscription);
            return default;
        }

        if (source.GrainId == subscription.Consumer && OrleansStreams.ConsumerIn(source) is { } consumer)
        {
            await PlaceAsync(consumer, subscription, end);
        }

        return (end, end == ChannelPlace.Start ? null : await RequestAsync(store => RecordAsync(store, subscription, end)));
    }

    /// <summary>Delivers a batch without messages, which only a subscriber without a position accepts.</summary>
    /// <returns>The position that it already had.</returns>
    private Task<object?> PlaceAsync(IAddressable consumer, PubSubSubscriptionState subscription, ChannelPlace end)
        => Orleans.DeliverAsync(consumer, subscription, DurableBatch.News(subscription.Stream, DurableToken.Behind(end.Positions, Options.SiloReader, end.Times)), handshake: null);

    private Task<ChannelPlace?> FindEndAsync(PubSubSubscriptionState subscription)
        => RequestAsync<ChannelPlace>(async store => await ChannelPlace.FindEndAsync(store, subscription.Stream.StreamId.GetKeyAsString()!) ?? ChannelPlace.Start);

    /// <summary>A grain's subscription outlasts the activation that has its position. A lead keeps older messages from it then.</summary>
    private async Task<DurableToken?> RecordAsync(IChannelStore store, PubSubSubscriptionState subscription, ChannelPlace end)
    {
        var channel = subscription.Stream.StreamId.GetKeyAsString()!;
        var records = await store.ListReadersAsync(channel, CancellationToken.None);
        if (Service is { } service)
        {
            await ServicePosition.RecordAsync(store, channel, service, records, end);
        }

        var shared = await store.ListProgressAsync(channel, end.Positions.Length, [Options.SiloReader], CancellationToken.None);
        if (!ChannelPlace.Of(shared[0]).IsBehind(end) || records.Count(static record => DurableChannels.SubscriptionOfLead(record.Name) is not null) >= Leads.StoredMax)
        {
            return null;
        }

        var lead = DurableChannels.LeadOf(subscription.SubscriptionId.Guid, Options.SiloReader);
        await end.RecordAsync(store, channel, lead);
        return DurableToken.Behind(end.Positions, lead);
    }

    /// <returns><see langword="null"/> if there is no store, or it has not answered in time.</returns>
    private async Task<T?> RequestAsync<T>(Func<IChannelStore, Task<T?>> request)
        where T : class
    {
        T? result = null;
        await TryAsync(async store => result = await request(store));
        return result;
    }

    private async Task TryAsync(Func<IChannelStore, Task> request)
    {
        await Task.Run(RunAsync).WaitAsync(Timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        async Task RunAsync()
        {
            await ServerSource.WaitWhileConnectingAsync(Options.Server);
            await Options.Source.TryAsync(request, Timeout);
        }
    }

    private void Warn(PubSubSubscriptionState subscription)
    {
        // In a mesh that has no store yet, the receiver reads all channels from their start.
        if (Reading.Backend() is not { IsOpen: false })
        {
            LogNoStart(Reading.Log, subscription.Stream.StreamId.GetKeyAsString()!);
        }
    }

    [LoggerMessage(4117, LogLevel.Warning,
        "A subscription to channel {Channel} was made without a token while the store is away. It may get older messages, or miss new ones if its silos stop before the store returns")]
    private static partial void LogNoStart(ILogger logger, string channel);
}
