namespace Chirps.Grains.EventStream;

/// <content>Keeps one pump for each subscription. Each change of them is announced in the stream itself, so they need no lookup in between.</content>
internal sealed partial class ActiveStream
{
    private Task? _lookup;
    private int _changes;

    /// <summary>The <see cref="_changes"/> and the <see cref="SubscriberClasses.Version"/> for which the pumps are right.</summary>
    private (int Changes, int Classes) _knownFor = (-1, -1);

    /// <summary>Reports that the subscriptions have changed. A new one must not wait for a subscriber that holds up the group.</summary>
    public void Invalidate()
    {
        Interlocked.Increment(ref _changes);
        if (_head is { } head)
        {
            Task.Run(() => RefreshAsync(head.Token).AsTask()).Ignore();
        }
    }

    /// <summary>Completes when the pumps reflect all changes before this call.</summary>
    public async ValueTask RefreshAsync(CancellationToken cancellationToken)
    {
        var (changes, classes) = (Volatile.Read(ref _changes), Services.Classes.Version);
        while (LookupFor(changes, classes) is { } lookup)
        {
            await lookup.WaitAsync(cancellationToken);
        }
    }

    private Task? LookupFor(int changes, int classes)
    {
        lock (_gate)
        {
            if (_lookup is { IsCompleted: true })
            {
                _lookup = null;
            }

            var isKnown = _knownFor.Changes >= changes && _knownFor.Classes >= classes;
            return isKnown ? null : _lookup ??= Task.Run(LookUpAsync);
        }
    }

    private async Task LookUpAsync()
    {
        var changes = Volatile.Read(ref _changes);
        await reader.Synced;
        var (classes, stream) = (Services.Classes.Version, new QualifiedStreamId(Services.Provider, id));
        Subscription[] found = [.. await Services.Explicit.FindAsync(stream), .. await Services.Classes.FindImplicitAsync(stream)];
        lock (_gate)
        {
            Apply(found);
            _knownFor = (changes, classes);
        }

        Stall();
    }

    private void Apply(Subscription[] found)
    {
        var former = _seats.Where(static seat => !seat.IsRemoved).ToDictionary(static seat => seat.Subscription.Lineage);
        var seats = new List<Seat>();
        foreach (var subscription in found.DistinctBy(static one => one.Lineage))
        {
            var isNew = !former.Remove(subscription.Lineage, out var seat);
            seats.Add(seat ??= new Seat(this, subscription));
            seat.Subscription = subscription;
            if (isNew && _head is { IsOpen: true })
            {
                Join(seat);
            }
        }

        foreach (var ended in _seats.Except(seats))
        {
            ended.IsRemoved = true;
            Set(ended, PumpState.Passed);
        }

        _seats = [.. seats];
        _succession = Succession.Of(_seats);
    }
}
