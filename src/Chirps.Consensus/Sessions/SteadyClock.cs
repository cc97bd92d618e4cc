using Chirps.Engine.Time;

namespace Chirps.Consensus.Sessions;

/// <summary>The clock of leases: the <see cref="BootClock"/> as an instant.</summary>
internal static class SteadyClock
{
    public static MeshInstant Now() => new(BootClock.Nanoseconds);
}
