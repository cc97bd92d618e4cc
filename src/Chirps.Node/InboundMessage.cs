using System.Diagnostics;
using Chirps.Engine.Membership;

namespace Chirps.Node;

/// <summary>
/// A received message. Each subscriber gets its own object and must dispose it after use. The buffer is then reused, so a
/// <see cref="Payload"/> that was read before must no longer be accessed.
/// </summary>
public sealed class InboundMessage : IDisposable
{
    // A MessageBody, or an array that belongs to this message alone.
    private object? _content;

    internal InboundMessage(MemberId from, string topic, Profile profile, Guid id, bool isBroadcast, MessageBody body)
    {
        (From, Topic, Profile, MessageId, IsBroadcast) = (from, topic, profile, id, isBroadcast);
        _content = body;
        body.AddReference();
    }

    /// <summary>Creates a message without headers and trace, with its own copy of the payload.</summary>
    internal InboundMessage(MemberId from, string topic, Profile profile, Guid id, bool isBroadcast, ReadOnlySpan<byte> payload)
    {
        (From, Topic, Profile, MessageId, IsBroadcast) = (from, topic, profile, id, isBroadcast);
        _content = payload.ToArray();
    }

    /// <summary>The sender, proven by its certificate.</summary>
    public MemberId From { get; }

    /// <summary>The topic.</summary>
    public string Topic { get; }

    /// <summary>The profile with which it was sent.</summary>
    public Profile Profile { get; }

    /// <summary>The id in the sender's result. A broadcast has the same id at all nodes.</summary>
    public Guid MessageId { get; }

    /// <summary>Whether the message was a broadcast. Always <see langword="false"/> if the sender's version does not report it.</summary>
    public bool IsBroadcast { get; }

    /// <summary>
    /// The trace context to continue: that of this node's <c>chirps.receive</c> activity, or that of the send if nothing listens to activities here. The default value if there is none.
    /// </summary>
    public ActivityContext Trace => Body?.Trace ?? default;

    /// <summary>This node's <c>chirps.receive</c> activity, which ends with the message; <see langword="null"/> without a listener.</summary>
    internal Activity? Activity => Body?.Activity;

    /// <summary>The payload. Valid until <see cref="Dispose"/>, and empty after it.</summary>
    public ReadOnlyMemory<byte> Payload => Body?.Bytes ?? OwnArray;

    /// <summary>The payload, if it is in an array that is never reused; see <see cref="MeshSubscription.KeepsPayloads"/>.</summary>
    internal byte[]? OwnArray => _content as byte[];

    /// <summary>The headers, as a <see cref="Engine.Messaging.HeaderBlock"/>; <see langword="null"/> for none, and after <see cref="Dispose"/>.</summary>
    internal byte[]? Headers => Body?.Headers;

    /// <summary>The id under which a resent dead letter is stored; <see langword="null"/> for other messages.</summary>
    internal Guid? ResentId => Body?.ResentId;

    /// <summary>Where a Durable message is stored. Other messages have no source.</summary>
    internal (IStoredSource? Source, ulong Offset) Origin => Body?.Origin ?? default;

    /// <summary>The size that counts toward the limit of a queue: the payload and the headers.</summary>
    internal int Bytes => Payload.Length + (Headers?.Length ?? 0);

    private MessageBody? Body => _content as MessageBody;

    /// <summary>Releases this subscriber's share of the buffer. A Durable message then counts as processed. Repeated calls have no effect.</summary>
    public void Dispose() => (Interlocked.Exchange(ref _content, null) as MessageBody)?.Release();

    /// <inheritdoc cref="MessageBody.Compact"/>
    internal void Compact() => Body?.Compact();
}
