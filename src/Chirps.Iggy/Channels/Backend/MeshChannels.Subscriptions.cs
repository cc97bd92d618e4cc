using System.Text;
using Chirps.Channels.Stores;
using Chirps.Channels.StreamSubscriptions;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;

namespace Chirps.Channels.Backend;

/// <content>The subscriptions of a stream provider. They are read from the store, so this node need not be a silo.</content>
internal sealed partial class MeshChannels
{
    public Task<SubscriptionReport> SubscriptionsAsync(string channel, string streamPrefix, int limit, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(streamPrefix);
        return limit < 1 ? throw new ArgumentException("limit: must be at least 1") : WithSubscriptionsAsync(channel, (log, _) => Task.FromResult(Report(log.Records)), cancellationToken);

        SubscriptionReport Report(SubscriptionSet records)
        {
            var selected = records.All().OfType<ExplicitRecord>().Where(one => one.Stream.StartsWith(streamPrefix, StringComparison.Ordinal)).ToList();
            var classes = records.Of<ClassRecord>(ClassRecord.NoStream).OrderBy(static one => $"{one.Class} {one.Cluster}", StringComparer.Ordinal)
                .Select(static one => new SubscriberClassReport(one.Class, one.Cluster, [.. one.Bindings.Split('\n').SelectMany(PatternIn)], one.AbsentSince));
            var first = selected.OrderBy(static one => one.Stream, StringComparer.Ordinal).Take(limit)
                .Select(static one => new ExplicitSubscriptionReport(one.Stream, one.Id, $"{one.Class}/{Encoding.UTF8.GetString(one.Key)}", one.Cluster));
            return new SubscriptionReport([.. classes], [.. first], selected.Count);
        }

        static IEnumerable<string> PatternIn(string property) => property.Split(".pattern=", 2).Skip(1).Select(Uri.UnescapeDataString);
    }

    public Task<int> RetireClassAsync(string channel, string grainClass, CancellationToken cancellationToken) => WithSubscriptionsAsync(channel, async (log, store) =>
    {
        var classes = log.Records.Of<ClassRecord>(ClassRecord.NoStream).ToLookup(static one => one.Class);
        if (!classes.Contains(grainClass))
        {
            throw new ChannelException(ChannelFault.Conflict, $"no class '{grainClass}' subscribes to channel '{channel}'.{Node.Similar.Hint(grainClass, classes.Select(static one => one.Key))}");
        }

        if (classes[grainClass].FirstOrDefault(static one => one.AbsentSince is null) is { } present)
        {
            throw new ChannelException(ChannelFault.Conflict, $"cluster '{present.Cluster}' has class '{grainClass}'. Replace its silos with ones that lack it first");
        }

        var ended = log.Records.Retire(grainClass);
        await log.SyncAsync(store, ended, cancellationToken).ConfigureAwait(false);
        return ended.Length - classes[grainClass].Count();
    }, cancellationToken);

    private Task<T> WithSubscriptionsAsync<T>(string channel, Func<SubscriptionLog, IChannelStore, Task<T>> use, CancellationToken cancellationToken)
    {
        CheckName(channel, "channel");
        if (!DurableChannels.IsOfProvider(channel))
        {
            throw new ArgumentException("channel: must be that of a stream provider, as in orleans/SERVICE/PROVIDER");
        }

        return DiscoverAndRequestAsync(async (backend, store) =>
        {
            _ = await store.DescribeAsync(channel, ExactEnds.None, cancellationToken).ConfigureAwait(false) ?? throw UnknownChannel(channel);
            using var log = new SubscriptionLog(backend.Reading, channel);
            await log.SyncAsync(store, [], cancellationToken).ConfigureAwait(false);
            return await use(log, store).ConfigureAwait(false);
        }, cancellationToken);
    }
}
