using System.Text.Json;
using Chirps.Consensus.Replication;

namespace Chirps.Consensus.Wire;

/// <summary>Lists all leases at the leader in one reply, as nodes of version 1 do.</summary>
internal record ListRequest() : VoterRequest(RequestKind.List)
{
    public static ListRequest Read(ref FieldReader reader) => reader.IsComplete ? new ListRequest() : new ListPageRequest(reader.Int64(), reader.Int32());

    protected override void Write(FieldWriter writer)
    {
    }

    protected override Reply? ReadReply(ReplyFrame frame)
    {
        var extension = new FieldReader(frame.Extension);
        return frame.ReadArray(ReplyJson.Default.Rows) is { } rows ? new ListReply(rows) { Listing = extension.Int64(), Offset = extension.Int32() } : null;
    }
}

/// <summary>Reads a page of the leases. Refused if the leader no longer has the list. A leader of version 1 returns all leases instead.</summary>
/// <param name="Listing">The list that the previous page belongs to; 0 for a new list.</param>
/// <param name="Offset">The number of rows in the previous pages.</param>
internal sealed record ListPageRequest(long Listing = 0, int Offset = 0) : ListRequest
{
    protected override void Write(FieldWriter writer)
    {
        writer.Int64(Listing);
        writer.Int32(Offset);
    }
}

/// <param name="Rows">The leases, ordered by name. In pages, a long queue continues in further rows with the same name.</param>
internal sealed record ListReply(IReadOnlyList<LeaseRow> Rows) : Reply
{
    /// <summary>The list to ask for the next page; 0 if there is none.</summary>
    public long Listing { get; init; }

    /// <summary>The number of rows in the previous pages.</summary>
    public int Offset { get; init; }

    protected override ReplyFrame ToFrame()
    {
        var extension = new FieldWriter();
        if (Listing != 0 || Offset != 0)
        {
            extension.Int64(Listing);
            extension.Int32(Offset);
        }

        return new(AnswerKind.Value, Value: JsonSerializer.SerializeToUtf8Bytes(Rows, ReplyJson.Default.Rows), Extension: extension.Written);
    }
}
