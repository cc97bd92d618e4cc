using Chirps.Consensus.Replication;
using Chirps.Consensus.State;
using Chirps.Engine.Membership;
using Chirps.Node.Raft;

namespace Chirps.Consensus.Wire;

/// <summary>The reply to a <see cref="VoterRequest"/>. The replies in this file can follow any request; the others are beside their request.</summary>
internal abstract record Reply
{
    public byte[] Encode()
    {
        var writer = new FieldWriter();
        ToFrame().Write(writer);
        return writer.Detach();
    }

    /// <summary>Returns the reply for a request that the local replica did not carry out.</summary>
    public static Reply Declined(Answer answer) => answer.Kind == AnswerKind.NotLeader ? new NotLeaderReply(answer.Leader, answer.Term) : new DeclinedReply(answer.Kind);

    protected abstract ReplyFrame ToFrame();
}

/// <summary>The request was carried out, and has no result.</summary>
internal sealed record AcceptedReply : Reply
{
    protected override ReplyFrame ToFrame() => new(AnswerKind.Applied);
}

/// <summary>The node does not lead. The request had no effect.</summary>
/// <param name="Leader">The leader; the default value if the node knows none.</param>
/// <param name="Term">The term of that leader.</param>
internal sealed record NotLeaderReply(MemberId Leader = default, ulong Term = 0) : Reply
{
    public static NotLeaderReply Read(ReplyFrame frame) => new(MemberId.TryParse(frame.Text, out var leader) ? leader : default, (ulong)frame.Number);

    protected override ReplyFrame ToFrame() => new(AnswerKind.NotLeader, Number: (long)Term, Text: Leader.ToString());
}

/// <summary>The request has no result. It had no effect, unless the reason is <see cref="AnswerKind.Unknown"/>.</summary>
internal sealed record DeclinedReply(AnswerKind Reason) : Reply
{
    public static DeclinedReply Busy { get; } = new(AnswerKind.Busy);

    public static DeclinedReply Refused { get; } = new(AnswerKind.Refused);

    public static DeclinedReply Unknown { get; } = new(AnswerKind.Unknown);

    protected override ReplyFrame ToFrame() => new(Reason);
}

/// <summary>The request would exceed a limit, and had no effect.</summary>
/// <remarks>A node of version 1 reads this as busy, and repeats the request until there is room. It would mistake any other outcome for a result.</remarks>
/// <param name="Limit">The limit.</param>
/// <param name="Max">What it allows.</param>
internal sealed record LimitReply(Limit Limit, long Max) : Reply
{
    public static LimitReply Read(ReplyFrame frame) => new((Limit)frame.Extension.Span[0], frame.Number);

    protected override ReplyFrame ToFrame() => new(AnswerKind.Busy, StateCode.LimitReached, Max, Extension: new[] { (byte)Limit });
}

/// <summary>No reply has arrived.</summary>
/// <param name="Outcome">The reason. <see cref="RaftOutcome.NoGroup"/> means that the node does not run the consensus services at this moment.</param>
internal sealed record NoReply(RaftOutcome Outcome) : Reply
{
    protected override ReplyFrame ToFrame() => new(AnswerKind.Unknown);
}
