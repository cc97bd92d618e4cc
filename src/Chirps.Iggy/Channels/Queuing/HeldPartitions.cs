namespace Chirps.Channels.Queuing;

/// <summary>
/// Tracks the partitions that currently accept no messages, and the messages in the outbox that wait for them.
/// Messages to other partitions overtake these. Only the sender of the outbox modifies it; reading is thread-safe.
/// </summary>
internal sealed class HeldPartitions
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(string Channel, uint? Partition), Held> _held = [];
    private int _messages;

    /// <summary>The position of the first waiting message of each partition. If the server accepts it, it will accept the others too.</summary>
    public IReadOnlyList<(string Channel, uint? Partition, ulong First)> Firsts
    {
        get
        {
            lock (_gate)
            {
                return [.. _held.Select(one => (one.Key.Channel, one.Key.Partition, one.Value.First))];
            }
        }
    }

    /// <summary>Whether messages to a partition must wait.</summary>
    /// <param name="channel">Its channel.</param>
    /// <param name="partition">The partition; <see langword="null"/> to check the whole channel.</param>
    public bool Contains(string channel, uint? partition)
    {
        lock (_gate)
        {
            return Holds(channel, partition);
        }
    }

    /// <summary>Returns how many messages must be sent before a new one.</summary>
    /// <param name="channel">The channel of the new message.</param>
    /// <param name="partition">Its partition, if known.</param>
    /// <param name="outbox">The outbox.</param>
    /// <returns>The number of messages that must leave the outbox first; <see langword="null"/> if the partition accepts no messages.</returns>
    public int? Ahead(string channel, uint? partition, Outbox outbox)
    {
        lock (_gate)
        {
            return Holds(channel, partition) ? null : outbox.Count - _messages;
        }
    }

    /// <summary>Adds messages that wait until their partition accepts messages again. Messages that were added before are not counted twice.</summary>
    /// <param name="channel">The channel of the messages.</param>
    /// <param name="partition">Their partition; <see langword="null"/> if the partitions of the channel could not be determined.</param>
    /// <param name="messages">The messages in order, at least one.</param>
    public void Add(string channel, uint? partition, IReadOnlyList<OutboxMessage> messages)
    {
        lock (_gate)
        {
            var held = _held.GetValueOrDefault((channel, partition), new Held(messages[0].Position, 0, 0));
            var more = messages.Count(message => message.Position >= held.Next);
            _held[(channel, partition)] = new Held(held.First, Math.Max(held.Next, messages[^1].Position + 1), held.Messages + more);
            _messages += more;
        }
    }

    /// <summary>Records that a partition accepts messages again. Call it before its first message leaves the outbox; otherwise <see cref="Ahead"/> returns one message too few.</summary>
    public void Release(string channel, uint? partition)
    {
        lock (_gate)
        {
            _held.Remove((channel, partition), out var held);
            _messages -= held.Messages;
        }
    }

    private bool Holds(string channel, uint? partition) => _held.Count > 0 && (_held.ContainsKey((channel, null)) || (partition is not null && _held.ContainsKey((channel, partition))));

    /// <summary>The messages that wait for a partition.</summary>
    /// <param name="First">The position of the first message.</param>
    /// <param name="Next">The position after the last message that was counted.</param>
    /// <param name="Messages">The number of messages.</param>
    private readonly record struct Held(ulong First, ulong Next, int Messages);
}
