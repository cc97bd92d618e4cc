using Chirps.Engine.Membership;
using Chirps.Engine.Time;

namespace Chirps.Node;

/// <summary>The evidence that a node has about a member at one moment. Immutable.</summary>
/// <param name="Phi">See <see cref="SwimEngine.PhiOf"/>.</param>
/// <param name="RoundTrip">See <see cref="SwimEngine.RoundTripTo"/>.</param>
/// <param name="Accusations">See <see cref="SwimEngine.AccusationsOf"/>.</param>
/// <param name="At">The moment, on this node's wall clock.</param>
/// <param name="Instant">The same moment, on the engine's clock.</param>
public sealed record EvidenceReport(double Phi, TimeSpan? RoundTrip, IReadOnlyList<Accusation> Accusations, DateTimeOffset At, MeshInstant Instant)
{
    /// <summary>Converts an instant of the engine to wall-clock time.</summary>
    public DateTimeOffset TimeOf(MeshInstant instant) => At - (Instant - instant);
}
