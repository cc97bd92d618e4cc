namespace Chirps.Engine.State;

/// <summary>What happened to the key-values of a node.</summary>
public enum StateChangeKind
{
    /// <summary>A key was written, or marked for deletion after the grace period.</summary>
    Set,

    /// <summary>A key was deleted, or its grace period ended.</summary>
    Deleted,

    /// <summary>
    /// All keys of the node were dropped and are sent again: it restarted, or this node missed deletions that are no longer recorded.
    /// An application that mirrors them must clear its copy and read them again. It may also fetch them by other means and pass them to <c>SwimEngine.TryRestoreState</c>.
    /// </summary>
    Reset,

    /// <summary>The node now meets the readiness rule.</summary>
    Ready,

    /// <summary>The node no longer meets the readiness rule.</summary>
    NotReady,
}
