using Chirps.Engine.Membership;
using Chirps.Engine.Wire;

namespace Chirps.Node.Metrics;

/// <summary>Publishes the counters of the membership engine under the names of the gossip-membership documentation.</summary>
internal static class SwimMetrics
{
    private static readonly MetricLabels _kinds = MetricLabels.Of<MessageKind>("kind");

    public static void Register(MetricTable table, Func<SwimCounters> counters, Func<long> rateLimited)
    {
        void Count(string name, string unit, string description, Func<SwimCounters, long> read)
            => table.ObservedCounter(name, unit, description, null, [], _ => read(counters()));

        Count("swim.gossip.sent", "{datagram}", "Gossip datagrams sent.", swim => swim.Sent(MessageKind.Gossip));
        Count("swim.pings.sent", "{datagram}", "Pings sent, including those on behalf of other members.", swim => swim.PingsSent);
        Count("swim.acks.sent", "{datagram}", "Acknowledgements sent.", swim => swim.AcksSent);
        Count("swim.ping.requests.sent", "{datagram}", "Requests to helpers to ping a silent member.", swim => swim.PingRequestsSent);
        Count("swim.nacks.sent", "{datagram}", "Reports to other members that a ping on their behalf got no answer.", swim => swim.NacksSent);
        Count("swim.probe.failures", "{probe}", "Probes that ended without any acknowledgement.", swim => swim.ProbesFailed);
        Count("swim.gossip.rounds", "{round}", "Gossip rounds in which there was something to send.", swim => swim.GossipRounds);
        Count("swim.anti.entropy.sent", "{datagram}", "Summaries and parts of the member table sent.", swim => swim.Sent(MessageKind.TableSummary) + swim.Sent(MessageKind.AntiEntropy));
        Count("swim.anti.entropy.rounds", "{round}", "Exchanges of the whole member table started.", swim => swim.AntiEntropyRounds);
        Count("swim.healing.attempts", "{attempt}", "Attempts to reach a dead member, to detect the end of a partition.", swim => swim.HealingAttempts);
        Count("swim.merges.new", "{member}", "Members that were not known before.", swim => swim.MergesNew);
        Count("swim.merges.applied", "{fact}", "Received reports that changed what this node knows about a member.", swim => swim.MergesApplied);
        Count("swim.merges.stale", "{fact}", "Received reports about a member that were outdated.", swim => swim.MergesStale);
        Count("swim.refutations", "{rumour}", "Accusations against this node that it refuted.", swim => swim.Refutations);
        Count("swim.confirmations", "{suspicion}", "Confirmations by other members that shortened a suspicion.", swim => swim.Confirmations);
        Count("swim.verdicts.withheld", "{probe}", "Failed probes without an accusation, because this process itself was late.", swim => swim.VerdictsWithheld);
        Count("swim.deaths.declared", "{member}", "Members this node itself declared dead.", swim => swim.DeathsDeclared);
        Count("swim.datagrams.sent", "{datagram}", "Membership datagrams sent.", swim => swim.DatagramsSent);
        Count("swim.datagrams.received", "{datagram}", "Membership datagrams accepted.", swim => swim.DatagramsReceived);
        Count("swim.late.timers", "{event}", "Protocol timers that fired so late that no member was accused.", swim => swim.LateTimers);
        table.ObservedCounter("swim.messages.sent", "{datagram}", "Membership datagrams sent, by kind.", _kinds, index => counters().Sent((MessageKind)(index + 1)));
        table.ObservedCounter("swim.messages.received", "{datagram}", "Membership datagrams accepted, by kind.", _kinds, index => counters().Received((MessageKind)(index + 1)));
        table.ObservedCounter("swim.sent", "By", "Bytes of membership datagrams sent, by kind, without the overhead of the carrier.", _kinds, index => counters().SentBytes((MessageKind)(index + 1)));
        table.ObservedCounter(
            "swim.received",
            "By",
            "Bytes of membership datagrams accepted, by kind, without the overhead of the carrier.",
            _kinds,
            index => counters().ReceivedBytes((MessageKind)(index + 1)));
        table.ObservedCounter("swim.rate.limited", "{packet}", "Packets dropped by the rate limits for one peer, for unknown senders, or for all packets.", MetricLabels.None, _ => rateLimited());
        table.ObservedCounter(
            "swim.decode.faults",
            "{datagram}",
            "Datagrams that could not be read, by reason.",
            MetricLabels.Of<DecodeFault>("reason", skipped: 1),
            index => counters().Rejected((DecodeFault)(index + 1)));
        table.ObservedCounter(
            "swim.drops",
            "{event}",
            "Membership datagrams, reports and events that were dropped, by reason.",
            MetricLabels.Of<DropReason>("reason"),
            index => counters().Dropped((DropReason)index));
    }
}
