using Chirps.Consensus.Raft;

namespace Chirps.Consensus.Replication;

/// <content>Proposals that depend on the state of the leader.</content>
public sealed partial class RaftNode<TState>
{
    /// <summary>Proposes a command if a check accepts it. Both happen on the loop thread, with no other command in between.</summary>
    /// <param name="group">The number of the group.</param>
    /// <param name="command">The command.</param>
    /// <param name="admit">Gets the replica, its state and the last applied index, if the replica leads. Returns <see langword="false"/> to refuse the command.</param>
    /// <param name="proposed">Gets the state and the index of the new entry.</param>
    internal Task<Answer> ProposeAsync(ulong group, ReadOnlyMemory<byte> command, Func<RaftCore, TState, ulong, bool> admit, Action<TState, ulong> proposed) => AskAsync(group, (_, replica, answer) =>
    {
        if (replica.Core.Role == RaftRole.Leader && !admit(replica.Core, replica.State, replica.Applied))
        {
            answer.TrySetResult(new Answer(AnswerKind.Refused));
        }
        else if (Propose(replica, command, answer) is { } index)
        {
            proposed(replica.State, index);
        }
    });

    /// <returns>The index of the entry; <see langword="null"/> if the command was declined.</returns>
    private ulong? Propose(Replica<TState> replica, ReadOnlyMemory<byte> command, TaskCompletionSource<Answer> answer)
    {
        if (command.Length > CommandBytesMax)
        {
            answer.TrySetResult(new Answer(AnswerKind.TooLarge));
            return null;
        }

        if (!replica.Core.TryPropose(command, out var index))
        {
            Decline(replica, answer);
            return null;
        }

        replica.Proposals[index] = (replica.Core.Term, answer);
        return index;
    }
}
