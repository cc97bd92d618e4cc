namespace Chirps.Iggy.Protocol.Messages;

/// <summary>A send as read by a server: a view of the request's payload, fully validated.</summary>
internal readonly ref struct SendRequest
{
    /// <summary>The stream.</summary>
    public IggyIdentifier Stream { get; init; }

    /// <summary>The topic.</summary>
    public IggyIdentifier Topic { get; init; }

    /// <summary>How the partition is chosen.</summary>
    public Partitioning Partitioning { get; init; }

    /// <summary>Number of messages, at least one.</summary>
    public uint Count { get; init; }

    /// <summary>The layout of the messages in <see cref="Area"/>.</summary>
    public MessageLayout Layout { get; init; }

    /// <summary>The encoded messages. In the classic layout, they can be stamped and stored without conversion.</summary>
    public ReadOnlySpan<byte> Area { get; init; }

    /// <summary>Enumerates the messages.</summary>
    public MessageReader Messages => new(Area, Layout);
}
