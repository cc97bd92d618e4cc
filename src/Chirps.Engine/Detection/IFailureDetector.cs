using Chirps.Engine.Membership;
using Chirps.Engine.Time;

namespace Chirps.Engine.Detection;

/// <summary>Selects the members to suspect, once per period. It never declares a death.</summary>
internal interface IFailureDetector
{
    /// <summary>Whether every member is probed in turn. Otherwise heartbeats are gossiped, and only members with evidence against them are probed.</summary>
    bool ProbesEveryone { get; }

    /// <summary>Returns the expected interval between fresh heartbeats of a healthy member.</summary>
    TimeSpan ExpectedInterval(int members);

    /// <summary>Returns how overdue the next heartbeat of a member is; zero while it is on time.</summary>
    double Phi(MeshInstant now, MemberRecord member, int members);

    /// <summary>Whether a member should be suspected because of its heartbeats alone.</summary>
    bool Accuses(MeshInstant now, MemberRecord member, int members);
}
