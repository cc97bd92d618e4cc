namespace Chirps;

/// <summary>Options of a subscription.</summary>
public sealed record SubscribeOptions
{
    /// <summary>The maximum number of messages handled at the same time. With more than one, messages can be handled out of order.</summary>
    /// <value>1.</value>
    public int Concurrency { get; init; } = 1;

    /// <summary>
    /// The maximum number of messages that wait for the handler; <see langword="null"/> for <c>Limits:SubscriberQueue</c>.
    /// While the queue is full, sends fail with <see cref="SendFailure.SubscriberFull"/>.
    /// </summary>
    public int? Capacity { get; init; }

    /// <summary>
    /// How long the handler may take for a message. Then its cancellation token is canceled, and if it stops, the message counts as failed.
    /// Without a limit, a handler that hangs stops the subscription; <see langword="null"/> for none.
    /// </summary>
    /// <remarks>A handler of requests is also canceled at the deadline of the caller.</remarks>
    public TimeSpan? Timeout { get; init; }

    /// <summary>After how long a running handler is logged. While such handlers use all of <see cref="Concurrency"/> and messages wait, health is degraded.</summary>
    /// <value>1 minute.</value>
    public TimeSpan WarnAfter { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How a <see cref="MessageProfile.Durable"/> message is retried after its handler has thrown. Later messages wait in the meantime, unless <see cref="Concurrency"/> allows more.
    /// </summary>
    /// <value><see langword="null"/>: for 30 seconds from the first of consecutive failures. Then each message gets 8 attempts, until one succeeds.</value>
    public RetryOptions? Retry { get; init; }

    /// <summary>Called for each message that could not be deserialized, or whose handler threw and that is not retried again. The error is already logged and counted.</summary>
    public Action<MeshMessage, Exception>? OnError { get; init; }

    /// <summary>
    /// Called with a member that has emitted messages while it considered this node dead or did not know it, or could not deliver an emitted Control message here,
    /// for example during a pause, a partition or an overload. Also called if this subscription's queue was full for such a message.
    /// The messages are not sent again, so reload the data that they change.
    /// </summary>
    /// <remarks>Called on the thread pool, after that member has begun to send here again. The missed messages may have had other topics.</remarks>
    public Action<NodeId>? OnMissed { get; init; }
}
