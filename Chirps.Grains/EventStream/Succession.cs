namespace Chirps.Grains.EventStream;

/// <summary>Keeps a grain's subscription from overtaking its earlier one in another cluster, whose backlog it gets if that cluster stops. Immutable.</summary>
internal sealed class Succession((Pump Earlier, Pump Later)[] pairs)
{
    private readonly ILookup<Pump, Pump> _earlier = pairs.ToLookup(static pair => pair.Later, static pair => pair.Earlier);
    private readonly ILookup<Pump, Pump> _later = pairs.ToLookup(static pair => pair.Earlier, static pair => pair.Later);

    /// <returns><see langword="null"/> if one cluster has made all subscriptions.</returns>
    public static Succession? Of(Pump[] pumps)
    {
        var recorded = Array.FindAll(pumps, static pump => pump is { IsClient: false, Subscription.Record: not null });
        if (Array.TrueForAll(recorded, pump => MakerOf(pump) == MakerOf(recorded[0])))
        {
            return null;
        }

        var found = from earlier in recorded
                    join later in recorded on ClusterRuns.PurposeOf(earlier.Subscription.Record!) equals ClusterRuns.PurposeOf(later.Subscription.Record!)
                    where MakerOf(earlier) != MakerOf(later) && earlier.Subscription.Lineage.Start.Sequence < later.Subscription.Lineage.Start.Sequence
                    select (earlier, later);
        return new Succession([.. found]);
    }

    /// <summary>Whether an earlier subscription is still owed messages from before the start of this one.</summary>
    public bool MustWait(Pump pump, StreamMessage head) => _earlier[pump].Any(earlier => !earlier.IsRemoved && pump.Subscription.Lineage.Start.IsAfter(head, earlier.Owed));

    /// <summary>Returns the pumps that may be waiting for this one.</summary>
    public IEnumerable<Pump> After(Pump pump) => _later[pump];

    private static (string, long) MakerOf(Pump pump) => (pump.Subscription.Record!.Cluster, pump.Subscription.Record.Run);
}
