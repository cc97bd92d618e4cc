namespace Chirps;

/// <summary>Options of a consumer of a durable channel.</summary>
public sealed record ConsumeOptions
{
    /// <summary>The maximum number of messages that this node handles at the same time. Messages with the same key are always handled one after the other.</summary>
    /// <value>1.</value>
    public int Concurrency { get; init; } = 1;

    /// <summary>
    /// How long the handler may take for a message. Then its cancellation token is canceled, and if it stops, the message counts as failed.
    /// Without a limit, a handler that hangs stops the messages with the same key; <see langword="null"/> for none.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>How long running handlers may delay the handover of their partition to another member. Then their tokens are canceled, and the next member handles their messages again.</summary>
    /// <value>5 minutes.</value>
    public TimeSpan HandoverTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How a message is retried after its handler has thrown. Messages with other keys are handled in the meantime.</summary>
    /// <value>Retries for 10 minutes.</value>
    public RetryOptions Retry { get; init; } = new();

    /// <summary>Called for each message that is no longer retried. The message is already in the dead-letter channel, and the error is logged and counted.</summary>
    public Action<MeshMessage, Exception>? OnError { get; init; }
}
