namespace Chirps.Grains.EventStream;

/// <summary>The first event that a subscriber still needs. The default value is before all events.</summary>
/// <remarks>
/// A sequence number is the offset of a message plus the second of its storage times 2³¹. So it still rises when offsets start again, as after a lost disk, and it is higher than the numbers of
/// the provider that a grain has used before. Applications store these numbers, so the rule must never change.
/// </remarks>
/// <param name="Sequence">The sequence number of a message.</param>
/// <param name="Index">The index of the event in that message.</param>
/// <param name="StoredTicks">The exact time of the message, if it is known.</param>
internal readonly record struct EventPosition(long Sequence, int Index, long? StoredTicks = null)
{
    /// <summary>An index behind all events of a message.</summary>
    public const int End = int.MaxValue;

    private const long OffsetRange = 1L << 31;

    /// <summary>Lower numbers are those of other providers. The highest of them, of memory streams, are the ticks of a date.</summary>
    private const long SequenceMin = 1_000_000_000_000_000_000;

    public static long SequenceOf(ulong offset, DateTimeOffset storedAt) => (storedAt.ToUnixTimeSeconds() * OffsetRange) + (long)offset;

    public static EventPosition After(StreamMessage message) => new(message.Sequence, End, message.StoredAt.UtcTicks);

    /// <summary>Returns the index of the first needed event in a message. Events are skipped only if offset and time both say that they are earlier.</summary>
    public int FirstIndexIn(StreamMessage message)
    {
        if (message.Sequence > Sequence || message.StoredAt.UtcTicks > StoredTicks)
        {
            return 0;
        }

        if (message.Sequence == Sequence)
        {
            return Index;
        }

        return Wrap(Sequence - (long)message.Offset) is > 0 and < OffsetRange / 2 ? End : 0;
    }

    /// <summary>Whether no event is needed from a message up to and including a later offset.</summary>
    public bool IsAfter(StreamMessage message, ulong later) => FirstIndexIn(message) == End && later <= message.Offset + (ulong)Wrap(Sequence - (long)message.Offset);

    /// <summary>Returns the offset from which to read up to a later one; <see langword="null"/> for the oldest, because the position is not in this partition.</summary>
    public ulong? OffsetBefore(ulong later)
    {
        var distance = (ulong)Wrap((long)later - Sequence);
        if (Sequence < SequenceMin || distance > later)
        {
            return null;
        }

        return later - distance + (Index == End ? 1u : 0u);
    }

    private static long Wrap(long difference) => difference & (OffsetRange - 1);
}
