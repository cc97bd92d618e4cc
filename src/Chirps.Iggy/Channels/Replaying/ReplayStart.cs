using Chirps.Channels.Replaying;

namespace Chirps.Iggy.Durable;

/// <summary>Where a replay starts. The default value is <see cref="Beginning"/>.</summary>
public readonly record struct ReplayStart
{
    private ReplayStart(ReplayStartKind kind, ulong offset, DateTimeOffset instant)
    {
        Kind = kind;
        OffsetValue = offset;
        InstantValue = instant;
    }

    /// <summary>Starts with the oldest stored message.</summary>
    public static ReplayStart Beginning { get; }

    /// <summary>Starts with the next new message.</summary>
    public static ReplayStart Now { get; } = new(ReplayStartKind.Now, 0, default);

    internal ReplayStartKind Kind { get; }

    internal ulong OffsetValue { get; }

    internal DateTimeOffset InstantValue { get; }

    /// <summary>Starts at an offset. Requires <see cref="ReplaySettings.Partition"/> if the channel has several.</summary>
    public static ReplayStart Offset(ulong offset) => new(ReplayStartKind.Offset, offset, default);

    /// <summary>Starts with the first message that was stored at or after a time, by the server's clock.</summary>
    public static ReplayStart Instant(DateTimeOffset instant) => new(ReplayStartKind.Instant, 0, instant);
}
