using System.ComponentModel;

namespace Chirps.Engine.Membership;

/// <summary>The result of one probe, for metrics.</summary>
/// <param name="Target">The member that was probed.</param>
/// <param name="Succeeded">Whether an ack arrived in time, directly or through a helper.</param>
/// <param name="Indirect">Whether helpers were asked for indirect probes.</param>
/// <param name="RoundTrip">The time from the ping to the first ack; zero when none arrived.</param>
/// <param name="NacksExpected">The number of helpers asked.</param>
/// <param name="NacksReceived">The number of helpers that reported that they got no ack either.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ProbeReport(
    MemberId Target, bool Succeeded, bool Indirect, TimeSpan RoundTrip, int NacksExpected, int NacksReceived);
