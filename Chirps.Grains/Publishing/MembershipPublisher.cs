using Chirps.Grains.Cluster;
using Chirps.Grains.MeshStream;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Grains;

/// <summary>Publishes membership changes to the stream <see cref="ChirpsStreams.Membership"/>, in order, as the observer of this Orleans cluster sees them.</summary>
internal sealed partial class MembershipPublisher(IMeshNode node, ClusterView view, ClusterLink link, MeshStreams streams, Losses losses, ILogger<MembershipPublisher> logger) : IPublisher
{
    public async Task RunAsync(CancellationToken stopping)
    {
        using var feed = node.WatchMembership();
        // The feed is opened first, so that it has the changes made while the silos synchronize.
        await link.Synced;
        await SharedFeed.RunAsync(view, feed.Changes, record => record.ToEvent(node), PublishAsync, stopping);
    }

    private async Task PublishAsync(List<MembershipEvent> events)
    {
        try
        {
            if (await streams.IsWantedAsync(ChirpsStreams.Membership))
            {
                await streams.AddLatestAsync(ChirpsStreams.Membership, [.. events.Select(one => one with { Version = SharedFeed.Number(view.Term, one.Version), Observer = view.Self.Node })]);
            }
        }
        catch (Exception exception) when (!SiloShutdown.Explains(exception))
        {
            losses.Count(LossCause.StreamFailed, events.Count);
            LogLost(logger, events.Count, exception);
        }
    }

    [LoggerMessage(4001, LogLevel.Error, "Lost {Count} membership events: the stream did not accept them. Subscribers see a gap in the versions")]
    private static partial void LogLost(ILogger logger, int count, Exception exception);
}
