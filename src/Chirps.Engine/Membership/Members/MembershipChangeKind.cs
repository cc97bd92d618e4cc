namespace Chirps.Engine.Membership;

/// <summary>What happened to a member.</summary>
public enum MembershipChangeKind
{
    /// <summary>The member joined: it was unknown, restarted with a higher generation, or returned from Dead or Left.</summary>
    Joined,

    /// <summary>The member left and announced it.</summary>
    Left,

    /// <summary>The status changed between Alive and Suspect, or to Dead.</summary>
    StatusChanged,

    /// <summary>Other data changed, namely the address. Process and status are the same.</summary>
    Updated,
}
