using System.Text;
using Chirps.Engine.Interest;
using Chirps.Engine.Messaging;
using Chirps.Node.Raft;
using Chirps.Node.Requests;

namespace Chirps.Node;

/// <summary>The internal topics, and the rule for all topics: 1 to 255 bytes of UTF-8.</summary>
internal static class Topics
{
    /// <summary>Tells other nodes that a Durable message was stored for them.</summary>
    public const string Stored = "chirps.stored";

    /// <summary>Tells other nodes which partitions in PostgreSQL have new messages.</summary>
    public const string Appended = "chirps.channels.appended";

    /// <summary>Tells other nodes that a channel was deleted or changed.</summary>
    public const string ChannelDeleted = "chirps.channels.deleted";

    /// <summary>Checks that messages arrive.</summary>
    public const string Ping = "chirps.ping";

    /// <summary>Tells a node that it does not answer at the address it announces.</summary>
    public const string Silent = "chirps.silent";

    /// <summary>Tells a node that messages were emitted while it was unknown, or considered dead.</summary>
    public const string Missed = "chirps.emits.missed";

    /// <summary>Requests the next certificate of a member, and returns it.</summary>
    public const string Certificates = "chirps.certificates";

    /// <summary>Requests the revocations of a member, and returns them.</summary>
    public const string Revocations = "chirps.revocations.list";

    /// <summary>Asks a node to dial the sender, for a stream.</summary>
    public const string Dial = "chirps.dial";

    /// <summary>Calls to grains of other Orleans clusters.</summary>
    public const string Calls = "chirps.calls";

    /// <summary>The results of <see cref="Calls"/>.</summary>
    public const string CallResults = "chirps.calls.results";

    /// <summary>Returns whether a topic is used between nodes only. Subscriptions to all topics do not include such topics, whose messages would flood them.</summary>
    public static bool IsInternal(string topic)
        => topic is Stored or Appended or ChannelDeleted or Ping or Silent or Missed or Certificates or Revocations or Dial or Calls or CallResults
            || RequestFrame.IsTopic(topic) || RaftTransport.IsTopic(topic);

    /// <summary>Returns how much longer than others a Control message of a topic may be: a request may be as long as any message, and has its own header.</summary>
    public static int ExtraBytes(string topic) => RequestFrame.IsTopic(topic) ? RequestFrame.HeaderBytesMax : 0;

    /// <summary>Returns the longest Control payload of a topic for a node with a limit; see <see cref="LimitOptions.ProtocolBytes"/>.</summary>
    public static int PayloadBytesMax(string topic, int limit)
    {
        var isRaised = limit < LimitOptions.ProtocolBytes && (topic is Certificates or Revocations or Calls or CallResults || RaftTransport.IsTopic(topic));
        return isRaised ? LimitOptions.ProtocolBytes : limit + ExtraBytes(topic);
    }

    public static void Check(string topic)
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);

        // A character has at most three bytes, so a short topic always fits.
        if (topic.Length > FrameCodec.TopicBytesMax / 3)
        {
            Encode(topic, stackalloc byte[FrameCodec.TopicBytesMax]);
        }
    }

    /// <summary>Returns the shape of a pattern.</summary>
    /// <exception cref="ArgumentException">The pattern is not valid.</exception>
    public static PatternShape ParsePattern(string pattern)
    {
        ArgumentNullException.ThrowIfNull(pattern);
        return Encoding.UTF8.GetByteCount(pattern) <= FrameCodec.TopicBytesMax && PatternShape.TryParse(pattern, out var shape)
            ? shape
            : throw new ArgumentException(
                $"'{pattern}' is not a pattern. It has at most {FrameCodec.TopicBytesMax} bytes of UTF-8 and {PatternShape.TokensMax} tokens, separated by dots and not empty. "
                    + "'*' matches one token, and '>' at the end one or more.",
                nameof(pattern));
    }

    /// <exception cref="ArgumentException">The topic breaks the rule.</exception>
    public static ReadOnlySpan<byte> Encode(string topic, Span<byte> buffer)
    {
        if (string.IsNullOrEmpty(topic) || !Encoding.UTF8.TryGetBytes(topic, buffer, out var bytes))
        {
            throw new ArgumentException($"A topic has 1 to {FrameCodec.TopicBytesMax} bytes of UTF-8.", nameof(topic));
        }

        return buffer[..bytes];
    }
}
