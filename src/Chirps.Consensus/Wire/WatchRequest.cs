using Chirps.Consensus.Replication;
using Chirps.Consensus.State;

namespace Chirps.Consensus.Wire;

/// <summary>Waits at any voter for a change. That voter may be behind the leader. If nothing changes in time, it answers <see cref="DeclinedReply.Busy"/>.</summary>
internal abstract record WatchRequest() : VoterRequest(RequestKind.Watch)
{
    /// <summary>A version or fence that never occurs, so the voter answers at once.</summary>
    public const long NothingKnown = -1;

    /// <summary>Reads the fields, which have the layout of a reply.</summary>
    public static VoterRequest? Read(ref FieldReader reader) => ReplyFrame.Decode(reader.Rest()) switch
    {
        { Kind: AnswerKind.Value } frame => new WatchValueRequest(frame.Text, frame.Number),
        { Kind: AnswerKind.Applied, Extension.IsEmpty: false } frame => new ReadHolderRequest(frame.Text),
        { Kind: AnswerKind.Applied } frame => new WatchLeaseRequest(frame.Text, frame.Number),
        _ => null,
    };
}

/// <summary>Waits until a value has another version.</summary>
internal sealed record WatchValueRequest(string Key, long KnownVersion) : WatchRequest
{
    protected override void Write(FieldWriter writer) => new ReplyFrame(AnswerKind.Value, StateCode.Done, KnownVersion, Key).Write(writer);

    protected override Reply ReadReply(ReplyFrame frame) => new ValueReply(frame.Value, frame.Number);
}

/// <summary>Waits until a lease has another fence.</summary>
internal sealed record WatchLeaseRequest(string Name, long KnownFence) : WatchRequest
{
    protected override void Write(FieldWriter writer) => new ReplyFrame(AnswerKind.Applied, StateCode.Done, KnownFence, Name).Write(writer);

    protected override Reply ReadReply(ReplyFrame frame) => new HolderReply(frame.Text, frame.Number);
}

/// <summary>Reads the holder of a lease at the leader, after a majority has confirmed that it leads. A voter of version 1 reads it as a watch, and answers at once.</summary>
internal sealed record ReadHolderRequest(string Name) : VoterRequest(RequestKind.Watch)
{
    protected override void Write(FieldWriter writer) => new ReplyFrame(AnswerKind.Applied, StateCode.Done, WatchRequest.NothingKnown, Name, Extension: new byte[] { 1 }).Write(writer);

    protected override Reply ReadReply(ReplyFrame frame) => new HolderReply(frame.Text, frame.Number);
}

/// <param name="Node">The node that holds the lease; empty if it is free.</param>
/// <param name="Fence">Its fence; 0 if it is free.</param>
internal sealed record HolderReply(string Node, long Fence) : Reply
{
    protected override ReplyFrame ToFrame() => new(AnswerKind.Applied, StateCode.Done, Fence, Node);
}
