namespace Chirps.Consensus.Replication;

/// <summary>The state that a group of replicas agrees on. Only commands change it, and the same commands lead to the same state on every replica.</summary>
/// <typeparam name="TSelf">The implementing type. A new instance must be the state before the first command.</typeparam>
/// <remarks>
/// Implementations must not use clocks, random numbers or anything else that differs between nodes. They need not be thread-safe.
/// An exception in any member stops the replica; see <see cref="GroupStatus.Failure"/>.
/// </remarks>
public interface IReplicatedState<TSelf>
    where TSelf : class, IReplicatedState<TSelf>, new()
{
    /// <summary>The number of items, for display.</summary>
    int Count { get; }

    /// <summary>The approximate size in bytes. Snapshots of a large state are stored less often.</summary>
    long Bytes { get; }

    /// <summary>Reads the output of <see cref="Write"/>.</summary>
    /// <returns>The state; <see langword="null"/> if the bytes are damaged.</returns>
    static abstract TSelf? Read(ReadOnlyMemory<byte> bytes);

    /// <summary>Applies a committed command. Reject an invalid one with a result: an exception would stop every replica, also after a restart.</summary>
    /// <param name="command">The bytes of the command. Copy the parts that the state keeps.</param>
    CommandResult Apply(ReadOnlyMemory<byte> command);

    /// <summary>Copies the current state. The copy is written as a snapshot while this instance continues to change.</summary>
    TSelf Copy();

    /// <summary>Writes the whole state.</summary>
    /// <param name="part">Receives the bytes in order, in parts of any size. The buffer can be reused when the call returns.</param>
    void Write(Action<ReadOnlyMemory<byte>> part);
}

/// <summary>The result of a command. The state defines the meaning of both numbers.</summary>
/// <param name="Code">For example, a member of an enum.</param>
/// <param name="Number">For example, a version.</param>
public readonly record struct CommandResult(int Code, long Number = 0);
