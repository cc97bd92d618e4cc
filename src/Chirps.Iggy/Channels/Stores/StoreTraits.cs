namespace Chirps.Channels.Stores;

/// <summary>The abilities in which stores differ. They affect speed and cost, never what a result means.</summary>
internal readonly record struct StoreTraits
{
    /// <summary>How many calls of <see cref="IChannelStore.WaitForMessageAsync"/> should run at once; 0 if readers must poll.</summary>
    public int WaitsMax { get; init; }

    /// <summary>How long such a call may wait, if the store does not need the usual limit.</summary>
    public TimeSpan? WaitTime { get; init; }

    /// <summary>Whether each read checks the history, so that <see cref="IChannelStore.CheckAsync"/> is needed only on a new connection.</summary>
    public bool ChecksEachRead { get; init; }

    /// <summary>With more readers than this, the idle ones do not ask the store themselves, but share one list of all channels.</summary>
    public int DirectReadersMax { get; init; }

    /// <summary>Whether it supports <see cref="IChannelStore.WaitForChangeAsync"/>.</summary>
    public bool ReportsChanges { get; init; }

    /// <summary>Whether partitions have servers of their own. Counts can then be behind unless they are <see cref="ExactEnds"/>, and one partition can be unavailable alone.</summary>
    public bool HasReplicas { get; init; }

    /// <summary>Whether progress keeps expired messages from being deleted, unless its reader is registered.</summary>
    public bool NeedsRegistration { get; init; }

    /// <summary>Whether it keeps the ids of all messages in a sorted index. With random ids, each append then writes another page of it.</summary>
    public bool SortsIds { get; init; }

    public bool CanWait => WaitsMax > 0;

    /// <summary>Whether a wait costs the store nothing, so that idle partitions need no polls.</summary>
    public bool HasFreeWaits => WaitsMax == int.MaxValue;
}
