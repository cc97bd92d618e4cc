using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>How a member has answered this node. Part of its <see cref="MemberRecord"/>.</summary>
internal struct ProbeHistory
{
    /// <summary>When it last answered a probe of this node.</summary>
    public MeshInstant? LastAck { get; set; }

    /// <summary>When a datagram of its current process was last received.</summary>
    public MeshInstant LastHeard { get; set; }

    /// <summary>When a probe between it and this node last began, in either direction, and after how many rounds this node probes it again.</summary>
    public (MeshInstant At, double Rounds) LastProbe { get; set; }

    /// <summary>The estimated round-trip time to it.</summary>
    public RttEstimate Rtt { get; set; }

    /// <summary>Since when it has not answered this node's probes; <see langword="null"/> while it does.</summary>
    public MeshInstant? Unanswered { get; set; }

    /// <summary>How often it was silent but not accused since it last answered, because this node doubted itself.</summary>
    public int AccusationsWithheld { get; set; }

    /// <summary>How many accusations it has refuted since it last answered this node itself, and when the last one was.</summary>
    public (int Count, MeshInstant At) Refuted { get; set; }
}
