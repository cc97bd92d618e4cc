using Chirps.Consensus.Raft;
using Chirps.Consensus.State;
using Chirps.Consensus.Wire;

namespace Chirps.Consensus;

/// <summary>The leader's check of a command before it enters the log. Enforces the limits, and answers repetitions. Used only on the loop of the replica.</summary>
/// <remarks>Applying a command never refuses it, because voters of all versions and with any options must reach the same state.</remarks>
/// <param name="max">The limits of the group.</param>
internal sealed class Admission(Usage max)
{
    /// <summary>The bytes of values that can wait for a majority. Renewals and heartbeats are sent behind them.</summary>
    private const int PendingBytesMax = 4 << 20;

    /// <summary>Values up to this size get twice as much, so that large ones cannot keep them out.</summary>
    private const int SmallValueBytes = 4096;

    /// <summary>The room beyond the limits that only Orleans' membership tables can use. A silo cannot start without writing its table.</summary>
    private static readonly Usage _tableReserve = new(Values: 1000, ValueBytes: 8 << 20);

    private readonly Queue<(ulong Index, Usage Growth, PutCommand? Write)> _pending = [];
    private readonly HashSet<Guid> _pendingWrites = [];
    private Usage _pendingGrowth;
    private long _pendingBytes;
    private ulong _term;
    private ulong _readyIndex;

    /// <param name="command">The command.</param>
    /// <param name="core">The replica, which leads.</param>
    /// <param name="state">Its state.</param>
    /// <param name="applied">The index of the last entry that was applied to the state.</param>
    /// <returns>The reply; <see langword="null"/> if the command has to be proposed.</returns>
    public Reply? Check(StateCommand command, RaftCore core, ConsensusState state, ulong applied)
    {
        if (command is not (OpenCommand or AcquireCommand or PutCommand))
        {
            return null;
        }

        if (!CatchUp(core, applied))
        {
            return DeclinedReply.Busy;
        }

        if (state.ResultOfRepeated(command) is { } result)
        {
            return command is AcquireCommand ? AttemptReply.Of(result) : new ChangeRequest(command).ReplyFor(result);
        }

        if (command is PutCommand write && (_pendingWrites.Contains(write.Id) || !HasRoomFor(write)))
        {
            return DeclinedReply.Busy;
        }

        var growth = state.GrowthOf(command);
        var allowed = command is PutCommand { Key: var key } && IsMembershipTable(key) ? max + _tableReserve : max;
        if (state.Usage.ExceededBy(growth, allowed) is { } limit)
        {
            return new LimitReply(limit, max[limit]);
        }

        // Whether the command fits depends on commands that are not applied yet.
        return (state.Usage + _pendingGrowth).ExceededBy(growth, allowed) is null ? null : DeclinedReply.Busy;
    }

    /// <summary>Records that a command has entered the log.</summary>
    public void Proposed(StateCommand command, ConsensusState state, ulong index)
    {
        if (command is not (OpenCommand or AcquireCommand or PutCommand))
        {
            return;
        }

        var (growth, write) = (state.GrowthOf(command), command as PutCommand);
        _pending.Enqueue((index, growth, write));
        _pendingGrowth += growth;
        if (write is not null)
        {
            _pendingWrites.Add(write.Id);
            _pendingBytes += write.Value.Length;
        }
    }

    private static bool IsMembershipTable(string key) => key.StartsWith("orleans/", StringComparison.Ordinal) && key.EndsWith("/members", StringComparison.Ordinal);

    private bool HasRoomFor(PutCommand write) => _pendingBytes < (write.Value.Length <= SmallValueBytes ? 2 * PendingBytesMax : PendingBytesMax);

    /// <summary>Forgets the commands that were applied, or proposed in an earlier term.</summary>
    /// <returns>Whether the state contains all commands of earlier leaders.</returns>
    private bool CatchUp(RaftCore core, ulong applied)
    {
        if (!core.IsReady)
        {
            return false;
        }

        var isNewTerm = _term != core.Term;
        if (isNewTerm)
        {
            (_term, _readyIndex) = (core.Term, core.Commit);
        }

        while (_pending.Count > 0 && (isNewTerm || _pending.Peek().Index <= applied))
        {
            var (_, growth, write) = _pending.Dequeue();
            _pendingGrowth -= growth;
            if (write is not null)
            {
                _pendingWrites.Remove(write.Id);
                _pendingBytes -= write.Value.Length;
            }
        }

        return applied >= _readyIndex;
    }
}
