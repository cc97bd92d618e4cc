using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;

namespace Chirps.Postgres;

/// <content>Progress, and the records of readers.</content>
internal sealed partial record PostgresStore
{
    public async Task<ulong?> LoadProgressAsync(string channel, uint partition, string reader, CancellationToken cancellationToken)
    {
        var load = Read(
            """
            select r.done from chirps.channels c join chirps.partitions p on p.channel = c.id join chirps.progress r on r.partition = p.id
            where c.cluster = $1 and c.name = $2 and p.number = $3 and r.reader = $4
            """,
            channel,
            (int)partition,
            Bytes(reader));
        return await ShareAsync(_progressReads, load, Rows.ValueAsync<long>, cancellationToken).ConfigureAwait(false) is > 0 and var done ? (ulong)done : null;
    }

    public Task StoreProgressAsync(string channel, uint partition, string reader, ulong done, ReadMark? read, CancellationToken cancellationToken)
    {
        // Any time of an expired message passes the check, and the partition has that of the last one.
        var store = Write(
            "select chirps.store_progress($1, $2, $3, $4, $5, $6, case when $7 = $8 then (chirps.end_of($1, $2, $3)).first_stored else $7 end)",
            channel,
            (int)partition,
            Bytes(reader),
            Signed(done),
            (long?)read?.Offset ?? -1,
            (long?)read?.StoredAt ?? 0,
            (long)PartitionPlace.Expired);

        // A reader's progress must not wait for the next session, whose server may not have the work of its handlers.
        return Database.RunAsync(store, Rows.NoneAsync, read is null ? new AppendWait(Timeout, AwaitsConnection: true) : new AppendWait(Timeout ?? Database.Settings.Timeout), cancellationToken);
    }

    public async Task<ulong?[][]> ListProgressAsync(string channel, int partitions, IReadOnlyList<string> readers, CancellationToken cancellationToken)
    {
        var list = Read(
            """
            select u.i::int - 1, p.number, r.done
            from chirps.channels c join chirps.partitions p on p.channel = c.id join chirps.progress r on r.partition = p.id join unnest($4) with ordinality u (reader, i) using (reader)
            where c.cluster = $1 and c.name = $2 and p.number < $3
            """,
            channel,
            partitions,
            readers.Select(Bytes).ToArray());
        var rows = await RunAsync(list, Rows.Each(static row => (Reader: row.GetInt32(0), Partition: row.GetInt32(1), Done: Number(row, 2))), cancellationToken).ConfigureAwait(false);
        var progress = readers.Select(_ => new ulong?[partitions]).ToArray();
        rows.ForEach(row => progress[row.Reader][row.Partition] = row.Done);
        return progress;
    }

    public Task RegisterAsync(string channel, ReaderRecord reader, CancellationToken cancellationToken)
        => RunAsync(Write("select chirps.register($1, $2, $3, $4)", channel, (int)reader.Kind, Bytes(reader.Name)), Rows.NoneAsync, cancellationToken);

    /// <remarks>Progress does not hold up retention.</remarks>
    public Task RegisterIfNeededAsync(string channel, string reader, CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task<IReadOnlyList<ReaderRecord>> ListReadersAsync(string channel, CancellationToken cancellationToken)
    {
        var list = Read(
            """
            select r.kind, r.name from chirps.channels c join chirps.readers r on r.channel = c.id where c.cluster = $1 and c.name = $2
            union all
            select distinct $3, r.reader from chirps.channels c join chirps.partitions p on p.channel = c.id join chirps.progress r on r.partition = p.id where c.cluster = $1 and c.name = $2
            order by 1, 2
            """,
            channel,
            (int)ReaderKind.Unlisted);
        var all = await RunAsync(list, Rows.Each(static row => new ReaderRecord((ReaderKind)row.GetInt32(0), Text(row, 1))), cancellationToken).ConfigureAwait(false);
        var listed = all.Where(static record => record.Kind != ReaderKind.Unlisted).Select(static record => record.ProgressName).ToHashSet();
        return [.. all.Where(record => record.Kind != ReaderKind.Unlisted || !listed.Contains(record.Name)).Distinct()];
    }

    /// <summary>Returns whether a group has a committed mark for a message.</summary>
    public Task<bool> IsMarkedAsync(string channel, string group, Guid id, CancellationToken cancellationToken)
    {
        var find = Read("select exists (select from chirps.handled where cluster = $1 and channel = $2 and consumer_group = $3 and id = $4)", channel, Bytes(group), id);
        return RunAsync(find with { KeepsPlan = true }, Rows.ValueAsync<bool>, cancellationToken);
    }

    public Task<bool> HasPendingAsync(CancellationToken cancellationToken)
        => RunAsync(Read("select exists (select from chirps.pending where cluster = $1)", ""), Rows.ValueAsync<bool>, cancellationToken);

    public Task<List<HandledMark>> ReadHandledAsync(Guid after, CancellationToken cancellationToken)
    {
        var page = Read("select id, channel, consumer_group, expires from chirps.handled where cluster = $1 and id > $3 order by id fetch first 5000 rows with ties", "", after);
        return RunAsync(page, Rows.Each(static row => new HandledMark(row.GetGuid(0), Text(row, 1), Text(row, 2), row.GetDateTime(3))), cancellationToken);
    }

    public Task AddHandledAsync(List<HandledMark> marks, CancellationToken cancellationToken)
    {
        var add = Write(
            "insert into chirps.handled select m.id, $1, m.channel, m.reader, m.expires from unnest($3, $4, $5, $6) m (id, channel, reader, expires) on conflict do nothing",
            "",
            marks.Select(static mark => mark.Id).ToArray(),
            marks.Select(static mark => Bytes(mark.Channel)).ToArray(),
            marks.Select(static mark => Bytes(mark.Group)).ToArray(),
            marks.Select(static mark => mark.Expires).ToArray());
        return RunAsync(add, Rows.NoneAsync, cancellationToken);
    }

    public async Task ClearHandledAsync(string channel, string group, CancellationToken cancellationToken)
    {
        // No index finds the marks of a group, so each statement goes through one range of ids.
        var after = Guid.Empty;
        do
        {
            var clear = Write(
                """
                with last as (select id from (select id from chirps.handled where id > $4 order by id limit 10000) page order by id desc limit 1),
                cleared as (delete from chirps.handled where id > $4 and id <= (select id from last) and cluster = $1 and channel = $2 and consumer_group = $3)
                select id from last
                """,
                channel,
                Bytes(group),
                after);
            after = await RunAsync(clear, Rows.ValueAsync<Guid>, cancellationToken).ConfigureAwait(false);
        }
        while (after != Guid.Empty);
    }

    public async Task<bool> RemoveReaderAsync(string channel, string reader, CancellationToken cancellationToken)
    {
        var removed = (await ListReadersAsync(channel, cancellationToken).ConfigureAwait(false)).Where(record => DurableChannels.BelongsTo(record.ProgressName, reader)).ToArray();
        if (removed.Length > 0)
        {
            var (kinds, names) = (Array.ConvertAll(removed, static record => (int)record.Kind), Array.ConvertAll(removed, static record => Bytes(record.Name)));
            var remove = Write("select chirps.remove_readers($1, $2, $3, $4, $5)", channel, kinds, names, Array.ConvertAll(removed, static record => Bytes(record.ProgressName)));
            await RunAsync(remove, Rows.NoneAsync, cancellationToken).ConfigureAwait(false);
        }

        return removed.Length > 0;
    }
}
