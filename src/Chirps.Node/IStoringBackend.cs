using Chirps.Engine.Membership;

namespace Chirps.Node;

/// <summary>
/// A backend that stores messages and delivers them later: the target may be offline, or this node itself, and a broadcast is stored
/// once. Lives as long as its node.
/// </summary>
public interface IStoringBackend : IAsyncDisposable
{
    /// <summary>The name of the backend in the routes.</summary>
    string Name { get; }

    /// <summary>Whether the backend can accept messages now: its server is reachable, or its queue has room. Part of the node's readiness. Must be cheap and thread-safe.</summary>
    HealthCheck Health => new(Name, true, "ok");

    /// <summary>Whether it also gets messages for targets that this node has never seen, and rejects those that it does not know either.</summary>
    internal bool KnowsFormerMembers => false;

    /// <summary>Whether it still queues messages after <see cref="StopAsync"/>, until it is disposed.</summary>
    internal bool HasOutbox => false;

    /// <summary>Ends all that needs the node. Called once. A backend with an outbox is disposed later.</summary>
    internal ValueTask StopAsync() => DisposeAsync();

    /// <summary>Starts the backend. Called once, when the node runs. Returns at once.</summary>
    void Start();

    /// <summary>Stores a message for one known member.</summary>
    ValueTask<SendResult> SendAsync(MemberId target, ReadOnlyMemory<byte> payload, string topic, in SendSettings settings, CancellationToken cancellationToken);

    /// <summary>Stores a message for all members.</summary>
    ValueTask<SendResult> BroadcastAsync(ReadOnlyMemory<byte> payload, string topic, in SendSettings settings, CancellationToken cancellationToken);
}
