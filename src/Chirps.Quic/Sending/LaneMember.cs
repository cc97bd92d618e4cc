namespace Chirps.Quic;

/// <summary>An item that a <see cref="LaneScheduler"/> orders. It is in at most one scheduler.</summary>
internal abstract class LaneMember
{
    /// <summary>Value of <see cref="ReadyLevel"/> while there is nothing to send.</summary>
    public const int NotReady = -1;

    /// <summary>The level in which it waits.</summary>
    public int ReadyLevel { get; set; } = NotReady;

    /// <summary>Links of the level's ring.</summary>
    public LaneMember? NextReady { get; set; }

    /// <inheritdoc cref="NextReady"/>
    public LaneMember? PreviousReady { get; set; }
}
