using Npgsql;

namespace Chirps.Postgres;

/// <summary>The committed rows of the table <c>pending</c>, and the transactions that may still commit rows with lower numbers.</summary>
/// <param name="Numbers">The numbers of the oldest rows, in order.</param>
/// <param name="IsBacklog">Whether there are more than one statement moves.</param>
/// <param name="Newest">The highest number of a row; 0 if there is none.</param>
/// <param name="Issued">The last number of the sequence, if the role may read it.</param>
/// <param name="Running">The transactions that the snapshot lists as running.</param>
/// <param name="FirstNewer">The first transaction that is too new for that list.</param>
/// <param name="Newer">The number of such transactions.</param>
internal sealed record PendingScan(long[] Numbers, bool IsBacklog, long Newest, long? Issued, long[] Running, long FirstNewer, int Newer)
{
    /// <summary>
    /// Its arguments are the cluster and a <see cref="PendingCursor"/>. It starts lower if one of the open transactions has ended, or the sequence was set back.
    /// <c>age</c> counts the ids up to the next one, and must run after the sequence is read. On a standby, <c>end_of</c> fails.
    /// </summary>
    public const string Sql = $"""
        with seen as materialized (
          select pg_current_snapshot() as snapshot,
            case when has_sequence_privilege('chirps.pending_seq_seq', 'select, usage') then coalesce(pg_sequence_last_value('chirps.pending_seq_seq'), 0) end as issued),
        start as (
          select case when issued + 1 < $2 then 0
            else least($2, (select min(seq) from unnest($3, $4) open (id, seq) where pg_visible_in_snapshot(id::text::xid8, snapshot))) end as seq
          from seen),
        oldest as (select seq, length(payload) as bytes from chirps.pending where cluster = $1 and seq >= (select seq from start) order by seq limit 1001)
        select array(select seq from oldest order by seq),
          (select count(*) > 1000 or coalesce(sum(bytes), 0) > 4194304 from oldest),
          coalesce((select max(seq) from chirps.pending where cluster = $1 and seq >= (select max(seq) from oldest)), 0),
          issued,
          array(select pg_snapshot_xip(snapshot)::text::bigint),
          pg_snapshot_xmax(snapshot)::text::bigint,
          age(xid(pg_snapshot_xmax(snapshot))),
          case when pg_is_in_recovery() then (chirps.end_of($1, '', 0)).next end,
          {PostgresSchema.RequireRestored}
        from seen
        """;

    public PendingRange Range => new(Numbers.FirstOrDefault(), Newest);

    public static async Task<PendingScan> ReadAsync(NpgsqlDataReader row)
    {
        await row.ReadAsync().ConfigureAwait(false);
        return new PendingScan(
            row.GetFieldValue<long[]>(0), row.GetBoolean(1), row.GetInt64(2), row.GetFieldValue<long?>(3), row.GetFieldValue<long[]>(4), row.GetInt64(5), row.GetInt32(6));
    }
}
