namespace Chirps;

/// <summary>A handler subscribed to a topic.</summary>
/// <remarks>
/// <see cref="IDisposable.Dispose"/> stops immediately: it cancels the handler's token and drops queued messages. Dropped Durable messages are delivered again to the next subscription.
/// <see cref="IAsyncDisposable.DisposeAsync"/> accepts no new messages and returns when the queued ones are handled. It waits for the handler, so do not await it there; call <see cref="IDisposable.Dispose"/> instead.
/// </remarks>
public interface IMeshSubscription : IDisposable, IAsyncDisposable
{
    /// <summary>The topic.</summary>
    string Topic { get; }
}
