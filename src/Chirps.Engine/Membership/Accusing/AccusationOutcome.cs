namespace Chirps.Engine.Membership;

/// <summary>How an accusation ended.</summary>
public enum AccusationOutcome
{
    /// <summary>Not ended yet: the member is suspect.</summary>
    Open,

    /// <summary>The member refuted it with a higher incarnation, or restarted.</summary>
    Refuted,

    /// <summary>The member was declared dead, by this node or another.</summary>
    Dead,

    /// <summary>The member had left.</summary>
    Left,
}
