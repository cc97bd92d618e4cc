using Chirps.Grains.OrleansInternals;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>Gives a subscriber without a token the end of its channel as its position, while it subscribes. So its start does not depend on when a silo begins to read. Thread-safe.</summary>
internal sealed partial class TokenlessStart(IServiceProvider services) : IOutgoingGrainCallFilter
{
    private OrleansStreams Orleans => field ??= services.GetRequiredService<OrleansStreams>();

    private DurableStreamOptions Options => field ??= services.GetRequiredService<DurableStreamOptions>();

    private ReadServices Reading => ServerSource.ServicesOf(Options.Server);

    /// <summary>For a store that is starting or slow. The application's call must not time out.</summary>
    private TimeSpan Timeout => TimeSpan.FromSeconds(Math.Clamp(services.GetRequiredService<IOptions<SiloMessagingOptions>>().Value.ResponseTimeout.TotalSeconds / 3, 0.1, 10));

    /// <summary>Handles a grain on its own silo. It answers no call while it subscribes.</summary>
    public async Task Invoke(IOutgoingGrainCallContext context)
    {
        if (context is { MethodName: RendezvousCalls.Register, SourceContext: { } source }
            && context.Subscription() is { Stream.ProviderName: ChirpsStreams.DurableProvider } subscription
            && subscription.Stream.StreamId.GetNamespace() == ChirpsStreams.DurableNamespace && !subscription.Consumer.IsClient() && Orleans.MissingForDurable is null)
        {
            await BeginGrainAsync(source, subscription);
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
            await OrleansStreams.WaitForClientAsync(BeginClientAsync(await FindAsync(subscription)));
        }

        await context.Invoke();

        async Task BeginClientAsync(DurableBatch? start)
        {
            var hadPosition = await (start is null ? asking : Orleans.DeliverAsync(client, subscription, start, handshake: null)) is not null;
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

    private async Task BeginGrainAsync(IGrainContext source, PubSubSubscriptionState subscription)
    {
        if (await Orleans.StartOfAsync(source, subscription.SubscriptionId) is not null)
        {
            return;
        }

        if (await FindAsync(subscription) is not { } start)
        {
            Warn(subscription);
        }
        else if (source.GrainId == subscription.Consumer && OrleansStreams.ConsumerIn(source) is { } consumer)
        {
            await Orleans.DeliverAsync(consumer, subscription, start, handshake: null);
        }
    }

    /// <returns>A batch without messages, which only a subscriber without a position accepts; <see langword="null"/> without a store.</returns>
    private async Task<DurableBatch?> FindAsync(PubSubSubscriptionState subscription)
    {
        var service = !subscription.Consumer.IsClient() && ServicePosition.IsPersistent(services) ? Options.ServiceReader : null;
        ChannelPlace? end = null;
        using var limit = new CancellationTokenSource(Timeout);
        await Task.Run(RequestAsync).WaitAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return end is null ? null : DurableBatch.News(subscription.Stream, DurableToken.Behind(end.Positions, Options.SiloReader, end.Times));

        async Task RequestAsync()
        {
            if (service is not null)
            {
                // Starts the store if the mesh has none, so that this silo records which channels are older.
                Reading.Backend()?.Use();
            }

            await (Reading.Backend()?.WaitWhileConnectingAsync(limit.Token) ?? Task.CompletedTask);
            await Options.Source.TryAsync(ReadAsync, Timeout);
        }

        async Task ReadAsync(IChannelStore store)
        {
            end = await ChannelPlace.FindEndAsync(store, subscription.Stream.StreamId.GetKeyAsString()!) ?? ChannelPlace.Start;
            if (service is not null && end != ChannelPlace.Start && !limit.IsCancellationRequested)
            {
                await RecordAsync(store, subscription, service, end);
            }
        }
    }

    /// <summary>A grain's persistent subscription outlasts the activation that has its position.</summary>
    private async Task RecordAsync(IChannelStore store, PubSubSubscriptionState subscription, string service, ChannelPlace end)
    {
        var channel = subscription.Stream.StreamId.GetKeyAsString()!;
        var records = await store.ListReadersAsync(channel, CancellationToken.None);

        // After a crash, a channel that no silo has read may begin at its start. The lead keeps that history from this subscription.
        string[] needed = Options.HasRead(records) ? [service] : [service, DurableChannels.LeadOf(subscription.SubscriptionId.Guid, Options.SiloReader)];
        await Task.WhenAll(needed.Except(records.Select(static record => record.Name)).Select(name => end.RecordAsync(store, channel, name)));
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
