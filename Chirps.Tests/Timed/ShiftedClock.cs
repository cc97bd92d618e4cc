namespace Chirps.Tests.Timed;

/// <summary>A clock that can be set to another time of day, and runs at the usual speed.</summary>
internal sealed class ShiftedClock : TimeProvider
{
    public TimeSpan Shift { get; set; }

    public override DateTimeOffset GetUtcNow() => System.GetUtcNow() + Shift;
}
