namespace Chirps.Engine.State;

/// <summary>The status of a key.</summary>
public enum StateKeyStatus : byte
{
    /// <summary>It has a value.</summary>
    Set = 0,

    /// <summary>Deleted and no longer visible. The deletion is recorded for the grace period, so that all nodes learn of it.</summary>
    Deleted = 1,

    /// <summary>It keeps its value, visible to all, until the grace period ends.</summary>
    DeleteAfterTtl = 2,
}
