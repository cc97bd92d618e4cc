using Chirps.Consensus.Replication;
using Chirps.Consensus.State;

namespace Chirps.Consensus.Wire;

/// <summary>Adds an attempt to the queue of a lease. The leader answers when the lease is granted or the wait is over.</summary>
internal sealed record AcquireRequest(AcquireCommand Command, TimeSpan Wait) : VoterRequest(RequestKind.Acquire)
{
    public static AcquireRequest? Read(ref FieldReader reader)
    {
        var wait = TimeSpan.FromMilliseconds(reader.Int32());
        return StateCommand.Decode(reader.Rest()) is AcquireCommand command ? new(command, wait) : null;
    }

    protected override void Write(FieldWriter writer)
    {
        writer.Int32((int)Math.Ceiling(Wait.TotalMilliseconds));
        Command.Write(writer);
    }

    protected override Reply ReadReply(ReplyFrame frame) => AttemptReply.Of(new CommandResult((int)frame.Code, frame.Number));
}

/// <param name="Status"><see cref="StateCode.Granted"/>, <see cref="StateCode.Waiting"/> or <see cref="StateCode.Ended"/>.</param>
/// <param name="Fence">The fence of the granted lease; otherwise 0.</param>
internal sealed record AttemptReply(StateCode Status, long Fence) : Reply
{
    public static AttemptReply Of(CommandResult result) => new((StateCode)result.Code, (StateCode)result.Code == StateCode.Granted ? result.Number : 0);

    protected override ReplyFrame ToFrame() => new(AnswerKind.Applied, Status, Fence);
}
