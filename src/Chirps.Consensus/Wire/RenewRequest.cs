using System.Text.Json;
using Chirps.Consensus.Replication;
using Chirps.Consensus.State;

namespace Chirps.Consensus.Wire;

/// <summary>Renews the session of a process at the leader. Refused if the leader is about to end the session.</summary>
internal sealed record RenewRequest(Guid Session) : VoterRequest(RequestKind.Renew)
{
    public static RenewRequest Read(ref FieldReader reader) => new(reader.Guid());

    protected override void Write(FieldWriter writer) => writer.Guid(Session);

    protected override Reply? ReadReply(ReplyFrame frame)
    {
        if (frame.ReadArray(ReplyJson.Default.Numbers) is not { } fences)
        {
            return null;
        }

        var extension = new FieldReader(frame.Extension);
        var (keepsTime, attempts) = (extension.Byte() == 1, new long[fences.Count]);
        for (var index = 0; index < attempts.Length; index++)
        {
            attempts[index] = extension.Int64();
        }

        return new RenewReply(frame.Code == StateCode.Done, fences) { KeepsSessionTime = keepsTime, RevokedAttempts = extension.IsIntact ? attempts : null };
    }
}

/// <param name="IsOpen">Whether the session exists.</param>
/// <param name="RevokedFences">The fences of the revoked leases that the session still has to release.</param>
internal sealed record RenewReply(bool IsOpen, IReadOnlyList<long> RevokedFences) : Reply
{
    /// <summary>Whether this leader and its successors keep the session for the time in its id. Otherwise, only the configured lease time is certain.</summary>
    public bool KeepsSessionTime { get; init; }

    /// <summary>The attempt for each revoked fence; <see langword="null"/> from a leader of version 1.</summary>
    public IReadOnlyList<long>? RevokedAttempts { get; init; }

    protected override ReplyFrame ToFrame()
    {
        var extension = new FieldWriter();
        if (RevokedAttempts is not null)
        {
            extension.Byte(KeepsSessionTime ? (byte)1 : (byte)0);
            foreach (var attempt in RevokedAttempts)
            {
                extension.Int64(attempt);
            }
        }

        var fences = JsonSerializer.SerializeToUtf8Bytes(RevokedFences, ReplyJson.Default.Numbers);
        return new(AnswerKind.Value, IsOpen ? StateCode.Done : StateCode.Ended, Value: fences, Extension: extension.Written);
    }
}
