namespace Chirps.SignalR.Remote;

/// <summary>The one subscription of a hub. Its groups and users are added to it as topics, so that all frames of a sender pass one queue and keep their order.</summary>
internal sealed class HubSubscription(IMesh mesh, HubTopics topics) : IDisposable
{
    /// <summary>Larger than the default, because it takes the bursts of all groups. The node's limit in bytes still applies.</summary>
    private const int QueuedFramesMax = 256 * 1024;

    private IMeshSubscription? _subscription;

    /// <summary>Subscribes with a pattern, which unlike a topic keeps no position at the durable server.</summary>
    public void Start(Action<MeshMessage<byte[]>> receive, Action<NodeId> missed) => _subscription = mesh.SubscribeMatching<byte[]>(
        topics.Hub,
        (_, message, _) =>
        {
            receive(message);
            return ValueTask.CompletedTask;
        },
        new SubscribeOptions { Capacity = QueuedFramesMax, OnMissed = missed });

    public IDisposable AddTopic(FrameKind kind, string name) => _subscription!.AddTopic(topics.Of(kind, name));

    /// <summary>Waits until the other members know the topics that were added so far. A node that has not joined does not wait, so that it serves its own clients.</summary>
    /// <param name="earlier">An earlier wait for the same topic, which is used again unless it has failed.</param>
    public Task<bool> AnnouncedAsync(Task<bool>? earlier)
    {
        if (earlier is { IsCompleted: false } or { Result: true })
        {
            return earlier;
        }

        return mesh.Joined.IsCompleted ? _subscription!.Announced : Task.FromResult(false);
    }

    public void Dispose() => _subscription?.Dispose();
}
