using Chirps.Channels.Stores;
using Npgsql;

namespace Chirps.Postgres;

/// <content>Channels and their retention.</content>
internal sealed partial record PostgresStore
{
    /// <summary>How long expired messages may stay before that is reported.</summary>
    private static readonly TimeSpan _expiryDelay = TimeSpan.FromMinutes(10);

    /// <summary>Converts a <see cref="ChannelSummary.Retention"/> to that of the schema.</summary>
    public static long Microseconds(TimeSpan retention) => retention == TimeSpan.MaxValue ? -1 : retention.Ticks / TimeSpan.TicksPerMicrosecond;

    public Task<int> EnsureAsync(string channel, ChannelLayout layout, CancellationToken cancellationToken)
    {
        const string sql = $"select chirps.ensure($1, $2, $3, $4), {PostgresSchema.RequireRestored}";
        return RunAsync(Write(sql, channel, layout.Partitions, Microseconds(layout.Retention)), Rows.ValueAsync<int>, cancellationToken);
    }

    public async Task<ChannelState?> DescribeAsync(string channel, ExactEnds exact, CancellationToken cancellationToken)
    {
        var describe = Read(
            """
            select c.created, c.retention, e.number, e.next, e.next - e.first, e.total - e.first_total
            from chirps.channels c join chirps.ends e on e.cluster = c.cluster and e.channel = c.name where c.cluster = $1 and c.name = $2 order by e.number
            """,
            channel);
        var rows = await ShareAsync(_channelReads, describe, Rows.Each(ReadPartition), cancellationToken).ConfigureAwait(false);
        if (rows is not [var (created, retention, _), ..])
        {
            return null;
        }

        var (messages, bytes) = ((ulong)rows.Sum(static row => (long)row.Partition.Messages), (ulong)rows.Sum(static row => (long)row.Partition.SizeBytes));
        return new ChannelState(new ChannelSummary(channel, created, rows.Count, messages, bytes, retention), [.. rows.Select(static row => row.Partition)]);

        static ChannelRow ReadPartition(NpgsqlDataReader row)
            => new(Number(row, 0), RetentionOf(row, 1), new PartitionSummary((uint)row.GetInt32(2), Number(row, 3), Number(row, 4), Number(row, 5)));
    }

    public async Task<IReadOnlyList<ChannelSummary>> ListAsync(CancellationToken cancellationToken)
    {
        var list = new Statement(
            """
            select c.name, c.created, count(*)::int, sum(e.next - e.first)::bigint, sum(e.total - e.first_total)::bigint, c.retention
            from chirps.channels c join chirps.ends e on e.cluster = c.cluster and e.channel = c.name where c.cluster = $1 group by c.id
            """,
            _cluster);
        var read = Rows.Each(static row => new ChannelSummary(Text(row, 0), Number(row, 1), row.GetInt32(2), Number(row, 3), Number(row, 4), RetentionOf(row, 5)));
        return await RunAsync(list, read, cancellationToken).ConfigureAwait(false);
    }

    public Task ConfigureAsync(string channel, TimeSpan retention, CancellationToken cancellationToken)
        => RunAsync(Write("select chirps.set_retention($1, $2, $3)", channel, Microseconds(retention)), Rows.NoneAsync, cancellationToken);

    public Task AddPartitionsAsync(string channel, int count, CancellationToken cancellationToken)
        => RunAsync(Write("select chirps.add_partitions($1, $2, $3)", channel, count), Rows.NoneAsync, cancellationToken);

    public Task EmptyAsync(string channel, CancellationToken cancellationToken) => RunAsync(Write("select chirps.empty_channel($1, $2)", channel), Rows.NoneAsync, cancellationToken);

    public Task DeleteAsync(string channel, CancellationToken cancellationToken) => DeleteIfUnchangedAsync(channel, ulong.MaxValue, cancellationToken);

    public Task<bool> DeleteIfUnchangedAsync(string channel, ulong end, CancellationToken cancellationToken)
        => RunAsync(Write("select chirps.delete_channel($1, $2, $3)", channel, Signed(end)), Rows.ValueAsync<bool>, cancellationToken);

    public Task<bool> KeepsExpiredAsync(string channel, DateTimeOffset now, CancellationToken cancellationToken)
    {
        var find = Read(
            """
            select exists (select from chirps.channels c join chirps.partitions p on p.channel = c.id where c.cluster = $1 and c.name = $2 and c.retention > 0
              and (select m.stored from chirps.messages m where m.partition = p.id and m.pos >= p.first order by m.pos limit 1) < chirps.expired_before(c, p.id) - $3)
            """,
            channel,
            Microseconds(_expiryDelay));
        return RunAsync(find, Rows.ValueAsync<bool>, cancellationToken);
    }

    /// <summary>Removes expired messages, those of emptied and deleted channels, and expired records of handled messages. Each statement removes a few thousand.</summary>
    public async Task TrimAsync(CancellationToken cancellationToken)
    {
        var find = new Statement("select chirps.find_expired($1)", _cluster);
        var partitions = await RunAsync(find, Rows.ValueAsync<long[]>, cancellationToken).ConfigureAwait(false);
        var trims = new Queue<Statement>([.. partitions.Select(static id => new Statement("select chirps.trim($1)", id)), new("select chirps.trim_handled()")]);

        // A busy partition always has newly expired messages. The limit makes the next call look for other partitions.
        for (var left = 10 * trims.Count + 500; left > 0 && trims.TryDequeue(out var trim); left--)
        {
            if (await RunAsync(trim, Rows.ValueAsync<bool>, cancellationToken).ConfigureAwait(false))
            {
                trims.Enqueue(trim);
            }
        }
    }

    private static ulong Number(NpgsqlDataReader row, int column) => (ulong)row.GetInt64(column);

    private static TimeSpan RetentionOf(NpgsqlDataReader row, int column) => row.GetInt64(column) is >= 0 and var microseconds ? TimeSpan.FromMicroseconds(microseconds) : TimeSpan.MaxValue;

    private readonly record struct ChannelRow(ulong Created, TimeSpan Retention, PartitionSummary Partition);
}
