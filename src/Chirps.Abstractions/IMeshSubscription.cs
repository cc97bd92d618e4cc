namespace Chirps;

/// <summary>A handler subscribed to a topic.</summary>
/// <remarks>
/// <see cref="IDisposable.Dispose"/> stops immediately: it cancels the handler's token and drops queued messages. Dropped Durable messages are delivered again to the next subscription.
/// <see cref="IAsyncDisposable.DisposeAsync"/> accepts no new messages and returns when the queued ones are handled.
/// It waits for the handler, so do not await it there; call <see cref="IDisposable.Dispose"/> instead.
/// </remarks>
public interface IMeshSubscription : IDisposable, IAsyncDisposable
{
    /// <summary>The topic, or the pattern.</summary>
    string Topic { get; }

    /// <summary>
    /// Completes when the other members know of the subscription, so that it receives what they send with <see cref="IMesh.EmitAsync"/> from then on. Takes one round trip, and at most 5 seconds.
    /// </summary>
    /// <value>
    /// <see langword="false"/> if a member has not confirmed in time, or this node has not joined or has stopped. The announcement continues; read the property again for another wait.
    /// Always completed with <see langword="true"/> for responders and consumers, which receive no emitted messages.
    /// </value>
    Task<bool> Announced => Task.FromResult(true);
}
