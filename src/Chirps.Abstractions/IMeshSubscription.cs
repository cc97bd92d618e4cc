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

    /// <summary>
    /// Makes this subscription also receive the <see cref="MessageProfile.Control"/> and <see cref="MessageProfile.Ephemeral"/> messages of another topic. All its topics share one queue,
    /// so messages that a sender puts on one <see cref="SendOptions.Lane"/> keep their order across topics. Read <see cref="Announced"/> afterwards to wait for the other members.
    /// </summary>
    /// <param name="topic">The topic, taken literally. The handler gets each message once, also if the subscription has the topic already.</param>
    /// <returns>Dispose it to remove the topic. A topic that was added several times stays until each result is disposed.</returns>
    /// <exception cref="ArgumentException">The topic is not valid, is <c>*</c>, or is reserved for the nodes.</exception>
    /// <exception cref="NotSupportedException">This is a responder or a consumer.</exception>
    IDisposable AddTopic(string topic) => throw new NotSupportedException("Only a subscription from Subscribe or SubscribeMatching can have more topics.");
}
