using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>The progress of the exchange of key-values with a member. Part of its <see cref="MemberRecord"/>.</summary>
internal struct SyncProgress
{
    /// <summary>When it was last asked for its key-values.</summary>
    public MeshInstant? LastStateAsk { get; set; }

    /// <summary>Since when it has been asked for its key-values without any message from it; <see langword="null"/> while it is heard.</summary>
    public MeshInstant? SilentSince { get; set; }

    /// <summary>When it last relayed key-values of another member without that member's signature.</summary>
    public MeshInstant? LastUnproven { get; set; }

    /// <summary>When key-values were last handed out for a stream to it.</summary>
    public MeshInstant? LastTransfer { get; set; }

    /// <summary>The version of this node's own key-values that the last transfer reached.</summary>
    public ulong TransferEnd { get; set; }

    /// <summary>The version of this node's own key-values it last reported to have.</summary>
    public ulong OwnVersionHeld { get; set; }
}
