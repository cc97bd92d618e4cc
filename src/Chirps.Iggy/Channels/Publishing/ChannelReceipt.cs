using System.Text.Json.Serialization;
using Chirps.Node;

namespace Chirps.Iggy.Durable;

/// <summary>The result of publishing a message.</summary>
/// <param name="Outcome"><see cref="Node.Outcome.Persisted"/>, <see cref="Node.Outcome.Queued"/>, <see cref="Node.Outcome.Unknown"/> or <see cref="Node.Outcome.Rejected"/>.</param>
/// <param name="MessageId">The id of the message.</param>
/// <param name="Reason">The reason if the message was not stored.</param>
/// <param name="Partition">The partition that stores the message.</param>
/// <param name="Offset">The offset in that partition, if the server reports it. Iggy 0.8 and earlier do not.</param>
public readonly record struct ChannelReceipt(Outcome Outcome, Guid MessageId, FailureReason Reason = FailureReason.None, int? Partition = null, ulong? Offset = null)
{
    /// <inheritdoc cref="SendResult.IsDuplicate"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsDuplicate { get; init; }
}
