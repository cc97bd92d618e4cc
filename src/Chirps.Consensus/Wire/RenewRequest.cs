using System.Text.Json;
using Chirps.Consensus.Replication;
using Chirps.Consensus.State;

namespace Chirps.Consensus.Wire;

/// <summary>Renews the session of a process at the leader. Refused if the leader is about to end the session.</summary>
internal sealed record RenewRequest(Guid Session) : VoterRequest(RequestKind.Renew)
{
    public static RenewRequest Read(ref FieldReader reader) => new(reader.Guid());

    protected override void Write(FieldWriter writer) => writer.Guid(Session);

    protected override Reply? ReadReply(ReplyFrame frame) => frame.ReadArray(ReplyJson.Default.Numbers) is { } fences ? new RenewReply(frame.Code == StateCode.Done, fences) : null;
}

/// <param name="IsOpen">Whether the session exists.</param>
/// <param name="RevokedFences">The fences of the revoked leases that the session still has to release.</param>
internal sealed record RenewReply(bool IsOpen, IReadOnlyList<long> RevokedFences) : Reply
{
    protected override ReplyFrame ToFrame() => new(AnswerKind.Value, IsOpen ? StateCode.Done : StateCode.Ended, Value: JsonSerializer.SerializeToUtf8Bytes(RevokedFences, ReplyJson.Default.Numbers));
}
