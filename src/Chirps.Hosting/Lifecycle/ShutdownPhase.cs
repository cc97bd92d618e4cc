namespace Chirps.Hosting;

/// <summary>The phases of a <see cref="StopPlan"/> after its beginning, in their order.</summary>
internal enum ShutdownPhase
{
    /// <summary>Handlers finish the work that they have accepted. The node is fully usable.</summary>
    FinishWork,

    /// <summary>The holders of leases are told to end their work, and release them.</summary>
    ReleaseLeases,

    /// <summary>The store and the voter's seat move to other members, and the last messages are acknowledged.</summary>
    HandOver,

    /// <summary>The node leaves the mesh.</summary>
    Leave,
}
