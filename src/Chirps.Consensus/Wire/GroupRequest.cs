using System.Text;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Voting;
using Chirps.Engine.Membership;

namespace Chirps.Consensus.Wire;

/// <summary>A request about the group and its voters. Nodes without a replica answer it too.</summary>
internal abstract record GroupRequest(RequestKind Kind) : VoterRequest(Kind)
{
    /// <returns>The request; <see langword="null"/> if the kind is unknown.</returns>
    public static GroupRequest? Read(RequestKind kind, ref FieldReader reader) => kind switch
    {
        RequestKind.IsBlank => new IsBlankRequest(),
        RequestKind.Join => new JoinRequest(Origin.Parse(Encoding.UTF8.GetString(reader.Rest().Span))),
        RequestKind.Claim => GroupRecord.Parse(reader.Text()) is { } claim ? new ClaimRequest(claim) : null,
        RequestKind.Leave => LeaveRequest.Read(ref reader),
        RequestKind.LogEnd => new LogEndRequest(),
        _ => null,
    };

    protected override void Write(FieldWriter writer)
    {
    }

    protected override Reply? ReadReply(ReplyFrame frame) => new AcceptedReply();
}

/// <summary>Accepted if the node knows of no group; otherwise refused.</summary>
internal sealed record IsBlankRequest() : GroupRequest(RequestKind.IsBlank);

/// <summary>Starts a replica of a group on the node, before the leader adds it to the voters. Refused if the node belongs to another group.</summary>
internal sealed record JoinRequest(Origin Origin) : GroupRequest(RequestKind.Join)
{
    protected override void Write(FieldWriter writer) => writer.Raw(Encoding.UTF8.GetBytes(Origin.ToString()));
}

/// <summary>Announces a group before it is founded. Accepted if the node knows of no other group and has stored this one; otherwise refused.</summary>
internal sealed record ClaimRequest(GroupRecord Claim) : GroupRequest(RequestKind.Claim)
{
    protected override void Write(FieldWriter writer) => writer.Text(Claim.ToString());
}

/// <summary>Tells a voter that a process is stopping. When it has drained, the leader answers whether it can stop: with a <see cref="ReleasedReply"/>, or as busy.</summary>
internal sealed record LeaveRequest(MemberId Node, Generation Generation, StopPhase Phase) : GroupRequest(RequestKind.Leave)
{
    public static LeaveRequest? Read(ref FieldReader reader)
    {
        var (name, generation, phase) = (reader.Text(), reader.UInt64(), (StopPhase)reader.Byte());
        return MemberId.TryParse(name, out var node) && phase is StopPhase.Draining or StopPhase.Drained ? new LeaveRequest(node, new Generation(generation), phase) : null;
    }

    protected override void Write(FieldWriter writer)
    {
        writer.Text(Node.ToString());
        writer.UInt64(Generation.Value);
        writer.Byte((byte)Phase);
    }

    protected override Reply? ReadReply(ReplyFrame frame) => GroupRecord.Parse(frame.Text) is { } group ? new ReleasedReply(group) : null;
}

/// <summary>The node can stop.</summary>
/// <param name="Group">The committed voters. They include the node if it keeps its seat.</param>
internal sealed record ReleasedReply(GroupRecord Group) : Reply
{
    protected override ReplyFrame ToFrame() => new(AnswerKind.Applied, Text: Group.ToString());
}

/// <summary>Asks for the last entry of the node's log, to find the best replica for a recovery. Refused if the node has none.</summary>
internal sealed record LogEndRequest() : GroupRequest(RequestKind.LogEnd)
{
    protected override Reply? ReadReply(ReplyFrame frame)
    {
        var reader = new FieldReader(frame.Value);
        var reply = new LogEndReply(reader.UInt64(), (ulong)frame.Number);
        return reader.IsIntact ? reply : null;
    }
}

/// <summary>The last entry of a log.</summary>
internal sealed record LogEndReply(ulong Term, ulong Index) : Reply
{
    protected override ReplyFrame ToFrame()
    {
        var term = new FieldWriter();
        term.UInt64(Term);
        return new ReplyFrame(AnswerKind.Value, Number: (long)Index, Value: term.Detach());
    }
}
