namespace Chirps.Node.Links;

/// <summary>Decides when to dial again beside a stalled connection: after a few round trips and at least a second, and again while the stall lasts. Not thread-safe.</summary>
internal sealed class StallWatch
{
    /// <summary>Shorter silences are pauses of a process, or retransmissions of a lost packet.</summary>
    public static readonly TimeSpan Least = TimeSpan.FromSeconds(1);

    private const int RoundTrips = 4;

    private bool _seen;

    /// <summary>Checks the connection. Must be called twice a second while data is unacknowledged.</summary>
    /// <param name="unacknowledged">How long sent data has gone unacknowledged.</param>
    /// <param name="roundTrip">The usual round-trip time.</param>
    /// <returns>Whether to dial.</returns>
    public bool Check(TimeSpan unacknowledged, TimeSpan roundTrip)
    {
        // Two stalled checks in a row are needed: after a pause of this process, the first check sees old times, while acknowledgements still wait to be read.
        var before = _seen;
        _seen = unacknowledged >= Least && unacknowledged >= roundTrip * RoundTrips;
        return before && _seen;
    }
}
