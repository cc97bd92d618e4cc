using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Node;

namespace Chirps.Channels.Publishing;

/// <summary>A message that is being published to a channel.</summary>
internal sealed class OutgoingMessage
{
    private readonly TaskCompletionSource<SendResult> _result = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <param name="channel">The channel.</param>
    /// <param name="header">The metadata.</param>
    /// <param name="payload">The payload. Must not be modified.</param>
    /// <exception cref="ArgumentException">A text in the header does not have 1 to 255 bytes.</exception>
    public OutgoingMessage(string channel, in DurableHeader header, ReadOnlyMemory<byte> payload)
    {
        Channel = channel;
        Id = header.MessageId;
        OrderingKey = header.OrderingKey ?? header.Topic;
        Encoded = DurableCodec.ToIggy(header, payload);
        Bytes = payload.Length + header.HeaderBytes;
    }

    /// <summary>Creates a record of Chirps itself, for a channel with one partition.</summary>
    public OutgoingMessage(string channel, IggyMessage record)
    {
        Channel = channel;
        Id = DurableCodec.MessageIdOf(record.Id);
        OrderingKey = channel;
        Encoded = record;
        Bytes = record.Payload.Length + record.UserHeaders.Length;
    }

    public string Channel { get; }

    public Guid Id { get; }

    /// <summary>The key that determines the partition.</summary>
    public string OrderingKey { get; }

    /// <summary>The message as the server gets it.</summary>
    public IggyMessage Encoded { get; }

    /// <summary>The size of the payload and of the sender's headers.</summary>
    public int Bytes { get; }

    /// <summary>Whether the sender has set the id, and so may send the message again.</summary>
    public bool HasChosenId { get; init; }

    /// <summary>Why the message was not stored, for callers that report it.</summary>
    public Exception? Failure { get; set; }

    /// <summary>The number of its sends that are running or may have succeeded.</summary>
    public int UncertainSends { get; set; }

    public Task<SendResult> Result => _result.Task;

    /// <summary>That of the <see cref="Result"/>, which must have been set.</summary>
    public Outcome Outcome => _result.Task.Result.Outcome;

    /// <summary>Sets the result. Later calls have no effect.</summary>
    public void Complete(Outcome outcome, FailureReason reason = FailureReason.None, uint? partition = null, ulong? offset = null, bool isDuplicate = false)
        => _result.TrySetResult(new SendResult(outcome, Id, reason, offset, (int?)partition) { IsDuplicate = isDuplicate });
}
