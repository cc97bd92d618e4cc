using System.Collections.Concurrent;
using Chirps.Channels.StreamSubscriptions;

namespace Chirps.Grains.EventStream;

/// <summary>Stores the places of a partition's pumps that stay apart from the group, with one write for all. Thread-safe.</summary>
internal sealed class PlaceWriter(DeliveryServices services, PartitionStreams streams, CancellationToken closed)
{
    private static readonly TimeSpan _period = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new(); // taken before the lock of a stream

    /// <summary>Each with whether it has been here for a period. Most streams stall only for a moment.</summary>
    private readonly ConcurrentDictionary<ActiveStream, bool> _watched = new();
    private readonly ChangeSignal _added = new();

    public void Watch(ActiveStream stream)
    {
        if (_watched.TryAdd(stream, false))
        {
            _added.Raise();
        }
    }

    public async Task RunAsync()
    {
        for (var added = _added.Next; ; added = _added.Next)
        {
            await (_watched.IsEmpty ? added.WaitAsync(closed) : Task.CompletedTask);
            await Task.Delay(_period, closed);
            await WriteAsync(isLast: false, closed);
        }
    }

    /// <summary>Makes the last attempt, for a limited time. If it fails, events are repeated.</summary>
    public async Task EndAsync()
    {
        using var limit = new CancellationTokenSource(_period);
        await WriteAsync(isLast: true, limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private Task WriteAsync(bool isLast, CancellationToken cancellationToken)
    {
        List<SubscriptionRecord> changes = [];
        lock (_gate)
        {
            foreach (var (stream, isLasting) in _watched.ToArray())
            {
                // First, so that a concurrent Watch is not undone.
                _watched.TryRemove(stream, out _);
                var stays = !(isLasting || isLast) || (streams.Find(stream.Id) == stream && stream.FindChanges(changes));
                if (stays)
                {
                    _watched[stream] = true;
                }
            }
        }

        return changes.Count == 0 ? Task.CompletedTask : services.Registry.WriteAsync(changes, cancellationToken);
    }
}
