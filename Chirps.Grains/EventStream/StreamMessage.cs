using System.Globalization;
using Chirps.Engine.Messaging;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Consumers;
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

    /// <summary>So many fit into a header. If more have failed, the dead letter is for all subscribers.</summary>
    private const int RecipientsMax = 800;

    public long Sequence => EventPosition.SequenceOf(Offset, StoredAt);

    /// <exception cref="UnreadableMessageException">Something else than the provider has published the message.</exception>
    public static StreamMessage Read(Serializer serializer, DurableHeader? header, byte[] payload, ulong offset, DateTimeOffset storedAt)
    {
        try
        {
            var stored = serializer.Deserialize<StoredEvents>(payload) ?? throw new InvalidDataException("The payload is null.");
            return new StreamMessage(stored, offset, storedAt, (header?.Headers).ToHeaders().GetValueOrDefault(RecipientsHeader));
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw new UnreadableMessageException(new InvalidDataException("The message is not an event of an Orleans stream. Only the stream provider may publish to this channel.", exception));
        }
    }

    /// <summary>Returns the headers of a dead letter that is for these grains only.</summary>
    public static byte[]? HeadersFor(IReadOnlyCollection<GrainId> grains)
        => grains.Count > RecipientsMax ? null : HeaderBlock.Encode([new(RecipientsHeader, string.Join(' ', grains.Select(HashOf)))]);

    public bool IsFor(GrainId grain) => Recipients?.Contains(HashOf(grain), StringComparison.Ordinal) != false;

    private static string HashOf(GrainId grain) => grain.GetUniformHashCode().ToString("x8", CultureInfo.InvariantCulture);
}
