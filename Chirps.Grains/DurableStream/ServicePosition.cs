using Chirps.Grains.Cluster;
using Chirps.Grains.OrleansInternals;
using Chirps.Iggy.Channels;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;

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
            ? await Task.WhenAll(Enumerable.Range(0, channel.Partitions).Select(async partition => await store.LoadProgressAsync(channel.Name, (uint)partition, name!, cancellationToken) ?? 0))
            : null;

    public Task Invoke(IOutgoingGrainCallContext context)
        => context.MethodName == RendezvousCalls.Register && context.Argument<QualifiedStreamId>().ProviderName == ChirpsStreams.DurableProvider ? SubscribeAsync(context) : context.Invoke();

    private static async Task CreateAsync(IChannelStore store, string channel, string name)
    {
        var exists = (await store.ListReadersAsync(channel, CancellationToken.None)).Any(record => record.Name == name);
        if (!exists && await store.DescribeAsync(channel, ExactEnds.All, CancellationToken.None) is { } state)
        {
            await Task.WhenAll(state.Partitions.Where(static one => one.End > 0).Select(one => store.StoreProgressAsync(channel, one.Id, name, one.End, CancellationToken.None)));
            await store.TryRegisterAsync(channel, ReaderKind.Unlisted, name, CancellationToken.None);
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
            await Options.Source.TryAsync(store => CreateAsync(store, subscription.Stream.StreamId.GetKeyAsString()!, name), _timeout);
        }

        await context.Invoke();
    }
}
