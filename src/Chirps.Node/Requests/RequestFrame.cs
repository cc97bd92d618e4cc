using System.Buffers.Binary;
using System.Text;

namespace Chirps.Node.Requests;

/// <summary>The kinds of request frames.</summary>
internal enum RequestKind : byte
{
    /// <summary>A request.</summary>
    Ask = 1,

    /// <summary>The requester no longer waits for the answer.</summary>
    Cancel = 2,

    /// <summary>The answer.</summary>
    Answer = 3,

    /// <summary>The handler threw: the exception's type, a line feed and its text.</summary>
    Failed = 4,

    /// <summary>The request could not be read, and no handler has seen it: the reason as text.</summary>
    Unreadable = 5,

    /// <summary>No handler has seen the request, and none will.</summary>
    Refused = 6,
}

/// <summary>
/// A frame of requests, in the payload of a Control message: kind, correlation (8 bytes), milliseconds until the deadline (4), length of the topic (1), topic, body. Documented in
/// <c>docs/contributors/wire-format.md</c>.
/// </summary>
/// <param name="Kind">The kind of the frame.</param>
/// <param name="Correlation">The requester's number for the request.</param>
/// <param name="Timeout">For <see cref="RequestKind.Ask"/>: how long the requester still waits.</param>
/// <param name="Topic">For <see cref="RequestKind.Ask"/>: the topic of the request. For <see cref="RequestKind.Failed"/>: an optional detail. Otherwise empty.</param>
/// <param name="Body">The content of the request or answer.</param>
internal readonly record struct RequestFrame(RequestKind Kind, ulong Correlation, TimeSpan Timeout, string Topic, ReadOnlyMemory<byte> Body)
{
    /// <summary>The topic of messages with requests.</summary>
    public const string AskTopic = "chirps.ask";

    /// <summary>The topic of messages with answers.</summary>
    public const string AnswerTopic = "chirps.answer";

    /// <summary>Marks a failure whose handler was canceled by its own node. It is not a kind, because older nodes would ignore that and wait until their deadline.</summary>
    public const string StoppedDetail = "stopped";

    /// <summary>Marks a failure that stands for a null string or byte array. Older nodes would take an answer without a body for an empty value.</summary>
    public const string NullDetail = "null";

    /// <summary>Marks a failure by <see cref="RequestCycles"/>. Its body names the responders.</summary>
    public const string CycleDetail = "cycle";

    /// <summary>The longest topic. With it, the longest request still fits into a frame that every node accepts.</summary>
    public const int TopicBytesMax = 200;

    /// <summary>The longest header.</summary>
    public const int HeaderBytesMax = HeaderBytes + TopicBytesMax;

    private const int HeaderBytes = 1 + 8 + 4 + 1;

    /// <summary>Prefix of the topics of requests that nodes send each other.</summary>
    private const string OwnPrefix = "chirps.";

    /// <summary>The topic that traces show: that of a user's request. <see langword="null"/> for answers, and for requests that nodes send each other.</summary>
    public string? TracedTopic => Kind == RequestKind.Ask && !Topic.StartsWith(OwnPrefix, StringComparison.Ordinal) ? Topic : null;

    /// <summary>The topic of the message that carries the frame.</summary>
    public string MessageTopic => Kind is RequestKind.Ask or RequestKind.Cancel ? AskTopic : AnswerTopic;

    /// <summary>Returns whether a topic carries requests or answers.</summary>
    public static bool IsTopic(string topic) => topic is AskTopic or AnswerTopic;

    /// <summary>The same for a topic in UTF-8.</summary>
    public static bool IsTopic(ReadOnlySpan<byte> topic) => topic.SequenceEqual("chirps.ask"u8) || topic.SequenceEqual("chirps.answer"u8);

    /// <summary>Writes everything before the body.</summary>
    /// <returns>The number of bytes written.</returns>
    public int WriteHeader(Span<byte> output)
    {
        output[0] = (byte)Kind;
        BinaryPrimitives.WriteUInt64BigEndian(output[1..], Correlation);
        BinaryPrimitives.WriteUInt32BigEndian(output[9..], (uint)Math.Clamp(Timeout.TotalMilliseconds, 0, uint.MaxValue));
        var topic = Encoding.UTF8.GetBytes(Topic, output[HeaderBytes..]);
        output[13] = (byte)topic;
        return HeaderBytes + topic;
    }

    /// <summary>Reads a frame. The body is a part of <paramref name="bytes"/>.</summary>
    public static bool TryRead(ReadOnlyMemory<byte> bytes, out RequestFrame frame)
    {
        frame = default;
        var span = bytes.Span;
        if (span.Length < HeaderBytes || span.Length < HeaderBytes + span[13])
        {
            return false;
        }

        // The field can hold more than a timer supports, and a peer's value must not cause an exception.
        var timeout = TimeSpan.FromMilliseconds(Math.Min(BinaryPrimitives.ReadUInt32BigEndian(span[9..]), int.MaxValue));
        var topic = span[13] == 0 ? "" : Encoding.UTF8.GetString(span.Slice(HeaderBytes, span[13]));
        frame = new RequestFrame((RequestKind)span[0], BinaryPrimitives.ReadUInt64BigEndian(span[1..]), timeout, topic, bytes[(HeaderBytes + span[13])..]);
        return true;
    }
}
