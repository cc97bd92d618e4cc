namespace Chirps.Iggy.Durable;

/// <summary>A message that its reader has given up, and that waits to be resent or discarded.</summary>
/// <param name="Id">The id of the dead letter. A message that fails in two groups, or twice, has two dead letters with different ids.</param>
/// <param name="MessageId">The id of the message, as handlers see it.</param>
/// <param name="StoredAt">When the dead letter was stored, by the server's clock.</param>
/// <param name="Reader">The group, reader, node or subscription that gave the message up.</param>
/// <param name="Payload">The payload.</param>
public sealed record DeadLetterReport(Guid Id, Guid MessageId, DateTimeOffset StoredAt, string Reader, byte[] Payload)
{
    /// <summary>The ordering key; <see langword="null"/> if the sender has set none.</summary>
    public string? Key { get; init; }

    /// <summary>The headers that the sender has set.</summary>
    public IReadOnlyList<KeyValuePair<string, string>> Headers { get; init; } = [];

    /// <summary><c>refused</c>, <c>unanswered</c>, <c>unreadable</c> or <c>failed</c>; <see langword="null"/> if unknown.</summary>
    public string? Reason { get; init; }

    /// <summary>The node whose handler failed; <see langword="null"/> if unknown.</summary>
    public string? Node { get; init; }

    /// <summary>The number of attempts; <see langword="null"/> if unknown.</summary>
    public int? Attempts { get; init; }

    /// <summary>The type and the text of the exception, up to 255 bytes; <see langword="null"/> if unknown.</summary>
    public string? Error { get; init; }

    /// <summary>The exception with its stack trace, up to 8 KiB; <see langword="null"/> if unknown.</summary>
    public string? StackTrace { get; init; }
}

/// <summary>The waiting dead letters of one channel.</summary>
/// <param name="Channel">The dead-letter channel.</param>
/// <param name="Waiting">Their number. Above 1,000 it can include some that were resent or discarded.</param>
/// <param name="OldestStoredAt">When the oldest one was stored, by the server's clock.</param>
public sealed record DeadLetterCount(string Channel, long Waiting, DateTimeOffset OldestStoredAt);
