namespace Chirps.Grains.EventStream;

/// <summary>Keeps a grain's subscription from overtaking its earlier one in another cluster, whose backlog it gets if that cluster stops. Immutable.</summary>
internal sealed class Succession((Seat Earlier, Seat Later)[] pairs)
{
    private readonly ILookup<Seat, Seat> _earlier = pairs.ToLookup(static pair => pair.Later, static pair => pair.Earlier);
    private readonly ILookup<Seat, Seat> _later = pairs.ToLookup(static pair => pair.Earlier, static pair => pair.Later);

    /// <returns><see langword="null"/> if one cluster has made all subscriptions.</returns>
    public static Succession? Of(Seat[] seats)
    {
        var recorded = Array.FindAll(seats, static seat => seat is { IsClient: false, Subscription.Record: not null });
        if (Array.TrueForAll(recorded, seat => MakerOf(seat) == MakerOf(recorded[0])))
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
    public bool MustWait(Seat seat, StreamMessage head) => _earlier[seat].Any(earlier => !earlier.IsRemoved && seat.Subscription.Lineage.Start.IsAfter(head, earlier.Owed));

    /// <summary>Returns the pumps that may be waiting for this one.</summary>
    public IEnumerable<Seat> After(Seat seat) => _later[seat];

    private static (string, long) MakerOf(Seat seat) => (seat.Subscription.Record!.Cluster, seat.Subscription.Record.Run);
}
