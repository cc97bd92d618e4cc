namespace Chirps.Tests.DamagedFiles;

/// <summary>What an application notices after a start with damaged files.</summary>
[Flags]
internal enum Effects
{
    None = 0,

    /// <summary>The channel lacks messages that were <c>Persisted</c>.</summary>
    LosesStored = 1,

    /// <summary>Messages that were <c>Queued</c> never arrive.</summary>
    LosesQueued = 2,

    /// <summary>The consumer group gets messages that it had handled.</summary>
    Repeats = 4,

    /// <summary>Leases and values wait for <c>chirps leases recover</c>, and the health check says so.</summary>
    NeedsRecovery = 8,

    /// <summary>The agreed value is not the last confirmed one.</summary>
    LosesValue = 16,
}
