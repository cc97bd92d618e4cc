using Chirps.Consensus.Replication;

namespace Chirps.Consensus.Voting;

/// <summary>The reply to a <see cref="Question"/>.</summary>
/// <param name="Kind">What is known about the request.</param>
/// <param name="Result">The result of a command. For <see cref="AnswerKind.NotLeader"/>, its number is the term.</param>
/// <param name="Text">The node that holds a lease, or the leader.</param>
/// <param name="Value">A value or a list.</param>
internal sealed record Reply(AnswerKind Kind, CommandResult Result = default, string Text = "", ReadOnlyMemory<byte> Value = default)
{
    public byte[] Encode()
    {
        var writer = new FieldWriter();
        writer.Byte((byte)Kind);
        writer.Byte((byte)Result.Code);
        writer.UInt64((ulong)Result.Number);
        writer.Text(Text);
        writer.Bytes(Value.Span);
        return writer.Written.ToArray();
    }

    public static Reply Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new FieldReader(bytes);
        var reply = new Reply((AnswerKind)reader.Byte(), new CommandResult(reader.Byte(), (long)reader.UInt64()), reader.Text(), reader.Bytes());
        return reader.IsIntact ? reply : new Reply(AnswerKind.Unknown);
    }
}
