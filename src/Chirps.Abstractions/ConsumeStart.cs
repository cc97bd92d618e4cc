namespace Chirps;

/// <summary>Where a new group begins in its channel. The default value is <see cref="Oldest"/>.</summary>
public readonly record struct ConsumeStart
{
    /// <summary>Begins with the oldest stored message.</summary>
    public static ConsumeStart Oldest => default;

    /// <summary>Skips the messages that were stored before the first member started.</summary>
    public static ConsumeStart End => At(DateTimeOffset.MaxValue);

    /// <summary>The time; <see langword="null"/> for <see cref="Oldest"/>, and the maximum for <see cref="End"/>.</summary>
    public DateTimeOffset? Time { get; private init; }

    /// <summary>Begins with the first message that was stored at or after a time, by the store's clock. The time may be in the future.</summary>
    public static ConsumeStart At(DateTimeOffset time) => new() { Time = time };
}
