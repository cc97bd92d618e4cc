using System.Collections.Concurrent;
using Chirps.Channels.Groups;
using Chirps.Channels.StreamSubscriptions;

namespace Chirps.Grains.EventStream;

/// <summary>Passes the messages of one partition to their streams, while this silo owns it. Thread-safe.</summary>
internal sealed class EventReader : IPartitionHandler
{
    /// <summary>Reading pauses when the deferred messages that are being delivered have this size.</summary>
    private const long HeldBytesMax = 32 * 1024 * 1024;

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _closed = new();
    private readonly PartitionStreams _streams;
    private (CancellationToken Claim, CancellationTokenSource? Source) _work;
    private Task? _synced;
    private long _heldBytes;

    public EventReader(DeliveryServices services, int partition, ulong next)
    {
        Services = services;
        History = new PartitionHistory(services, partition, next, _closed.Token);
        _streams = new PartitionStreams(this);
        Places = new PlaceWriter(services, _streams, _closed.Token);
        _ = services.Reading.GuardAsync("Storing the positions of subscribers", Places.RunAsync, _closed.Token);
        services.Registry.Records.Changed += OnChanged;
    }

    public DeliveryServices Services { get; }

    public PartitionHistory History { get; }

    public PlaceWriter Places { get; }

    /// <summary>The streams whose pumps may be ahead of the group, by the key of their messages.</summary>
    public ConcurrentDictionary<string, ActiveStream> Stalled { get; } = new();

    /// <summary>Completes when the subscriptions of all notices so far are known, also of those that a former owner has read.</summary>
    public Task Synced
    {
        get
        {
            lock (_gate)
            {
                return _synced = _synced is { IsFaulted: false } running ? running : Task.Run(() => Services.Registry.SyncAsync(_closed.Token));
            }
        }
    }

    public bool IsFull => Volatile.Read(ref _heldBytes) >= HeldBytesMax;

    /// <returns>Whether there is plenty of room.</returns>
    public bool Hold(int bytes) => Interlocked.Add(ref _heldBytes, bytes) <= HeldBytesMax / 4;

    public void Preview(IEnumerable<ConsumedMessage> messages)
    {
        var hasNotice = false;
        foreach (var message in messages)
        {
            if (message.Header?.Topic == EventStreamAdapter.NoticeTopic && StreamMessage.TryRead(Services.Serializer, message) is { } notice)
            {
                lock (_gate)
                {
                    (_synced, hasNotice) = (hasNotice ? _synced : null, true);
                }

                _streams.Find(notice.Stored.Stream)?.Invalidate();
            }

            var key = message.Header?.OrderingKey ?? "";
            History.Keys.Add(message.Offset, KeyIndex.HashOf(key));
            Stalled.GetValueOrDefault(key)?.Wake();
        }
    }

    public ValueTask<Task?> HandleAsync(ConsumedMessage message, CancellationToken cancellationToken)
    {
        var read = StreamMessage.Read(Services.Serializer, message);
        return _streams.Use(read.Stored.Stream).DeliverAsync(read, WorkToken(cancellationToken));
    }

    public Task SaveAsync() => Places.EndAsync();

    public void Dispose()
    {
        Services.Registry.Records.Changed -= OnChanged;
        _closed.Cancel();
        History.Dispose();
    }

    private void OnChanged(SubscriptionRecord record)
    {
        if (record is ExplicitRecord changed)
        {
            _streams.Find(changed.StreamId())?.Invalidate();
        }
    }

    /// <summary>Pumps outlast the attempts of the group, so they must also end with the partition.</summary>
    private CancellationToken WorkToken(CancellationToken claim)
    {
        lock (_gate)
        {
            if (_work.Source is null || _work.Claim != claim)
            {
                _work = (claim, CancellationTokenSource.CreateLinkedTokenSource(claim, _closed.Token));
            }

            return _work.Source.Token;
        }
    }
}
