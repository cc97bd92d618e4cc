using Chirps.Channels.Retries;

namespace Chirps.Channels.Groups;

/// <summary>The settings of a consumer of a channel.</summary>
/// <param name="Channel">The channel.</param>
/// <param name="Group">The group whose members share the messages.</param>
/// <param name="Concurrency">The maximum number of messages that this member handles at the same time.</param>
/// <param name="Retry">When a failed message is retried.</param>
/// <param name="Handle">Handles a message. The number is that of the attempt, starting at 1. Throws <see cref="UnreadableMessageException"/> if the message cannot be deserialized.</param>
/// <param name="GivenUp">Called for each message that is no longer retried, with the last error.</param>
internal sealed record ConsumerSettings(
    string Channel, string Group, int Concurrency, RetryRule Retry, Func<ConsumedMessage, int, CancellationToken, ValueTask>? Handle, Action<ConsumedMessage, Exception>? GivenUp)
{
    /// <summary>After how long <see cref="Handle"/> cancels the token of a handler; <see langword="null"/> for no limit.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>After how long a running handler is reported.</summary>
    public TimeSpan WarnAfter { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The time at which a new group begins; <see langword="null"/> for the oldest message.</summary>
    public DateTimeOffset? Start { get; init; }

    /// <summary>How long running handlers may delay the release of their partition.</summary>
    public required TimeSpan HandoverTimeout { get; init; }

    /// <summary>Returns whether the host stops, and so the consumer.</summary>
    public Func<bool> IsStopping { get; init; } = static () => false;

    /// <summary>
    /// If set, the member does not join a group that only other meshes read. Gets the names of the nodes that keep it out, or <see langword="null"/> once it has joined.
    /// </summary>
    public Action<string?>? OnKeptOut { get; init; }

    /// <summary>Replaces <see cref="Handle"/>. Gets a partition and the offset of the first message that its handler previews.</summary>
    public Func<int, ulong, IPartitionHandler>? OpenPartition { get; init; }
}

/// <summary>The exception that is thrown when a handler has probably failed only because its host stops. The attempt does not count.</summary>
internal sealed class StoppedHandlerException(Exception cause) : Exception(cause.Message, cause);
