using System.Security.Cryptography;
using System.Text;
using ZiggyCreatures.Caching.Fusion;
using ZiggyCreatures.Caching.Fusion.Backplane;

namespace Chirps.FusionCache.Backplane;

/// <summary>Emits the notifications of one cache to the instances that have a cache with the same channel.</summary>
internal sealed class MeshBackplane(IMesh mesh, FirstLevel firstLevel, FactoryLoads loads) : IFusionCacheBackplane, IDisposable
{
    private const int TopicHashBytes = 12;

    private readonly RecentChanges _changes = new(firstLevel);
    private Func<BackplaneMessage, ValueTask> _notify = static _ => default;
    private CacheSubscription? _subscription;
    private string _topic = "";

    // The synchronous methods wait directly for tasks of the mesh, which complete without the thread pool. An await in between would need it.
    public void Subscribe(BackplaneSubscriptionOptions options)
    {
        Open(options).Wait();
        options.ConnectHandler!(new BackplaneConnectionInfo(isReconnection: false));
    }

    public async ValueTask SubscribeAsync(BackplaneSubscriptionOptions options)
    {
        await Open(options).ConfigureAwait(false);
        await options.ConnectHandlerAsync!(new BackplaneConnectionInfo(isReconnection: false)).ConfigureAwait(false);
    }

    public void Unsubscribe() => Dispose();

    public ValueTask UnsubscribeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    public void Publish(BackplaneMessage message, FusionCacheEntryOptions options, CancellationToken token = default)
    {
        if (TryEmit(message, options) is { } emitting)
        {
            Task.WaitAny([emitting], token);
            Check(emitting.GetAwaiter().GetResult());
        }
    }

    public async ValueTask PublishAsync(BackplaneMessage message, FusionCacheEntryOptions options, CancellationToken token = default)
    {
        if (TryEmit(message, options) is { } emitting)
        {
            Check(await emitting.WaitAsync(token).ConfigureAwait(false));
        }
    }

    public void Dispose() => _subscription?.Dispose();

    /// <summary>A member that has missed a notification is told by the mesh. An exception would make FusionCache repeat it for all, or open its circuit breaker.</summary>
    private static void Check(EmitReceipt receipt)
    {
        if (receipt is { Accepted: 0, Failed: [{ Receipt.Reason: SendFailure.TooLarge or SendFailure.NoRoute or SendFailure.Stopping }] })
        {
            receipt.EnsureAccepted();
        }
    }

    /// <returns>Completes when the other instances notify this one, or cannot be reached.</returns>
    private Task<bool> Open(BackplaneSubscriptionOptions options)
    {
        Unsubscribe();

        // The name of a channel can be any text.
        _topic = $"fusioncache.{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(options.ChannelName!)), 0, TopicHashBytes)}";
        _notify = options.IncomingMessageHandlerAsync!;
        _subscription = new CacheSubscription(mesh, _topic, firstLevel, change =>
        {
            _changes.Add(change);
            return _notify(change);
        });
        return _subscription.Announced;
    }

    /// <returns>The receipt; <see langword="null"/> if the notification is about a load, or may be.</returns>
    private Task<EmitReceipt>? TryEmit(BackplaneMessage message, FusionCacheEntryOptions options)
    {
        if (firstLevel.HasSecond)
        {
            return message.Action == BackplaneMessageAction.EntrySet && _changes.IsOutdated(message) ? WithdrawAsync(message) : EmitAsync(message);
        }

        if (loads.IsAboutLoad(message))
        {
            ExpireIfChanged(message, message.Timestamp);
            return null;
        }

        return loads.TryHold(message, options, () => _ = EmitAsync(message), startedAt => ExpireIfChanged(message, startedAt)) ? null : EmitAsync(message);
    }

    /// <summary>With this time, FusionCache keeps an entry that has replaced the stored one.</summary>
    private static BackplaneMessage ExpiryOf(BackplaneMessage stored) => BackplaneMessage.CreateForEntryExpire("chirps", stored.CacheKey!, stored.Timestamp + 1);

    private void ExpireIfChanged(BackplaneMessage load, long startedAt)
    {
        if (_changes.MayHaveChanged(load, startedAt))
        {
            _ = _notify(ExpiryOf(load)).AsTask();
        }
    }

    /// <summary>Takes back a value that has reached the second level after its removal. Other instances may have read it there.</summary>
    private async Task<EmitReceipt> WithdrawAsync(BackplaneMessage stored)
    {
        try
        {
            // An entry that outlasts this expiry is newer, and has replaced the value in both levels.
            await _notify(ExpiryOf(stored)).ConfigureAwait(false);
            await firstLevel.ExpireSecondAsync(stored.CacheKey!).ConfigureAwait(false);
        }
        catch (Exception) when (_subscription!.HasEnded)
        {
            // The cache was disposed of meanwhile.
        }

        return await EmitAsync(ExpiryOf(stored)).ConfigureAwait(false);
    }

    /// <summary>Takes no token, because the change has happened.</summary>
    private Task<EmitReceipt> EmitAsync(BackplaneMessage message)
    {
        _changes.Add(message);
        return mesh.EmitAsync(BackplaneMessage.ToByteArray(message), MessageProfile.Control, _topic).AsTask();
    }
}
