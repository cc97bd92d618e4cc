using System.Text;
using Chirps.Channels.Stores;

namespace Chirps.Postgres;

/// <summary>Finds and moves the messages that applications have committed in their transactions. Thread-safe.</summary>
internal sealed class PendingTable(Database database)
{
    /// <summary>After this many polls, a scan ignores the cursor. Version 0.6.0 takes a number an instant before its transaction has an id, and a restore can add any number.</summary>
    private const int PollsUntilFullScan = 60;

    /// <summary>
    /// The function <c>move_pending</c> for known rows. The lock lets one node move at a time, so that the messages keep their order.
    /// Without the lower bound, a plan for a table that looks empty could read its whole index.
    /// </summary>
    private const string MoveSql = """
        with locked as (select from chirps.clusters where name = $1 for no key update),
        moved as (delete from chirps.pending where cluster = $1 and seq = any ($2) and seq >= $2[1] and (select count(*) from locked) >= 0 returning *),
        layouts as materialized (
          select channel, chirps.ensure($1, channel, partitions, retention) as partitions
          from (select distinct on (channel) channel, partitions, retention from moved order by channel, seq) firsts),
        routed as (
          select distinct on (channel, number, m.id) channel, (m.key_hash % l.partitions)::int as number, m.seq, m.id, m.origin, m.headers, m.payload
          from moved m join layouts l using (channel) order by channel, number, m.id, m.seq)
        select channel, number,
          chirps.append($1, channel, number, array_agg(id order by seq), array_agg(origin order by seq), array_agg(headers order by seq), array_agg(payload order by seq))
        from routed group by channel, number order by channel, number
        """;

    private readonly byte[] _cluster = Encoding.UTF8.GetBytes(database.Settings.Cluster);

    /// <summary>Each position stays valid during its session, so concurrent calls may overwrite each other's.</summary>
    private volatile Position? _position;
    private long _polls;

    public Task<PendingRange> PollAsync(AppendWait wait, CancellationToken cancellationToken)
    {
        Interlocked.Increment(ref _polls);
        return FindAsync(wait, cancellationToken);
    }

    public async Task<PendingRange> FindAsync(AppendWait wait, CancellationToken cancellationToken)
    {
        var (scan, after) = await ScanAsync(wait, cancellationToken).ConfigureAwait(false);
        if (scan.Numbers.Length == 0)
        {
            _position = after;
        }

        return scan.Range;
    }

    /// <summary>Moves the committed messages into their channels, or a part of a backlog.</summary>
    /// <returns>The partitions that have got messages, and whether there may be more.</returns>
    public async Task<(List<PartitionName> Changed, bool MayHaveMore)> MoveAsync(AppendWait wait, CancellationToken cancellationToken)
    {
        var (scan, after) = await ScanAsync(wait, cancellationToken).ConfigureAwait(false);
        if (scan.IsBacklog)
        {
            // It lets the channels take turns.
            return (await RunAsync(new Statement("select * from chirps.move_pending($1)", _cluster)).ConfigureAwait(false), true);
        }

        var changed = scan.Numbers.Length == 0 ? [] : await RunAsync(new Statement(MoveSql, _cluster, scan.Numbers) { KeepsPlan = true }).ConfigureAwait(false);
        _position = after;
        return (changed, false);

        Task<List<PartitionName>> RunAsync(Statement move)
        {
            var read = Rows.Each(static row => new PartitionName(Encoding.UTF8.GetString(row.GetFieldValue<byte[]>(0)), (uint)row.GetInt32(1)));
            return database.RunAsync(move with { IsWrite = true }, read, wait, cancellationToken);
        }
    }

    private async Task<(PendingScan Scan, Position After)> ScanAsync(AppendWait wait, CancellationToken cancellationToken)
    {
        while (true)
        {
            var (session, polls) = (database.Sessions, Interlocked.Read(ref _polls));
            var position = _position is { } known && known.Session == session ? known : new Position(session, PendingCursor.Start, polls);
            var isFull = polls - position.FullScanAt >= PollsUntilFullScan;
            if (isFull)
            {
                // Beside an old snapshot, it can exceed a timeout. The next scan must then use the cursor again.
                _position = position = position with { FullScanAt = polls };
            }

            var from = isFull ? PendingCursor.Start : position.Cursor;
            var statement = new Statement(PendingScan.Sql, _cluster, from.Next, from.Open.Keys.ToArray(), from.Open.Values.ToArray()) { KeepsPlan = true };
            var scan = await database.RunAsync(statement, PendingScan.ReadAsync, wait, cancellationToken).ConfigureAwait(false);

            // Another server can have other rows.
            if (database.Sessions == session)
            {
                return (scan, position with { Cursor = position.Cursor.After(scan) });
            }
        }
    }

    private sealed record Position(long Session, PendingCursor Cursor, long FullScanAt);
}
