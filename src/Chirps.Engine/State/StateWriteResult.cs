namespace Chirps.Engine.State;

/// <summary>The result of a write to this node's own key-values.</summary>
public enum StateWriteResult
{
    /// <summary>Written under a new version, which is sent to all members.</summary>
    Written,

    /// <summary>Nothing to change: the same value with the same status, or the deletion of a missing key.</summary>
    Unchanged,

    /// <summary>Refused, with nothing changed: the write would exceed the quota of a node.</summary>
    OverQuota,
}
