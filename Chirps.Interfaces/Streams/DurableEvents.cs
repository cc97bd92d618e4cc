using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>Validates what a silo or a client publishes to a durable stream, and what it expects from one.</summary>
internal static class DurableEvents
{
    /// <summary>What to tell a program that takes <c>chirps-durable</c> for an ordinary provider.</summary>
    public const string Advice = "Provider chirps-durable has only GetStream<DurableEntry>(ChirpsStreams.Durable(channel)). For other streams and types, add a provider with AddChirpsStreams(name).";

    /// <exception cref="InvalidCastException">The subscriber expects another type.</exception>
    public static Tuple<T, StreamSequenceToken> ToEvent<T>(DurableEntry entry, DurableToken token)
        => entry is T item ? new(item, token) : throw new InvalidCastException($"The subscriber expects {typeof(T)}. {Advice}");

    /// <exception cref="ArgumentException">The stream is not durable, an event is not a <see cref="DurableEntry"/>, or there is a token.</exception>
    public static DurableEntry[] ToEntries<T>(StreamId stream, IEnumerable<T> events, StreamSequenceToken? token)
    {
        ArgumentNullException.ThrowIfNull(events);
        if (token is not null || stream.GetNamespace() != ChirpsStreams.DurableNamespace)
        {
            throw new ArgumentException($"Events can be published only to streams of namespace {ChirpsStreams.DurableNamespace}, and without a token. {Advice}", nameof(token));
        }

        return [.. events.Select(item => item as DurableEntry ?? throw new ArgumentException($"A durable stream takes {nameof(DurableEntry)}, not {typeof(T)}. {Advice}", nameof(events)))];
    }
}
