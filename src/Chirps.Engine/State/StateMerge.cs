namespace Chirps.Engine.State;

/// <summary>The result of merging a run of writes from another node.</summary>
internal enum StateMerge
{
    /// <summary>Everything was applied.</summary>
    Applied,

    /// <summary>It contained nothing new.</summary>
    Stale,

    /// <summary>It follows writes that this node lacks, or deletions that it may have missed. It is sent again from this node's version.</summary>
    Gap,

    /// <summary>Applied, except for keys that exceed a limit here.</summary>
    OverQuota,

    /// <summary>Relayed by another member, without the owner's signature.</summary>
    Unproven,
}
