using Orleans.Metadata;

namespace Chirps.Grains.EventStream;

/// <summary>Delivers the messages of one stream to all its subscribers. The group passes one message at a time, and a <see cref="RunAhead"/> may work beside it.</summary>
internal sealed class ActiveStream(DeliveryServices services, PartitionHistory history, QualifiedStreamId id) : IDisposable
{
    private readonly Lock _gate = new();
    private Subscriber[] _subscribers = [];

    /// <summary>The cluster for which the subscribers are known; <see langword="null"/> if they must be looked up.</summary>
    private MajorMinorVersion? _knownFor;
    private int _lookupsBegun;
    private int _lookupApplied;
    private RunAhead? _ahead;
    private bool _isClosed;

    public DeliveryServices Services => services;

    public PartitionHistory History => history;

    public QualifiedStreamId Id => id;

    /// <summary>The subscribers that failed in the last attempt.</summary>
    public Subscriber[] Failed { get; private set; } = [];

    /// <summary>Completes when all subscribers have handled a message, and throws the error of one that has not. Another attempt skips those that have.</summary>
    public async ValueTask DeliverAsync(StreamMessage message, CancellationToken cancellationToken)
    {
        Failed = [];
        var subscribers = await SubscribersAsync(message, cancellationToken);
        var delivery = new Fanout(subscribers, message, cancellationToken);

        // Also for a single explicit subscriber: a client that has ended must not delay the one that replaces it.
        if (subscribers is not [{ IsImplicit: true }] && await delivery.StalledAsync() is { Length: > 0 } stalled)
        {
            RunAheadOf(stalled, message.Offset, cancellationToken);
        }

        try
        {
            await delivery.Completion;
        }
        catch
        {
            Failed = [.. delivery.Unfinished.Select(static stall => stall.Subscriber)];
            throw;
        }

        EndRunAhead(message.Offset);
    }

    /// <summary>Tells the subscribers that have failed that their message is a dead letter now.</summary>
    public void GiveUp(ulong offset, Exception cause)
    {
        Array.ForEach(Failed, subscriber => subscriber.Skip(offset, cause));
        EndRunAhead(offset);
    }

    /// <summary>Returns the subscribers for a message. Each change of them is announced in the stream itself, so they need no lookup in between.</summary>
    public ValueTask<Subscriber[]> SubscribersAsync(StreamMessage message, CancellationToken cancellationToken)
    {
        var cluster = services.ClusterVersion;
        int lookup;
        lock (_gate)
        {
            if (message.Stored.Subscription is null && _knownFor == cluster)
            {
                return new(_subscribers);
            }

            (_knownFor, lookup) = (null, ++_lookupsBegun);
        }

        return LookUpAsync(cluster, lookup, cancellationToken);
    }

    /// <summary>Ends its work in the background, for good. A running delivery continues.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isClosed = true;
            EndRunAhead(ulong.MaxValue);
        }
    }

    private async ValueTask<Subscriber[]> LookUpAsync(MajorMinorVersion cluster, int lookup, CancellationToken cancellationToken)
    {
        var subscriptions = await services.SubscriptionsAsync(id, cancellationToken);
        lock (_gate)
        {
            if (lookup > _lookupApplied)
            {
                var known = _subscribers.ToDictionary(static one => one.Id);
                _subscribers = [.. subscriptions.Select(one => known.GetValueOrDefault(one.SubscriptionId) ?? new Subscriber(this, one))];
                (_knownFor, _lookupApplied) = (cluster, lookup);
            }

            return _subscribers;
        }
    }

    private void RunAheadOf(Stall[] stalled, ulong offset, CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            if (!_isClosed && _ahead?.ServesAllBut(stalled) != true)
            {
                _ahead?.Dispose();
                _ahead = new RunAhead(this, stalled, offset, cancellationToken);
            }
        }
    }

    /// <summary>Ends the run ahead if the group has caught up with it.</summary>
    private void EndRunAhead(ulong finished)
    {
        lock (_gate)
        {
            if (_ahead is { } ahead && ahead.Reached <= finished)
            {
                ahead.Dispose();
                _ahead = null;
            }
        }
    }
}
