using System.Runtime.CompilerServices;

namespace Chirps.Postgres;

/// <summary>Where a message was consumed. Each call of a handler has its own message object.</summary>
internal sealed record ConsumedIn(PostgresLink Link, string Channel, string Group)
{
    private static readonly ConditionalWeakTable<object, ConsumedIn> _messages = [];

    /// <summary>The id of the message, once the handler has added or found a mark for it.</summary>
    public Guid? Marked { get; set; }

    public static ConsumedIn? Of(object message) => _messages.TryGetValue(message, out var consumed) ? consumed : null;

    public void AttachTo(object message) => _messages.Add(message, this);
}
