using System.Text.Json;
using Chirps.Consensus.Replication;

namespace Chirps.Consensus.Wire;

/// <summary>Lists the leases at the leader.</summary>
internal sealed record ListRequest() : VoterRequest(RequestKind.List)
{
    protected override void Write(FieldWriter writer)
    {
    }

    protected override Reply? ReadReply(ReplyFrame frame) => frame.ReadArray(ReplyJson.Default.Rows) is { } rows ? new ListReply(rows) : null;
}

/// <param name="Rows">The leases, ordered by name.</param>
internal sealed record ListReply(IReadOnlyList<LeaseRow> Rows) : Reply
{
    protected override ReplyFrame ToFrame() => new(AnswerKind.Value, Value: JsonSerializer.SerializeToUtf8Bytes(Rows, ReplyJson.Default.Rows));
}
