namespace Chirps.Iggy.Protocol;

/// <summary>Where a poll starts.</summary>
/// <param name="Kind">The kind of starting point.</param>
/// <param name="Value">An offset or microseconds since the Unix epoch; 0 for other kinds.</param>
public readonly record struct PollingStrategy(PollingKind Kind, ulong Value)
{
    /// <summary>Starts at the oldest retained message.</summary>
    public static PollingStrategy First { get; } = new(PollingKind.First, 0);

    /// <summary>Returns the newest messages, up to the requested count, in ascending order.</summary>
    public static PollingStrategy Last { get; } = new(PollingKind.Last, 0);

    /// <summary>Starts after the stored offset of the consumer, or at the oldest message if none is stored.</summary>
    public static PollingStrategy Next { get; } = new(PollingKind.Next, 0);

    /// <summary>Starts at an offset. An offset after the newest message yields an empty result, not an error.</summary>
    public static PollingStrategy FromOffset(ulong offset) => new(PollingKind.Offset, offset);

    /// <summary>Starts at the first message that the broker stored at or after a point in time.</summary>
    /// <param name="instant">The time on the broker's clock. Times before 1970 count as 1970.</param>
    public static PollingStrategy FromTime(DateTimeOffset instant) => new(PollingKind.Timestamp, IggyTime.ToMicroseconds(instant));

    internal void Write(WireBuffer buffer)
    {
        buffer.WriteByte((byte)Kind);
        buffer.WriteUInt64(Value);
    }

    internal static bool TryRead(ref WireReader reader, out PollingStrategy strategy)
    {
        strategy = First;
        if (!reader.TryReadByte(out var kind) || kind is < (byte)PollingKind.Offset or > (byte)PollingKind.Next || !reader.TryReadUInt64(out var value))
        {
            return false;
        }

        strategy = new PollingStrategy((PollingKind)kind, value);
        return true;
    }
}
