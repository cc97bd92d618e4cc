using System.Text;
using Chirps.Consensus.Replication;
using Chirps.Consensus.State;

namespace Chirps.Consensus.Wire;

/// <summary>Reads a value at the leader, after a majority has confirmed that it leads.</summary>
internal sealed record ReadRequest(string Key) : VoterRequest(RequestKind.Read)
{
    /// <summary>Reads a key that never exists. A <see cref="ValueReply"/> proves that the node leads a majority.</summary>
    public static ReadRequest Probe { get; } = new("");

    public static ReadRequest Read(ref FieldReader reader) => new(Encoding.UTF8.GetString(reader.Rest().Span));

    protected override void Write(FieldWriter writer) => writer.Raw(Encoding.UTF8.GetBytes(Key));

    protected override Reply ReadReply(ReplyFrame frame) => new ValueReply(frame.Value, frame.Number);
}

/// <param name="Value">The value; empty if it does not exist.</param>
/// <param name="Version">Its version; 0 if it does not exist.</param>
internal sealed record ValueReply(ReadOnlyMemory<byte> Value, long Version) : Reply
{
    protected override ReplyFrame ToFrame() => new(AnswerKind.Value, StateCode.Done, Version, Value: Value);
}
