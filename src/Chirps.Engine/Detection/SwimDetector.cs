using Chirps.Engine.Membership;
using Chirps.Engine.Time;

namespace Chirps.Engine.Detection;

/// <summary>Leaves all suspicions to the probes. Heartbeats only serve as a health indicator.</summary>
/// <param name="settings">The settings.</param>
internal sealed class SwimDetector(SwimSettings settings) : IFailureDetector
{
    /// <inheritdoc/>
    public bool ProbesEveryone => true;

    /// <summary>Returns the length of a probe round: without gossip, two members exchange heartbeats only when one probes the other.</summary>
    public TimeSpan ExpectedInterval(int members) => settings.Period * Math.Max(1, members - 1);

    /// <inheritdoc/>
    public double Phi(MeshInstant now, MemberRecord member, int members) =>
        member.Heartbeats.Phi(now, ExpectedInterval(members), settings.PhiAcceptablePause);

    /// <inheritdoc/>
    public bool Accuses(MeshInstant now, MemberRecord member, int members) => false;
}
