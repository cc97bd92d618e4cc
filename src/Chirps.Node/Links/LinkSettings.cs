using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Node.Links;

/// <summary>Settings and counters that all links of a node share.</summary>
/// <param name="Generation">The generation of this node's process at its start.</param>
/// <param name="DataLanes">The number of lanes for messages that are assigned by topic.</param>
/// <param name="Limits">The limits of queues and messages.</param>
/// <param name="Metrics">The metrics of the links.</param>
/// <param name="Dial">Connects a link unless it is already connected.</param>
internal sealed record LinkSettings(ulong Generation, int DataLanes, LimitOptions Limits, MeshMetrics Metrics, Action<PeerLink> Dial)
{
    private long _epochs;
    private ulong _generation = Generation;

    /// <summary>The generation of this node's process. It changes if other members knew a later process of the same name.</summary>
    public ulong Generation
    {
        get => Volatile.Read(ref _generation);
        set => Volatile.Write(ref _generation, value);
    }

    /// <summary>The memory budget of all unsettled sends. Stream buffers hold another copy of the messages in flight, which is not counted here.</summary>
    public SendMemory Memory { get; init; } = new(MemoryShare.AtMost(long.MaxValue));

    /// <summary>Called after a send on a link that is not watched yet, see <see cref="PeerLink.CheckSends"/>.</summary>
    public Action<PeerLink> Waits { get; init; } = static _ => { };

    /// <inheritdoc cref="IPeerEvents.SendDueSoon"/>
    public Action DueSoon { get; init; } = static () => { };

    /// <summary>Called when a link has chosen the connection for its messages.</summary>
    public Action<MemberId> Admitted { get; init; } = static _ => { };

    /// <summary>Receives the failures of work on the thread pool.</summary>
    public ILogger Log { get; init; } = NullLogger.Instance;

    /// <summary>The node's thread for work that must not wait for the pool; <see langword="null"/> for a link without a node.</summary>
    public WorkThread? Thread { get; init; }

    /// <summary>The wall clock.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>Returns the next epoch. Epochs grow across all links of a process, so a link that is created again for a peer never reuses one.</summary>
    public ulong NextEpoch() => (ulong)Interlocked.Increment(ref _epochs);
}
