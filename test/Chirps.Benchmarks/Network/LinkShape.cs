namespace Chirps.Benchmarks.Network;

/// <summary>How a <see cref="LinkRelay"/> treats packets.</summary>
/// <param name="MegabytesPerSecond">The rate, in each direction.</param>
/// <param name="RoundTrip">The delay of both directions together.</param>
/// <param name="QueueBytes">Maximum bytes that wait for the rate; more are dropped.</param>
/// <param name="Loss">The share of packets that are lost at random.</param>
/// <param name="Reordered">The share of packets that arrive some places late.</param>
internal sealed record LinkShape(double MegabytesPerSecond, TimeSpan RoundTrip, int QueueBytes, double Loss = 0, double Reordered = 0);
