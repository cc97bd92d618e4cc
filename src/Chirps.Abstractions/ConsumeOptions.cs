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

    /// <summary>After how long a running handler is logged. Health is degraded while such handlers use all of <see cref="Concurrency"/> and messages wait, or a key has failed for so long.</summary>
    /// <value>1 minute.</value>
    public TimeSpan WarnAfter { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>How long running handlers may delay the handover of their partition to another member. Then their tokens are canceled, and the next member handles their messages again.</summary>
    /// <value>5 minutes.</value>
    public TimeSpan HandoverTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How a message is retried after its handler has thrown. Messages with other keys are handled in the meantime.</summary>
    /// <value>Retries for 10 minutes.</value>
    public RetryOptions Retry { get; init; } = new();

    /// <summary>By how much an outage may extend the retries of a key. In an outage, at least ten keys of a member fail.</summary>
    /// <value><see langword="null"/>: 1 hour, or zero if <see cref="Retry"/> sets a duration below 10 minutes, or only a number of attempts.</value>
    public TimeSpan? OutageExtension { get; init; }

    /// <summary>Where the group begins if it is new. A group that has run before ignores it.</summary>
    /// <value>The oldest message.</value>
    public ConsumeStart Start { get; init; }

    /// <summary>Called for each message that is no longer retried. The message is already in the dead-letter channel, and the error is logged and counted.</summary>
    public Action<MeshMessage, Exception>? OnError { get; init; }
}
