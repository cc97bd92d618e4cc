using System.Threading.Channels;
using ZiggyCreatures.Caching.Fusion.Backplane;

namespace Chirps.FusionCache.Backplane;

/// <summary>Passes notifications to a cache, and clears its first level whenever some may be missing.</summary>
internal sealed class CacheSubscription : IDisposable
{
    private static readonly TimeSpan _announcePause = TimeSpan.FromSeconds(1);

    private readonly IMeshSubscription _subscription;
    private readonly CancellationTokenSource _ended = new();

    /// <summary>The reason for the next clearing, which also covers the gaps that are found until it begins.</summary>
    private readonly Channel<string> _gaps = Channel.CreateBounded<string>(1);

    public CacheSubscription(IMesh mesh, string topic, FirstLevel firstLevel, Func<BackplaneMessage, ValueTask> notify)
    {
        var options = new SubscribeOptions
        {
            OnMissed = sender => ReportGap($"{sender} could not deliver messages"),
            OnError = (message, _) => ReportGap($"a notification of {message.From} failed"),
        };

        // Unlike a topic, a pattern keeps no position at the durable server.
        _subscription = mesh.SubscribeMatching<byte[]>(topic, (bytes, _, _) => PassOnAsync(bytes, notify), options);
        _ = MemberLosses.WatchAsync(mesh, topic, ReportGap, _ended.Token);
        _ = ClearAfterGapsAsync(firstLevel, notify);
        Announced = mesh.Joined.IsCompleted ? _subscription.Announced : Task.FromResult(false);
        _ = AnnounceLaterAsync();
    }

    /// <summary>Completes when the other instances notify this one. A node that cannot reach them works alone, and clears what it has cached once it can.</summary>
    public Task<bool> Announced { get; }

    public bool HasEnded => _ended.IsCancellationRequested;

    public void Dispose()
    {
        _subscription.Dispose();
        _ended.Cancel();
    }

    private async ValueTask PassOnAsync(byte[] bytes, Func<BackplaneMessage, ValueTask> notify)
    {
        try
        {
            await notify(BackplaneMessage.FromByteArray(bytes)).ConfigureAwait(false);
        }
        catch (Exception) when (HasEnded)
        {
            // The cache was disposed of meanwhile.
        }
    }

    private void ReportGap(string reason) => _gaps.Writer.TryWrite(reason);

    private async Task AnnounceLaterAsync()
    {
        if (await Announced.ConfigureAwait(false))
        {
            return;
        }

        while (!await _subscription.Announced.ConfigureAwait(false))
        {
            await Task.Delay(_announcePause, _ended.Token).ConfigureAwait(false);
        }

        ReportGap("it was created before all members could be reached");
    }

    private async Task ClearAfterGapsAsync(FirstLevel firstLevel, Func<BackplaneMessage, ValueTask> notify)
    {
        await foreach (var reason in _gaps.Reader.ReadAllAsync(_ended.Token).ConfigureAwait(false))
        {
            // FusionCache logs the failures of its second level. They must not prevent the next clearing.
            await firstLevel.ClearAsync(reason, notify, _ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
