using Chirps.Consensus.Raft;
using Chirps.Engine.Time;

namespace Chirps.Consensus.Replication;

/// <summary>Additional work of a replica on the loop of its node. Makes decisions only and does no I/O, so it can be simulated together with the replica.</summary>
/// <typeparam name="TState">The state of the group.</typeparam>
internal interface IReplicaHook<in TState>
{
    /// <summary>Called when the state has changed.</summary>
    void Applied(TState state);

    /// <summary>Does the work that is due. Commands that it proposes are sent immediately.</summary>
    /// <returns>When to call it again. It is also called after each input.</returns>
    MeshInstant Advance(MeshInstant now, RaftCore core, TState state);
}
