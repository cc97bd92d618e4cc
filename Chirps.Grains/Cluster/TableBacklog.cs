namespace Chirps.Grains.Cluster;

/// <summary>The entries of the table that one other silo lacks. Sends them in pages until that silo has them, or is gone. Thread-safe.</summary>
internal sealed class TableBacklog(SiloAddress silo, SubscriptionTable table, ClusterView view, ClusterServiceClient client, Func<bool> isWanted)
{
    public const int PageBytes = 1024 * 1024;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Queue<string> _order = new();

    /// <summary>Whether the subscriptions of each key have changed. If so, Orleans did not ask that silo to start delivery, although it may have the entry, if its answer was only late.</summary>
    private readonly Dictionary<string, bool> _keys = new(StringComparer.Ordinal);
    private Func<IClusterService, Task>? _atEnd;
    private volatile bool _isSending;

    public bool IsEmpty => !_isSending;

    /// <param name="keys">The keys of the entries.</param>
    /// <param name="isChanged">Whether they have new or ended subscriptions.</param>
    /// <param name="atEnd">A call to make when the silo has them.</param>
    public void Add(IEnumerable<string> keys, bool isChanged = false, Func<IClusterService, Task>? atEnd = null)
    {
        lock (_gate)
        {
            foreach (var key in keys)
            {
                if (_keys.TryAdd(key, false))
                {
                    _order.Enqueue(key);
                }

                _keys[key] |= isChanged;
            }

            _atEnd ??= atEnd;
            if (!_isSending)
            {
                _isSending = true;
                Task.Run(SendAsync).Ignore();
            }
        }
    }

    private async Task SendAsync()
    {
        while (TakeCall() is { } call)
        {
            while (isWanted() && !await TryAsync(call))
            {
                await Task.Delay(_pause);
            }
        }
    }

    private async Task<bool> TryAsync(Func<IClusterService, Task> call)
    {
        try
        {
            return Array.Exists(view.Others, card => card.Silo.Equals(silo) && view.IsAlive(card)) && await CallingSilo.CallAsync(view.Self.Silo, () => call(client.At(silo))).WaitAsync(_timeout);
        }
        catch (Exception)
        {
            // It is too busy, or has ended.
            return false;
        }
    }

    private Func<IClusterService, Task>? TakeCall()
    {
        lock (_gate)
        {
            var (entries, changed, bytes) = (new List<SubscriptionEntry>(), new List<string>(), 0);
            while (bytes < PageBytes && _order.TryDequeue(out var key))
            {
                if (_keys.Remove(key, out var isChanged) && table.Find(key) is { } entry)
                {
                    entries.Add(entry);
                    changed.AddRange(isChanged ? [key] : []);
                    bytes += entry.Bytes;
                }
            }

            if (entries.Count > 0)
            {
                return service => service.CatchUp([.. entries], [.. changed]);
            }

            _keys.TrimExcess();
            _order.TrimExcess();
            _isSending = _atEnd is not null;
            return Interlocked.Exchange(ref _atEnd, null);
        }
    }
}
