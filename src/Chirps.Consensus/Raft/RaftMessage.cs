
namespace Chirps.Consensus.Raft;

/// <summary>The kind of a message between replicas of a group.</summary>
internal enum MessageKind : byte
{
    /// <summary>Asks whether the receiver would vote for the sender, without changing any term (Ongaro's dissertation, section 9.6).</summary>
    PreVote,
    PreVoteReply,
    Vote,
    VoteReply,
    Append,
    AppendReply,

    /// <summary>Announces the leader and the committed index. Separate from <see cref="Append"/>, so that the reply does not wait for the disk.</summary>
    Heartbeat,
    HeartbeatReply,

    /// <summary>Offers a snapshot that replaces the start of the log. The state itself is transferred separately.</summary>
    Snapshot,

    /// <summary>Asks the receiver to start an election at once, because the leader hands over to it (dissertation, section 3.10).</summary>
    TakeOver,
}

/// <summary>A message between two replicas of a group. Each field lists the kinds that use it.</summary>
internal sealed record RaftMessage(MessageKind Kind, ulong Term)
{
    /// <summary>
    /// PreVote, Vote: the sender's last index. Append: the index before the entries. AppendReply: the highest stored index, or the index of the rejected Append. Snapshot: its
    /// index.
    /// </summary>
    public ulong Index { get; init; }

    /// <summary>The term of the entry at <see cref="Index"/>. In a rejected AppendReply: the term of the entry at <see cref="Hint"/>.</summary>
    public ulong LogTerm { get; init; }

    /// <summary>Append, Heartbeat: the highest committed index.</summary>
    public ulong Commit { get; init; }

    /// <summary>Heartbeat, HeartbeatReply: the round that confirms reads.</summary>
    public ulong Round { get; init; }

    /// <summary>
    /// Rejected AppendReply: where the logs may match. Granted VoteReply: how long ago the voter last heard a leader, in units of 100 ns. Append, Heartbeat: 1 if the leader is
    /// quiet. Vote: 1 if the leader has handed over to the sender.
    /// </summary>
    public ulong Hint { get; init; }

    /// <summary>Replies: whether the request was rejected.</summary>
    public bool Refused { get; init; }

    /// <summary>Append: the entries.</summary>
    public IReadOnlyList<LogEntry> Entries { get; init; } = [];

    /// <summary>Snapshot: the voters as of its index.</summary>
    public Configuration? Configuration { get; init; }
}

/// <summary>A message and its receiver.</summary>
internal readonly record struct Outbound(VoterId To, RaftMessage Message);
