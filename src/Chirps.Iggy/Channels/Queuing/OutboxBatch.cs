using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.Queuing;

/// <summary>Consecutive messages of the outbox. Valid until it is disposed.</summary>
/// <param name="buffer">The buffer that contains the messages.</param>
/// <param name="messages">The messages; empty if all in this range have left.</param>
/// <param name="next">The position after them.</param>
internal sealed class OutboxBatch(WireBuffer buffer, IReadOnlyList<OutboxMessage> messages, ulong next) : IDisposable
{
    public IReadOnlyList<OutboxMessage> Messages { get; } = messages;

    public ulong Next { get; } = next;

    public void Dispose() => buffer.Dispose();
}

/// <summary>A message of the outbox.</summary>
/// <param name="Position">Its position in the outbox.</param>
/// <param name="Channel">The channel that it is for.</param>
/// <param name="OrderingKey">The key that determines its partition.</param>
/// <param name="Message">The message to send.</param>
/// <param name="StoredBytes">Its size in the outbox.</param>
internal readonly record struct OutboxMessage(ulong Position, string Channel, string OrderingKey, IggyMessage Message, int StoredBytes);
