using Chirps.Engine.Time;

namespace Chirps.Silo.Commands.Leases;

/// <summary>When a program gets SIGTERM and SIGKILL, unless its lease is confirmed again before.</summary>
internal readonly record struct StopTimes(MeshInstant TerminateAt, MeshInstant KillAt)
{
    /// <summary>The time that killed processes get to end, before the lease does.</summary>
    private static readonly TimeSpan _killTime = TimeSpan.FromMilliseconds(100);

    /// <summary>Returns the times for a promise of the node.</summary>
    /// <param name="askedAt">When the request was sent.</param>
    /// <param name="left">How long the lease is held at least, counted from then.</param>
    /// <param name="grace">The time between SIGTERM and SIGKILL.</param>
    public static StopTimes For(MeshInstant askedAt, TimeSpan left, TimeSpan grace)
    {
        var killAfter = left - (left / 20 < _killTime ? left / 20 : _killTime);
        return new StopTimes(askedAt + (killAfter - grace), askedAt + killAfter);
    }
}
