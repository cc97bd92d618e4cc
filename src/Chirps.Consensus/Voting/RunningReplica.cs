using Chirps.Consensus.Replication;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.State;

namespace Chirps.Consensus.Voting;

/// <summary>A replica from its start to its stop. Keeps its fences above those of earlier groups.</summary>
internal sealed class RunningReplica(RaftNode<ConsensusState> raft, ConsensusHook hook, TimeProvider time)
{
    /// <summary>The number of the only group.</summary>
    public const ulong Group = 1;

    /// <summary>How many values are written again at once. Even the largest ones then fit into the uncommitted part of the log.</summary>
    private const int RewriteBatch = 16;

    /// <summary>Whether <see cref="ConsensusState.IsRaised"/> was seen, which then stays so.</summary>
    private bool _isRaised;

    public RaftNode<ConsensusState> Raft => raft;

    public ConsensusHook Hook => hook;

    /// <summary>A recent status; <see langword="null"/> before the first one, and after the stop.</summary>
    public GroupStatus? Status => raft.Status is [var status, ..] ? status : null;

    /// <summary>Whether its disk has failed, or an unexpected error has ended its thread.</summary>
    public bool HasFailed => raft.Failure.IsCompleted;

    /// <summary>Returns a revision that no group has reached by a time of day.</summary>
    public static long RevisionAt(DateTimeOffset now) => (now - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    /// <summary>Raises the fences of a new group above those of earlier ones.</summary>
    /// <returns><see langword="null"/> if they are; otherwise why not.</returns>
    public async ValueTask<Answer?> RaiseAsync()
    {
        if (_isRaised)
        {
            return null;
        }

        var isRaised = false;
        var answer = await raft.ReadAsync(Group, state => isRaised = state.IsRaised).ConfigureAwait(WorkThread.IsCurrent);
        if (answer.Kind == AnswerKind.Value && !isRaised)
        {
            // The only use of the time of day: earlier groups had lower fences, unless the clock was set back since then.
            answer = await raft.ProposeAsync(Group, new RaiseCommand(RevisionAt(time.GetUtcNow())).Encode()).ConfigureAwait(WorkThread.IsCurrent);
            isRaised = answer.Kind == AnswerKind.Applied;
        }

        _isRaised = isRaised;
        return isRaised ? null : answer;
    }

    /// <summary>Raises the fences and versions of a recovered group above all that the lost voters may have given out.</summary>
    public async Task RaiseAllAsync(CancellationToken stopping)
    {
        var (revision, rewrites) = (0L, Array.Empty<PutCommand>());
        void Read(ConsensusState state)
            => (revision, rewrites) = (state.Revision, [.. state.Keys.Select(key => new PutCommand(Guid.NewGuid(), key, state.Get(key).Version, state.Get(key).Value))]);
        while (await raft.ReadAsync(Group, Read).ConfigureAwait(false) is { Kind: not AnswerKind.Value } answer)
        {
            if (answer.Failure is not null || HasFailed)
            {
                throw new IOException("The replica has failed during the recovery.");
            }

            await Task.Delay(Step.ShortPause / 10, stopping).ConfigureAwait(false);
        }

        // Revisions begin at the time of the founding in microseconds, and grow more slowly than that. The second bound holds if the clock is behind.
        await CommitAsync(new RaiseCommand(Math.Max(RevisionAt(time.GetUtcNow()), revision + RecoveryPlan.RevisionGap))).ConfigureAwait(false);

        // A value may have had a later version on the lost voters, and watches ignore lower ones.
        foreach (var batch in rewrites.Chunk(RewriteBatch))
        {
            await Task.WhenAll(batch.Select(CommitAsync)).ConfigureAwait(false);
        }

        async Task CommitAsync(StateCommand command)
        {
            var answer = await raft.ProposeAsync(Group, command.Encode()).WaitAsync(stopping).ConfigureAwait(false);
            if (answer.Kind is not (AnswerKind.Applied or AnswerKind.TooLarge))
            {
                throw new IOException($"The replica did not store a command during the recovery: {answer.Kind}.");
            }
        }
    }
}
