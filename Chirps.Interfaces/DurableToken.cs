using System.Text.Json.Serialization;
using Newtonsoft.Json;
using Orleans.Streams;

namespace Chirps;

/// <summary>A position in a durable channel, for subscriptions to <see cref="ChirpsStreams.Durable"/>. Without a token, a subscription starts with what is stored from now on.</summary>
/// <remarks>The token of a delivered message can be kept and passed to a later subscription, which then starts with that message. An implicit subscription continues after it.</remarks>
[GenerateSerializer, Immutable, Alias("Chirps.DurableToken")]
public sealed class DurableToken : StreamSequenceToken
{
    /// <summary>Prefix of the names under which subscriptions without a token store their progress.</summary>
    internal const string NodeReaderPrefix = "chirps.stream.";

    /// <summary>Prefix of the names under which groups store their progress.</summary>
    private const string GroupPrefix = "chirps.group/";

    /// <summary>For the serializer.</summary>
    public DurableToken()
    {
    }

    /// <summary>The kind of the position.</summary>
    [Id(0), JsonProperty, JsonInclude]
    public DurableTokenKind Kind { get; private set; }

    /// <summary>The number of messages in the channel before this one; in a channel with one partition, the offset.</summary>
    [Id(1), JsonProperty, JsonInclude]
    public override long SequenceNumber { get; protected set; }

    /// <summary>The partition.</summary>
    [Id(2), JsonProperty, JsonInclude]
    public override int EventIndex { get; protected set; }

    /// <summary>The offset in the partition.</summary>
    [Id(3), JsonProperty, JsonInclude]
    public ulong Offset { get; private set; }

    /// <summary>The instant of <see cref="DurableTokenKind.Instant"/>.</summary>
    [Id(4), JsonProperty, JsonInclude]
    public DateTimeOffset From { get; private set; }

    /// <summary>The name under which the reader's progress is stored at the server; <see langword="null"/> when it is not stored.</summary>
    [Id(5), JsonProperty, JsonInclude]
    public string? Reader { get; private set; }

    /// <summary>The next offset in each partition, behind this message. For <see cref="DurableTokenKind.Resume"/>, where reading starts when no progress is stored. May be empty.</summary>
    [Id(6), JsonProperty, JsonInclude]
    public ulong[] Positions { get; private set; } = [];

    /// <summary>Starts with the oldest retained message.</summary>
    public static DurableToken Beginning { get; } = new() { SequenceNumber = -1 };

    /// <summary>
    /// When the message before each of the <see cref="Positions"/> was stored, in microseconds since the Unix epoch. That shows whether the channel was replaced since. Versions up to 0.5 drop it.
    /// </summary>
    [Id(7), JsonProperty, JsonInclude]
    internal ulong[]? Times { get; private set; }

    /// <summary>See <see cref="For"/>.</summary>
    [field: NonSerialized]
    internal DurableSubscriber? Subscriber { get; private set; }

    /// <summary>Whether the subscriber has chosen a reader or a group.</summary>
    internal bool IsNamed => IsName(Reader);

    /// <summary>When this message was stored; 0 if unknown. Equality needs it, because Orleans skips a message whose token equals the previous one.</summary>
    private ulong Time => EventIndex < Times?.Length ? Times[EventIndex] : 0;

    /// <summary>Starts with the first message stored at an instant or after it, by the server's clock.</summary>
    public static DurableToken At(DateTimeOffset instant) => new() { Kind = DurableTokenKind.Instant, SequenceNumber = -1, From = instant };

    /// <summary>Starts with one message, and in the other partitions with what was stored at the same instant or after it.</summary>
    /// <param name="offset">The offset.</param>
    /// <param name="partition">The partition, counted from 0.</param>
    public static DurableToken At(ulong offset, int partition = 0)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(partition);
        return new() { Kind = DurableTokenKind.Offset, SequenceNumber = -1, Offset = offset, EventIndex = partition };
    }

    /// <summary>
    /// Starts behind what the reader of this name has finished, on any node; with the oldest message when it has finished none.
    /// Its progress is stored at the server, under this name and for this channel.
    /// </summary>
    /// <param name="reader">
    /// 1 to 255 bytes of UTF-8: the same after a restart, and different for every other subscriber of the channel. For a grain, use its id. If several
    /// subscriptions have one name, the progress of the slowest counts.
    /// </param>
    public static DurableToken Resume(string reader) => Resume(reader, []);

    /// <summary>
    /// Shares the messages among all subscriptions that name the same group, on any nodes: each message is processed by one of them. The partitions of the channel are distributed
    /// among them, and again whenever one starts or ends. Messages in progress are processed twice only after a failure.
    /// A new group starts where the reader of its name is, or with the oldest message.
    /// </summary>
    /// <param name="group">1 to 200 bytes of UTF-8.</param>
    public static DurableToken Share(string group)
    {
        ArgumentException.ThrowIfNullOrEmpty(group);
        return Resume(GroupPrefix + group);
    }

    /// <inheritdoc/>
    public override bool Equals(StreamSequenceToken? other) => other is DurableToken token
        && (Kind, SequenceNumber, EventIndex, Offset, From, Reader) == (token.Kind, token.SequenceNumber, token.EventIndex, token.Offset, token.From, token.Reader)
        && Positions.AsSpan().SequenceEqual(token.Positions)
        && (Time == token.Time || Time == 0 || token.Time == 0);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as StreamSequenceToken);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Kind, SequenceNumber, EventIndex, Offset);

    /// <summary>Orders tokens as one reader meets them; the start of a reader comes before everything that it delivers.</summary>
    public override int CompareTo(StreamSequenceToken? other) => other switch
    {
        null => 1,
        DurableToken { SequenceNumber: < 0 } when SequenceNumber < 0 => 0,
        DurableToken token => (SequenceNumber, EventIndex).CompareTo((token.SequenceNumber, token.EventIndex)),
        _ => throw new ArgumentOutOfRangeException(nameof(other), $"A {other.GetType()} cannot be compared with a {nameof(DurableToken)}."),
    };

    /// <inheritdoc/>
    public override string ToString() => Kind switch
    {
        DurableTokenKind.Beginning => "beginning",
        DurableTokenKind.Instant => $"{From:O}",
        DurableTokenKind.Resume => $"resume {Reader}",
        DurableTokenKind.Behind => $"behind {string.Join(',', Positions)}",
        _ => $"{EventIndex}:{Offset}",
    };

    /// <summary>Returns the group that a reader's name stands for; <see langword="null"/> for a single reader.</summary>
    internal static string? GroupOf(string? reader)
        => reader?.StartsWith(GroupPrefix, StringComparison.Ordinal) == true ? reader[GroupPrefix.Length..] : null;

    /// <inheritdoc cref="IsNamed"/>
    internal static bool IsName(string? reader) => reader?.StartsWith(NodeReaderPrefix, StringComparison.Ordinal) == false;

    internal static DurableToken Resume(string reader, ulong[] otherwise)
    {
        ArgumentException.ThrowIfNullOrEmpty(reader);
        return new() { Kind = DurableTokenKind.Resume, SequenceNumber = -1, Reader = reader, Positions = otherwise };
    }

    internal static DurableToken Behind(ulong[] positions, string? reader, ulong[]? times = null)
        => new() { Kind = DurableTokenKind.Behind, SequenceNumber = Before(positions), Positions = positions, Times = times, Reader = reader };

    internal static DurableToken Delivered(int partition, ulong offset, ulong[] positions, string? reader, ulong[]? times = null)
        => new() { Kind = DurableTokenKind.Delivered, SequenceNumber = Before(positions), EventIndex = partition, Offset = offset, Positions = positions, Times = times, Reader = reader };

    /// <summary>Returns the same position, but behind the message.</summary>
    internal DurableToken Behind()
        => new() { Kind = DurableTokenKind.Behind, SequenceNumber = SequenceNumber, EventIndex = EventIndex, Offset = Offset, Positions = Positions, Times = Times, Reader = Reader };

    /// <summary>Returns an equal token that tells the provider whose cursor Orleans requests with it.</summary>
    internal DurableToken For(DurableSubscriber subscriber)
    {
        var copy = (DurableToken)MemberwiseClone();
        copy.Subscriber = subscriber;
        return copy;
    }

    /// <summary>Returns the number of messages before the one that ends at these positions.</summary>
    private static long Before(ulong[] positions)
    {
        var before = -1L;
        foreach (var position in positions)
        {
            before += (long)position;
        }

        return before;
    }
}

/// <summary>A subscription of <c>chirps-durable</c>, and the grain or client that has it.</summary>
internal readonly record struct DurableSubscriber(Guid Subscription, GrainId Consumer);
