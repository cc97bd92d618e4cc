using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>Validates what a silo or a client publishes to a durable stream.</summary>
internal static class DurableEvents
{
    /// <exception cref="ArgumentException">The stream is not durable, an event is not a <see cref="DurableEntry"/>, or there is a token.</exception>
    public static DurableEntry[] ToEntries<T>(StreamId stream, IEnumerable<T> events, StreamSequenceToken? token)
    {
        ArgumentNullException.ThrowIfNull(events);
        if (token is not null || stream.GetNamespace() != ChirpsStreams.DurableNamespace)
        {
            throw new ArgumentException($"Events can be published only to streams of namespace {ChirpsStreams.DurableNamespace}, and without a token.", nameof(token));
        }

        return [.. events.Select(item => item as DurableEntry ?? throw new ArgumentException($"A durable stream takes {nameof(DurableEntry)}, not {typeof(T)}.", nameof(events)))];
    }
}
