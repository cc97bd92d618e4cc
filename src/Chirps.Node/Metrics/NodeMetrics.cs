using Chirps.Engine.Membership;

namespace Chirps.Node.Metrics;

/// <summary>Publishes the current values of the parts of a node.</summary>
internal static class NodeMetrics
{
    /// <summary>Limits the number of series: a mesh whose nodes get new names at each start would fill a scrape with old ones.</summary>
    private const int DeadNamesMax = 100;

    /// <summary>Limits the number of series. During an upgrade there are two versions.</summary>
    private const int VersionsMax = 10;

    private static readonly string[] _queues = ["control_window", "control_waiting", "subscribers", "loop_inbox", "swim_gossip", "swim_outbox"];

    public static void Register(MetricTable table, NodeReadings node)
    {
        table.ObservedCounter("chirps.log.dropped", "{event}", "Log events that this process dropped while the application's logger was blocked.", null, [], static _ => LogQueue.Dropped);
        table.Gauge("chirps.membership.alive", "{member}", "Members considered alive.", () => node.Membership().Count(MemberStatus.Alive));
        table.Gauge("chirps.membership.suspect", "{member}", "Members under suspicion.", () => node.Membership().Count(MemberStatus.Suspect));
        table.Gauge("chirps.swim.node.state", "{member}", "Members by status.", MetricLabels.Of<MemberStatus>("status"), status => node.Membership().Count((MemberStatus)status));
        table.Gauge("swim.members.alive", "{member}", "Members considered alive.", () => node.Membership().Count(MemberStatus.Alive));
        table.Gauge("swim.members.suspect", "{member}", "Members under suspicion.", () => node.Membership().Count(MemberStatus.Suspect));
        table.Gauge("swim.members.dead", "{member}", "Members declared dead.", () => node.Membership().Count(MemberStatus.Dead));
        table.Gauge("chirps.member.dead", "{member}", "1 for each dead member, with its name in the label member; at most 100 of them.", ["member"], () => node.Membership().Members
            .Where(static member => member.Status == MemberStatus.Dead).Take(DeadNamesMax).Select(static member => (new[] { member.Id.ToString() }, 1L)));
        table.Gauge(
            "chirps.member.versions",
            "{member}",
            "Present members, by the version of Chirps that they run.",
            ["version"],
            () => MemberVersion.Count(node.Membership(), node.State()).Take(VersionsMax).Select(static one => (new[] { one.Version }, (long)one.Members)));
        table.Gauge("swim.local.health", "1", "How slow this node considers itself; 0 is healthy. It probes less often with each step.", () => node.Report().LocalHealth);
        table.Gauge("swim.incarnation", "1", "Incarnation of this node. It grows with each refutation.", () => node.Membership().Self.Incarnation.Value);
        table.Gauge("chirps.node.joined", "1", "1 once a seed has answered, or none is needed; 0 before that, and once the node leaves.", () => node.Report().Joined ? 1 : 0);
        table.Gauge("chirps.node.ready", "1", "1 when /readyz answers 200.", () => node.Health().IsReady ? 1 : 0);
        table.Gauge("chirps.loop.lag", "s", "How late the membership loop is; 0 while it is on time.", MetricLabels.None, _ => node.Health().LoopLag.TotalSeconds);
        table.Gauge("chirps.disk.free", "By", "Free space on the disk of the data directory.", MetricLabels.None, _ => node.DiskFree() ?? double.NaN);
        table.Gauge("chirps.transport.connections.active", "{connection}", "Open connections.", () => node.Report().Connections);
        table.Gauge("chirps.control.pending", "{message}", "Control messages that are not acknowledged yet.", () => node.Report().PendingControl);
        table.Gauge("chirps.queue.depth", "{item}", "Items that wait in the queues of this node.", MetricLabels.Of("queue", _queues), index => Depth(node, index));
        table.Gauge("chirps.subscriber.fill.ratio", "1", "Fill level of the fullest subscriber queue, from 0 to 1.", MetricLabels.None, _ => Fill(node.Subscriptions()));
        table.Gauge("chirps.interest.topics", "{topic}", "Different topics and patterns that this node has subscribed to.", node.InterestKeys);
        table.Gauge("chirps.interest.unknown", "{member}", "Present members whose subscriptions this node does not know. They get every message that it emits.", node.UnknownInterest);
        table.Gauge("chirps.state.keys", "{key}", "Key-values of all nodes that this node holds.", () => node.State().Sum(one => (long)one.Entries.Count));
        table.Gauge("chirps.state.nodes", "{node}", "Nodes with key-values.", () => node.State().Count);
        table.Gauge("chirps.streams.active", "{stream}", "Open byte streams with other nodes.", () => node.Streams());
        LinkMetrics.Register(table, node.Links);
        SwimMetrics.Register(table, node.Swim, node.RateLimited);
        TransportMetrics.Register(table, node.Transport);
    }

    private static double Depth(NodeReadings node, int index) => _queues[index] switch
    {
        "control_window" => node.Links().Sum(link => link.Lanes.Sum(lane => (double)lane.Unsettled)),
        "control_waiting" => node.Links().Sum(link => link.Lanes.Sum(lane => (double)lane.Waiting)),
        "subscribers" => node.Subscriptions().Sum(one => (double)one.Queued),
        "loop_inbox" => node.LoopInbox(),
        "swim_gossip" => node.Swim().GossipQueueLength,
        _ => node.Swim().OutboxLength,
    };

    private static double Fill(IReadOnlyList<SubscriptionReport> subscriptions)
        => subscriptions.Select(one => Math.Max((double)one.Queued / one.Capacity, (double)one.QueuedBytes / one.CapacityBytes)).DefaultIfEmpty().Max();
}
