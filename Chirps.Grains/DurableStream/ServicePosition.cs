using Chirps.Grains.Cluster;
using Chirps.Grains.OrleansInternals;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>Where subscriptions without a token continue if no silo of their cluster has read the channel, as after a deployment with new names. Thread-safe.</summary>
/// <remarks>Every silo of the service copies its progress there. The first persistent subscription stores it before it exists, so that no crash can come in between.</remarks>
internal sealed class ServicePosition(IServiceProvider services) : IOutgoingGrainCallFilter
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(2);

    private DurableStreamOptions Options => field ??= services.GetRequiredService<DurableStreamOptions>();

    /// <summary>Returns whether explicit subscriptions outlast a stop of all silos.</summary>
    public static bool IsPersistent(IServiceProvider services) => SubscriptionStore.FindBelow(services, ChirpsStreams.DurableProvider) is not (null or MemoryGrainStorage);

    /// <returns><see langword="null"/> if the service has never read the channel.</returns>
    public static async Task<ulong[]?> LoadAsync(IChannelStore store, ChannelSummary channel, string? name, IReadOnlyList<ReaderRecord> records, CancellationToken cancellationToken)
        => records.Any(record => record.Name == name)
            ? await ChannelStart.StoredAsync(store, channel.Name, [name!], channel.Partitions, cancellationToken) ?? new ulong[channel.Partitions]
            : null;

    public Task Invoke(IOutgoingGrainCallContext context)
        => context.MethodName == RendezvousCalls.Register && context.Argument<QualifiedStreamId>().ProviderName == ChirpsStreams.DurableProvider ? SubscribeAsync(context) : context.Invoke();

    private async Task CreateAsync(IChannelStore store, PubSubSubscriptionState subscription, string service)
    {
        var channel = subscription.Stream.StreamId.GetKeyAsString()!;
        var records = await store.ListReadersAsync(channel, CancellationToken.None);

        // After a crash, a channel that no silo has read may begin at its start. The lead keeps that history from this subscription.
        string[] needed = Options.HasRead(records) ? [service] : [service, DurableChannels.LeadOf(subscription.SubscriptionId.Guid, Options.SiloReader)];
        var missing = needed.Except(records.Select(static record => record.Name)).ToArray();
        if (missing.Length > 0 && await store.DescribeAsync(channel, ExactEnds.All, CancellationToken.None) is { } state)
        {
            await Task.WhenAll(missing.Select(name => new ChannelPlace(state.Ends(), null).RecordAsync(store, channel, name)));
        }
    }

    private async Task SubscribeAsync(IOutgoingGrainCallContext context)
    {
        var (orleans, subscription) = (services.GetRequiredService<OrleansStreams>(), context.Subscription());
        if (Options.ServiceReader is { } name && context.SourceContext is { } grain && orleans.MissingForDurable is null && IsPersistent(services)
            && await orleans.StartOfAsync(grain, subscription.SubscriptionId) is null)
        {
            // Starts the store if the mesh has none, so that this silo records which channels are older.
            ServerSource.ServicesOf(Options.Server).Backend()?.Use();
            await Options.Source.TryAsync(store => CreateAsync(store, subscription, name), _timeout);
        }

        await context.Invoke();
    }
}
