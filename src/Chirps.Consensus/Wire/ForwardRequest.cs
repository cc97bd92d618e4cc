namespace Chirps.Consensus.Wire;

/// <summary>Asks a follower to send a request to its leader, and to return the reply. For nodes that do not reach the leader themselves.</summary>
/// <param name="Request">The request for the leader.</param>
/// <param name="Timeout">How long the follower waits for the reply.</param>
internal sealed record ForwardRequest(VoterRequest Request, TimeSpan Timeout) : VoterRequest(RequestKind.Forward)
{
    public static ForwardRequest? Read(ref FieldReader reader)
    {
        var timeout = TimeSpan.FromMilliseconds(reader.Int32());
        var rest = reader.Rest();
        var isValid = timeout >= TimeSpan.Zero && !rest.IsEmpty && rest.Span[0] != (byte)RequestKind.Forward;
        return isValid && Decode(rest) is { } request and not GroupRequest ? new(request, timeout) : null;
    }

    protected override void Write(FieldWriter writer)
    {
        writer.Int32((int)Timeout.TotalMilliseconds);
        writer.Raw(Request.Encode());
    }

    protected override Reply? ReadReply(ReplyFrame frame) => ReadReplyOf(Request, frame);
}
