using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Grains.Cluster;
using Chirps.Iggy.Channels;
using Orleans.Storage;

namespace Chirps.Grains.DurableStream;

/// <summary>Where subscriptions without a token continue if no silo of their cluster has read the channel, as after a deployment with new names.</summary>
/// <remarks>Every silo of the service copies its progress there. The first persistent subscription stores it before it exists, so that no crash can come in between.</remarks>
internal static class ServicePosition
{
    /// <summary>Returns whether explicit subscriptions outlast a stop of all silos.</summary>
    public static bool IsPersistent(IServiceProvider services) => SubscriptionStore.FindBelow(services, ChirpsStreams.DurableProvider) is not (null or MemoryGrainStorage);

    /// <summary>Stores the first position of a service in a channel that exists, unless it is among the records. That is the end, which is requested if it is not given.</summary>
    public static async Task RecordAsync(IChannelStore store, string channel, string name, IReadOnlyList<ReaderRecord> records, ChannelPlace? end)
    {
        if (records.Any(record => record.Name == name))
        {
            return;
        }

        end ??= await ChannelPlace.FindEndAsync(store, channel);
        if (end is not null)
        {
            // Earlier subscriptions are owed all of a channel that was created while the service was stopped.
            var place = await SeenChannels.IsNewToAsync(store, channel, name) ? ChannelPlace.Start : end;
            await place.RecordAsync(store, channel, name);
        }
    }

    /// <returns><see langword="null"/> if the service has never read the channel.</returns>
    public static async Task<ulong[]?> LoadAsync(IChannelStore store, ChannelSummary channel, string? name, IReadOnlyList<ReaderRecord> records, CancellationToken cancellationToken)
        => records.Any(record => record.Name == name)
            ? await ChannelStart.StoredAsync(store, channel.Name, [name!], channel.Partitions, cancellationToken) ?? new ulong[channel.Partitions]
            : null;
}
