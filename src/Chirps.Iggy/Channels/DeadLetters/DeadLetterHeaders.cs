using System.Buffers.Binary;
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Unicode;
using Chirps.Channels.Format;
using Chirps.Channels.Steering;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Iggy.Channels;

/// <summary>The additional user headers of a dead letter. Documented in <c>docs/contributors/durable-format.md</c>.</summary>
/// <param name="Reason">Why the message could not be delivered.</param>
/// <param name="Channel">The channel that the message comes from.</param>
/// <param name="Partition">The partition of the message in that channel.</param>
/// <param name="Offset">The offset of the message in that partition.</param>
/// <param name="Subscription">The subscription that could not handle the message.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record DeadLetterHeaders(string Reason, string Channel, int Partition, ulong Offset, string Subscription)
{
    /// <summary>The header of the reason: text.</summary>
    public const string ReasonKey = "chirps.dead.reason";

    /// <summary>The header of the channel: text.</summary>
    public const string ChannelKey = "chirps.dead.channel";

    /// <summary>The header of the partition: signed 32-bit integer.</summary>
    public const string PartitionKey = "chirps.dead.partition";

    /// <summary>The header of the offset: unsigned 64-bit integer.</summary>
    public const string OffsetKey = "chirps.dead.offset";

    /// <summary>The header of the subscription: text.</summary>
    public const string SubscriptionKey = "chirps.dead.subscription";

    /// <summary>The header of the exception: text.</summary>
    public const string ErrorKey = "chirps.dead.error";

    /// <summary>The header of the node whose handler failed: text.</summary>
    public const string ConsumerKey = "chirps.dead.consumer";

    /// <summary>The header of the number of attempts: signed 32-bit integer.</summary>
    public const string AttemptsKey = "chirps.dead.attempts";

    /// <summary>The reason if the handler failed.</summary>
    internal const string Refused = "refused";

    /// <summary>The reason if the message could not be deserialized as the type that the handler expects.</summary>
    internal const string Unreadable = "unreadable";

    /// <summary>The reason if the handler did not end.</summary>
    internal const string Unanswered = "unanswered";

    /// <summary>The partition value for a message that was sent to a node instead of published to a channel.</summary>
    internal const int NoPartition = -1;

    private const string PassKey = "chirps.dead.pass";
    private const string ReaderKey = "chirps.dead.reader";
    private const string StackTraceKey = "chirps.dead.trace";
    private const int TextBytesMax = 255;
    private const int StackTraceBytesMax = 8 * 1024;

    /// <summary>The type and the text of the exception, up to 255 bytes; <see langword="null"/> if unknown.</summary>
    public string? Error { get; init; }

    /// <summary>The node whose handler failed; <see langword="null"/> if unknown.</summary>
    public string? Consumer { get; init; }

    /// <summary>The number of attempts; <see langword="null"/> if unknown.</summary>
    public int? Attempts { get; init; }

    /// <summary>The exception with its stack trace, up to 8 KiB.</summary>
    internal string? StackTrace { get; init; }

    /// <summary>The subscriber of <c>chirps-durable</c> that failed, by the name that finds it again.</summary>
    internal string? Reader { get; init; }

    /// <summary>Tells the letter from an earlier one for the same place, which may be settled.</summary>
    internal string? Pass { get; init; }

    /// <summary>The only group or reader of its channel that gets the resent message; <see langword="null"/> if an older version has not recorded that.</summary>
    internal string? Target => Consumer is null ? Reader : Subscription;

    /// <summary>Creates the dead letter for a message, with the same payload and headers plus these.</summary>
    public IggyMessage ToIggy(MessageView message)
    {
        var added = new UserHeadersBuilder();
        AddTo(added);
        return new IggyMessage(message.Payload.ToArray())
        {
            Id = IdOf(message.Id),
            UserHeaders = (byte[])[.. message.UserHeaders, .. added.ToArray()],
            OriginMicroseconds = message.OriginMicroseconds,
        };
    }

    /// <summary>Reads the headers written by <see cref="ToIggy"/>.</summary>
    public static bool TryRead(ReadOnlySpan<byte> userHeaders, [NotNullWhen(true)] out DeadLetterHeaders? headers)
    {
        headers = null;
        if (!UserHeaders.AreValid(userHeaders)
            || !UserHeaders.TryFind(userHeaders, "chirps.dead.reason"u8, out var reason)
            || !UserHeaders.TryFind(userHeaders, "chirps.dead.channel"u8, out var channel)
            || !UserHeaders.TryFind(userHeaders, "chirps.dead.partition"u8, out var partition)
            || !UserHeaders.TryFind(userHeaders, "chirps.dead.offset"u8, out var offset)
            || !UserHeaders.TryFind(userHeaders, "chirps.dead.subscription"u8, out var subscription))
        {
            return false;
        }

        headers = new DeadLetterHeaders(reason.Text, channel.Text, partition.Signed32, offset.Unsigned64, subscription.Text)
        {
            Error = UserHeaders.TryFind(userHeaders, "chirps.dead.error"u8, out var error) ? error.Text : null,
            Consumer = UserHeaders.TryFind(userHeaders, "chirps.dead.consumer"u8, out var consumer) ? consumer.Text : null,
            Attempts = UserHeaders.TryFind(userHeaders, "chirps.dead.attempts"u8, out var attempts) ? attempts.Signed32 : null,
            Reader = UserHeaders.TryFind(userHeaders, "chirps.dead.reader"u8, out var reader) ? reader.Text : null,
            Pass = UserHeaders.TryFind(userHeaders, "chirps.dead.pass"u8, out var pass) ? pass.Text : null,
            StackTrace = UserHeaders.TryFind(userHeaders, "chirps.dead.trace"u8, out var trace)
                ? StoredHeaders.ReadText(userHeaders, StackTraceKey, trace.Value, StackTraceBytesMax)
                : null,
        };
        return true;
    }

    /// <summary>Returns these headers with the exception of the last attempt.</summary>
    internal DeadLetterHeaders With(Exception exception)
        => this with { Error = $"{exception.GetType()}: {exception.Readable().Message}", StackTrace = TraceOf(exception) };

    /// <summary>Returns these headers for one pass over a channel. Another one begins when the channel is emptied, or its group is moved or removed.</summary>
    /// <param name="storedAt">When the message was stored.</param>
    /// <param name="origin">The record of its group, if it has one.</param>
    internal DeadLetterHeaders InPass(DateTimeOffset storedAt, SteeringRecord? origin)
        => this with { Pass = string.Create(CultureInfo.InvariantCulture, $"{IggyTime.ToMicroseconds(storedAt)}/{origin?.Revision ?? 0}") };

    /// <summary>Adds these headers to those of a message.</summary>
    internal void AddTo(UserHeadersBuilder headers)
    {
        headers.Add(ReasonKey, Reason).Add(ChannelKey, Channel).Add(PartitionKey, Partition).Add(OffsetKey, Offset).Add(SubscriptionKey, Subscription);
        StoredHeaders.AddText(headers, ErrorKey, Truncate(Error, TextBytesMax));
        StoredHeaders.AddText(headers, StackTraceKey, Truncate(StackTrace, StackTraceBytesMax));
        if (Consumer is { } consumer)
        {
            headers.Add(ConsumerKey, consumer);
        }

        if (Attempts is { } attempts)
        {
            headers.Add(AttemptsKey, attempts);
        }

        if (Reader is { } reader)
        {
            headers.Add(ReaderKey, reader);
        }

        if (Pass is { } pass)
        {
            headers.Add(PassKey, pass);
        }
    }

    /// <summary>
    /// Returns the id of the dead letter. It is the same each time that a subscription gives up the same message in one pass, so that a server with deduplication stores it once,
    /// and different for each subscription.
    /// </summary>
    internal UInt128 IdOf(UInt128 message)
    {
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes($"{message:x}/{Channel}/{Partition}/{Offset}/{Subscription}{Pass}"));
        return BinaryPrimitives.ReadUInt128BigEndian(hash);
    }

    private static string? TraceOf(Exception exception)
    {
        try
        {
            return exception.ToString();
        }
        catch (Exception)
        {
            // The text includes the messages of inner exceptions, which is the application's code.
            return null;
        }
    }

    /// <summary>Returns UTF-8 that ends at a character boundary.</summary>
    private static ReadOnlySpan<byte> Truncate(string? text, int bytesMax)
    {
        var bytes = new byte[bytesMax];
        Utf8.FromUtf16(text, bytes, out _, out var length);
        return bytes.AsSpan(0, length);
    }
}
