using Chirps.Consensus.Replication;
using Chirps.Consensus.State;

namespace Chirps.Consensus.Wire;

/// <summary>Applies a command at the leader.</summary>
internal sealed record ChangeRequest(StateCommand Command) : VoterRequest(RequestKind.Change)
{
    public static ChangeRequest? Read(ref FieldReader reader) => StateCommand.Decode(reader.Rest()) is { } command ? new(command) : null;

    /// <summary>Returns the reply for the result of the command.</summary>
    public Reply ReplyFor(CommandResult result) => Command is PutCommand ? new WriteReply((StateCode)result.Code, result.Number) : new CommandReply((StateCode)result.Code);

    protected override void Write(FieldWriter writer) => Command.Write(writer);

    protected override Reply ReadReply(ReplyFrame frame) => ReplyFor(new CommandResult((int)frame.Code, frame.Number));
}

/// <summary>A command was applied.</summary>
internal sealed record CommandReply(StateCode Code) : Reply
{
    protected override ReplyFrame ToFrame() => new(AnswerKind.Applied, Code);
}

/// <summary>A <see cref="PutCommand"/> was applied.</summary>
/// <param name="Code">Whether the value was written.</param>
/// <param name="Version">The version that was written, or the other version that the value has. 0 if the value does not exist.</param>
internal sealed record WriteReply(StateCode Code, long Version) : Reply
{
    protected override ReplyFrame ToFrame() => new(AnswerKind.Applied, Code, Version);
}
