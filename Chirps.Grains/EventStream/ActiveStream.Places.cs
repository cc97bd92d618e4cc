using Chirps.Channels.StreamSubscriptions;

namespace Chirps.Grains.EventStream;

/// <content>The records of the pumps that are behind the group or ahead of it. A grain that is activated again may not know its position.</content>
internal sealed partial class ActiveStream
{
    /// <summary>The offset after the last head.</summary>
    private ulong _groupNext;
    private long _version;

    private SubscriptionSet Records => Services.Registry.Records;

    /// <summary>Returns where a former owner has left a subscription.</summary>
    public PumpPlace? Load(Seat seat)
    {
        if (Records.Find(id.ToString(), IdOf(seat)) is not PositionRecord stored)
        {
            return null;
        }

        reader.Places.Watch(this);
        return new PumpPlace(new EventPosition(stored.Sequence, stored.Index), stored.Until);
    }

    /// <summary>Records the progress of a rewind, which is stored later.</summary>
    public void Note(Seat seat, PumpPlace? place)
    {
        lock (_gate)
        {
            seat.Place = place ?? seat.Place;
        }
    }

    /// <summary>Stores a place at once.</summary>
    public Task StoreAsync(Seat seat, PumpPlace place, CancellationToken cancellationToken)
    {
        PositionRecord? change;
        lock (_gate)
        {
            seat.Place = place;
            change = ChangeOf(seat, id.ToString(), isForced: true);
        }

        reader.Places.Watch(this);
        return Services.Registry.WriteAsync([change!], cancellationToken);
    }

    /// <summary>Adds the records that bring the log up to date.</summary>
    /// <returns>Whether there may be further changes.</returns>
    public bool FindChanges(List<SubscriptionRecord> changes)
    {
        var stream = id.ToString();
        lock (_gate)
        {
            var (apart, stored) = (Array.FindAll(_seats, seat => seat.Place?.Until >= _groupNext), Records.Of<PositionRecord>(stream));

            // An end wins over its own version, and not over a later place.
            var ends = stored.Where(record => record.Until < _groupNext).Select(static record => record.End() with { Version = record.Version });
            changes.AddRange(apart.Select(seat => ChangeOf(seat, stream, isForced: false)).OfType<SubscriptionRecord>().UnionBy(ends, static record => record.Id));
            return apart.Length > 0 || stored.Length > 0 || _head is { IsStalled: true };
        }
    }

    private static Guid IdOf(Seat seat) => DerivedId.Of($"rewind {seat.Subscription.Lineage.Origin}");

    /// <summary>It sets the version, so that the order of the writes does not matter.</summary>
    private PositionRecord? ChangeOf(Seat seat, string stream, bool isForced)
    {
        var (next, until) = seat.Place!.Value;
        var wanted = new PositionRecord(stream, IdOf(seat), next.Sequence, next.Index, until);
        var stored = Records.Find(stream, wanted.Id);
        _version = Math.Max(Services.Time.GetUtcNow().UtcTicks, Math.Max(_version, stored?.Version ?? 0) + 1);
        return isForced || stored is null || stored with { Version = 0 } != wanted ? wanted with { Version = _version } : null;
    }
}
