namespace Chirps.Engine.Membership;

/// <summary>The status of a member. The numeric value is its rank in <see cref="FactKey"/> and its code on the wire.</summary>
public enum MemberStatus : byte
{
    /// <summary>Considered running.</summary>
    Alive = 0,

    /// <summary>Did not answer a probe. Still counted as a member, with time to refute (SWIM paper, section 4.2).</summary>
    Suspect = 1,

    /// <summary>Declared failed: the suspicion was not refuted in time.</summary>
    Dead = 2,

    /// <summary>Left the cluster and announced it.</summary>
    Left = 3,
}
