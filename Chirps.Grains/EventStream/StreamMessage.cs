using System.Globalization;
using Chirps.Channels.Groups;
using Chirps.Channels.Retries;
using Chirps.Engine.Messaging;
using Chirps.Iggy.Backend;
using Orleans.Serialization;

namespace Chirps.Grains.EventStream;

/// <summary>A message that was read from a provider's channel.</summary>
/// <param name="Stored">Its content.</param>
/// <param name="Offset">Its offset in the partition.</param>
/// <param name="StoredAt">When it was stored, by the server's clock.</param>
/// <param name="Recipients">In a dead letter that was resent, the grains that had failed; <see langword="null"/> for all subscribers.</param>
internal sealed record StreamMessage(StoredEvents Stored, ulong Offset, DateTimeOffset StoredAt, string? Recipients = null)
{
    private const string RecipientsHeader = "failed-grains";

    public long Sequence => EventPosition.SequenceOf(Offset, StoredAt);

    /// <summary>The message as the store has it.</summary>
    public ConsumedMessage? Source { get; private init; }

    /// <summary>If not, the message must be read again before it is delivered.</summary>
    public bool HasEvents => Source is not { Payload.IsEmpty: true };

    public StreamMessage WithoutEvents() => this with { Stored = Stored with { Events = null }, Source = Source! with { Payload = default } };

    /// <exception cref="UnreadableMessageException">Something else than the provider has published the message.</exception>
    public static StreamMessage Read(Serializer serializer, ConsumedMessage message)
    {
        try
        {
            var stored = serializer.Deserialize<StoredEvents>(message.Payload) ?? throw new InvalidDataException("The payload is null.");
            return new StreamMessage(stored, message.Offset, message.StoredAt, (message.Header?.Headers).ToHeaders().GetValueOrDefault(RecipientsHeader)) { Source = message };
        }
        catch (Exception exception) when (exception is not (OutOfMemoryException or ObjectDisposedException))
        {
            throw new UnreadableMessageException(new InvalidDataException("The message is not an event of an Orleans stream. Only the stream provider may publish to this channel.", exception));
        }
    }

    /// <returns><see langword="null"/> if the group makes it a dead letter, or it was resent to another group.</returns>
    public static StreamMessage? TryRead(Serializer serializer, ConsumedMessage message)
    {
        try
        {
            return message.Header?.Group is null or DurableChannels.ProviderGroup ? Read(serializer, message) : null;
        }
        catch (UnreadableMessageException)
        {
            return null;
        }
    }

    /// <summary>Returns a dead letter that is for one grain only. It has its own id, or the store would drop that of a second grain.</summary>
    public ConsumedMessage DeadLetterFor(GrainId grain) => Source!.Header is { } header
        ? Source with { Header = header with { Headers = HeaderBlock.Encode([new(RecipientsHeader, HashOf(grain))]), ResentId = DerivedId.Of($"{header.StoredId} {grain}") } }
        : Source;

    public bool IsFor(GrainId grain) => Recipients?.Contains(HashOf(grain), StringComparison.Ordinal) != false;

    private static string HashOf(GrainId grain) => grain.GetUniformHashCode().ToString("x8", CultureInfo.InvariantCulture);
}
