using ZiggyCreatures.Caching.Fusion;

namespace Chirps.Faults.Workloads;

/// <summary>
/// Each node removes one key in each time slot, which all processes have loaded shortly before. No key is removed twice or expires, so a missed notification leaves a stale entry.
/// </summary>
public sealed class CacheWorkload(Worker worker, IMesh mesh, IFusionCache cache) : Workload(worker, mesh)
{
    private const double SlotSeconds = 0.5;

    private static readonly FusionCacheEntryOptions _options = new(TimeSpan.FromDays(1)) { AllowBackgroundBackplaneOperations = false };

    private readonly HashSet<(string Owner, long Slot)> _loaded = [];
    private long _lastLoaded;
    private long _lastRemoved = Slot;

    private static long Slot => (long)(Clock.Now / SlotSeconds);

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.WhenAll(RepeatAsync(RemoveDueAsync), WatchAsync(stoppingToken));

    private async Task RemoveDueAsync()
    {
        while (_lastRemoved < Slot && !Worker.LoadEnded.IsCancellationRequested)
        {
            var began = Clock.Now;
            await cache.RemoveAsync($"{Worker.Node}/{++_lastRemoved}", _options);
            Worker.Record(new CacheRemoved(_lastRemoved, began));
        }
    }

    private async Task WatchAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            RecordEvictions();
            LoadNext();
            await Task.Delay(TimeSpan.FromSeconds(SlotSeconds / 2), stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void RecordEvictions()
    {
        foreach (var key in _loaded.Where(key => !cache.TryGet<string>($"{key.Owner}/{key.Slot}").HasValue).ToArray())
        {
            _loaded.Remove(key);
            Worker.Record(new CacheEvicted(key.Owner, key.Slot));
        }
    }

    private void LoadNext()
    {
        var next = Slot + 1;
        if (next == _lastLoaded || Worker.LoadEnded.IsCancellationRequested)
        {
            return;
        }

        // Also for dead members, which may only be cut off.
        _lastLoaded = next;
        foreach (var owner in Mesh.Members.Where(static member => member.State != MemberState.Left).Select(static member => member.Id.Value))
        {
            cache.GetOrSet($"{owner}/{next}", static _ => "", _options);
            _loaded.Add((owner, next));
            Worker.Record(new CacheLoaded(owner, next));
        }
    }
}
