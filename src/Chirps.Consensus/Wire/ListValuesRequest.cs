using System.Text.Json;
using Chirps.Consensus.Replication;

namespace Chirps.Consensus.Wire;

/// <summary>Reads the values whose keys have a prefix, in pages. A leader of 0.5 or older refuses it.</summary>
/// <param name="Prefix">The prefix.</param>
/// <param name="After">The last key of the previous page; empty for the first page.</param>
internal sealed record ListValuesRequest(string Prefix, string After) : VoterRequest(RequestKind.ListValues)
{
    public static ListValuesRequest Read(ref FieldReader reader) => new(reader.Text(), reader.Text());

    protected override void Write(FieldWriter writer)
    {
        writer.Text(Prefix);
        writer.Text(After);
    }

    protected override Reply? ReadReply(ReplyFrame frame) => frame.ReadArray(ReplyJson.Default.Values) is { } rows ? new ValuesReply(rows) : null;
}

/// <summary>An agreed value in a list.</summary>
internal sealed record ValueRow(string Key, long Version, ReadOnlyMemory<byte> Value);

/// <param name="Rows">A page of values, ordered by key; empty after the last one.</param>
internal sealed record ValuesReply(IReadOnlyList<ValueRow> Rows) : Reply
{
    private const int PageBytesMax = 1024 * 1024;

    /// <summary>JSON has the value in Base64, and the names of the fields.</summary>
    private const int RowBytes = 64;

    /// <summary>Returns the first values by key, and at least one if there is any.</summary>
    public static ValuesReply FirstPage(ValueRow[] values, int bytesMax)
    {
        var left = Math.Min(bytesMax, PageBytesMax);
        var rows = new List<ValueRow>();
        foreach (var row in values.OrderBy(static row => row.Key, StringComparer.Ordinal).TakeWhile(_ => left > 0))
        {
            rows.Add(row);
            left -= RowBytes + row.Key.Length + (row.Value.Length * 4 / 3);
        }

        return new(rows);
    }

    protected override ReplyFrame ToFrame() => new(AnswerKind.Value, Value: JsonSerializer.SerializeToUtf8Bytes(Rows, ReplyJson.Default.Values));
}
