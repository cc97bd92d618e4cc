using Chirps.Engine.Membership;

namespace Chirps.Consensus.Replication;

/// <summary>What a replica knows about the result of a request.</summary>
public enum AnswerKind : byte
{
    /// <summary>The command is committed and applied. <see cref="Answer.Result"/> is its result.</summary>
    Applied,

    /// <summary>The state was read, as of a moment between the request and the answer.</summary>
    Value,

    /// <summary>This replica is not the leader. The request had no effect.</summary>
    NotLeader,

    /// <summary>Too many requests are in progress. The request had no effect.</summary>
    Busy,

    /// <summary>The command does not fit into a message. The request had no effect.</summary>
    TooLarge,

    /// <summary>The requested change of the voters is not possible. The request had no effect.</summary>
    Refused,

    /// <summary>The leader changed or stopped in the meantime. The command may or may not be applied. If it has a number, send it again with the same one.</summary>
    Unknown,
}

/// <summary>The answer to a request.</summary>
/// <param name="Kind">What is known about the request.</param>
/// <param name="Result">The result of an applied command.</param>
/// <param name="Leader">The leader, if it is another replica and known.</param>
/// <param name="Term">The term of that leader, with <see cref="AnswerKind.NotLeader"/>.</param>
public readonly record struct Answer(AnswerKind Kind, CommandResult Result = default, MemberId Leader = default, ulong Term = 0)
{
    /// <summary>
    /// Why this replica has stopped, as in <see cref="GroupStatus.Failure"/>; <see langword="null"/> while it runs. A stopped replica answers <see cref="AnswerKind.Unknown"/>
    /// to the commands that were in progress, and <see cref="AnswerKind.NotLeader"/> to all other requests.
    /// </summary>
    public string? Failure { get; init; }
}
