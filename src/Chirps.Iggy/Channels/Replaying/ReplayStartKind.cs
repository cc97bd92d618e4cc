namespace Chirps.Channels.Replaying;

/// <summary>The kind of a start position.</summary>
internal enum ReplayStartKind
{
    /// <summary>The oldest message.</summary>
    Beginning,

    /// <summary>The next new message.</summary>
    Now,

    /// <summary>An offset.</summary>
    Offset,

    /// <summary>An instant.</summary>
    Instant,
}
