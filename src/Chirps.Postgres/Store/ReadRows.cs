using System.Buffers;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol.Messages;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>The result of the function <c>read</c> of the schema.</summary>
/// <param name="End">The end of the partition.</param>
/// <param name="HasMark">Whether the partition has the message that the request has named.</param>
/// <param name="Trail">Marks before the requested offset, if they were requested.</param>
/// <param name="Messages">The messages, which the caller disposes.</param>
internal sealed record ReadRows(PartitionEnd End, bool HasMark, List<ReadMark> Trail, PolledMessages Messages)
{
    /// <summary>The function <c>read</c> returns about this many bytes at most.</summary>
    public const int BytesMax = 4 << 20;

    /// <summary>Reads from the offset <c>$4</c> on.</summary>
    public const string AtOffset = "select *, 0 from chirps.read($1, $2, $3, $4, $5, $6, $7, $8)";

    /// <summary>Reads from the time <c>$4</c> on.</summary>
    public const string AtTime = "select *, 0 from chirps.read($1, $2, $3, chirps.find_time($1, $2, $3, $4), $5, $6, $7, $8)";

    private const string Select = """
        select pos, stored, origin, id, headers, payload, coalesce(next_bytes, 0) from (
          select *, sum(length(headers) + length(payload)) over earlier as bytes_before, lead(length(payload)) over earlier as next_bytes from (
        """;

    private const string Limit = ") whole window earlier as (rows between unbounded preceding and 1 preceding)) counted where coalesce(bytes_before, 0) < $9";

    private const int Offset = 0;
    private const int StoredAt = 1;
    private const int Origin = 2;
    private const int Id = 3;
    private const int Headers = 4;
    private const int Payload = 5;
    private const int NextBytes = 6;

    /// <summary>On a slow link, ends the rows with the message that exceeds the limit, and gives each the size of the next one. Planning that costs a fifth of a message's delay.</summary>
    public static Statement Within(Statement read, Transfer transfer)
    {
        if (transfer.BytesMax >= BytesMax)
        {
            return read with { Transfer = transfer };
        }

        var sql = read.Sql == AtOffset ? Select + AtOffset + Limit : Select + AtTime + Limit;
        return read with { Sql = sql, Arguments = [.. read.Arguments, transfer.BytesMax], Transfer = transfer };
    }

    public static async Task<ReadRows> ReadAsync(NpgsqlDataReader rows, uint partition, Transfer transfer)
    {
        await rows.ReadAsync().ConfigureAwait(false);
        var (end, hasMark, trail) = (new PartitionEnd(rows.GetInt64(Offset), rows.GetInt64(StoredAt)), rows.GetInt64(Origin) == 1, new List<ReadMark>());
        transfer.Received(0, rows.GetInt32(NextBytes));
        using var messages = new PolledMessagesBuilder(partition, (ulong)end.Next);
        while (await rows.ReadAsync().ConfigureAwait(false))
        {
            var bytes = Add(rows, messages, trail);
            transfer.Received(bytes, rows.GetInt32(NextBytes));
        }

        return new ReadRows(end, hasMark, trail, messages.Build());
    }

    /// <returns>The size of the message.</returns>
    private static int Add(NpgsqlDataReader row, PolledMessagesBuilder messages, List<ReadMark> trail)
    {
        var (offset, storedAt) = ((ulong)row.GetInt64(Offset), (ulong)row.GetInt64(StoredAt));
        if (row.IsDBNull(Id))
        {
            trail.Add(new ReadMark(offset, storedAt));
            return 0;
        }

        var (headerBytes, payloadBytes) = ((int)row.GetBytes(Headers, 0, null, 0, 0), (int)row.GetBytes(Payload, 0, null, 0, 0));
        var bytes = ArrayPool<byte>.Shared.Rent(headerBytes + payloadBytes + 1);
        row.GetBytes(Headers, 0, bytes, 0, headerBytes);
        row.GetBytes(Payload, 0, bytes, headerBytes, payloadBytes);
        messages.Add(new MessageView
        {
            Id = DurableCodec.IdOf(row.GetGuid(Id)),
            Offset = offset,
            BrokerMicroseconds = storedAt,
            OriginMicroseconds = (ulong)row.GetInt64(Origin),
            UserHeaders = bytes.AsSpan(0, headerBytes),
            Payload = bytes.AsSpan(headerBytes, payloadBytes),
        });
        ArrayPool<byte>.Shared.Return(bytes);
        return headerBytes + payloadBytes;
    }
}
