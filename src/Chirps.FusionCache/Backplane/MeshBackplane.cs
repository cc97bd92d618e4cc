using System.Security.Cryptography;
using System.Text;
using ZiggyCreatures.Caching.Fusion;
using ZiggyCreatures.Caching.Fusion.Backplane;

namespace Chirps.FusionCache.Backplane;

/// <summary>Emits the notifications of one cache to the instances that have a cache with the same channel.</summary>
internal sealed class MeshBackplane(IMesh mesh, FirstLevel firstLevel, FactoryLoads loads) : IFusionCacheBackplane, IDisposable
{
    private const int TopicHashBytes = 12;

    private CacheSubscription? _subscription;
    private string _topic = "";

    public void Subscribe(BackplaneSubscriptionOptions options) => SubscribeAsync(options).AsTask().GetAwaiter().GetResult();

    public async ValueTask SubscribeAsync(BackplaneSubscriptionOptions options)
    {
        Unsubscribe();

        // The name of a channel can be any text.
        _topic = $"fusioncache.{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(options.ChannelName!)), 0, TopicHashBytes)}";
        _subscription = new CacheSubscription(mesh, _topic, firstLevel, options.IncomingMessageHandlerAsync!);
        await _subscription.AnnounceAsync().ConfigureAwait(false);
        await options.ConnectHandlerAsync!(new BackplaneConnectionInfo(isReconnection: false)).ConfigureAwait(false);
    }

    public void Unsubscribe() => Dispose();

    public ValueTask UnsubscribeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    public void Publish(BackplaneMessage message, FusionCacheEntryOptions options, CancellationToken token = default) => PublishAsync(message, options, token).AsTask().GetAwaiter().GetResult();

    public async ValueTask PublishAsync(BackplaneMessage message, FusionCacheEntryOptions options, CancellationToken token = default)
    {
        if (loads.IsAboutLoad(message))
        {
            return;
        }

        // The change has happened, so the token ends only the wait.
        var emitting = mesh.EmitAsync(BackplaneMessage.ToByteArray(message), MessageProfile.Control, _topic, cancellationToken: CancellationToken.None);
        var receipt = await emitting.AsTask().WaitAsync(token).ConfigureAwait(false);

        // A member that has missed it is told by the mesh. An exception would make FusionCache repeat it for all, or open its circuit breaker.
        if (receipt is { Accepted: 0, Failed: [{ Receipt.Reason: SendFailure.TooLarge or SendFailure.NoRoute or SendFailure.Stopping }] })
        {
            receipt.EnsureAccepted();
        }
    }

    public void Dispose() => _subscription?.Dispose();
}
