using System.Text;
using Chirps.Channels.Stores;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>The channels of one cluster in PostgreSQL. This part has the messages. The functions that it calls are in <c>Schema/1.sql</c>.</summary>
/// <param name="Database">The database, which the caller owns.</param>
internal sealed partial record PostgresStore(Database Database) : IChannelStore, IImportingStore, IMarkingStore
{
    /// <summary>Waits need not end, because <see cref="PollAsync"/> covers lost announcements.</summary>
    private static readonly TimeSpan _waitTime = TimeSpan.FromMinutes(30);

    private readonly byte[] _cluster = Bytes(Database.Settings.Cluster);
    private readonly SharedReads<ReadRows> _messageReads = new(static rows => rows with { Messages = rows.Messages.Copy() });
    private readonly SharedReads<List<ChannelRow>> _channelReads = new(static rows => rows);
    private readonly SharedReads<long> _progressReads = new(static done => done);
    private readonly PendingTable _pending = new(Database);
    private readonly TransferLimit _readLimit = new(ReadRows.BytesMax, ReadRows.BytesMax);
    private readonly TransferLimit _writeLimit = new(1 << 20, 8 << 20);

    public PartitionWaits Waits { get; } = new();

    /// <summary>Tells other processes that a partition has changed.</summary>
    public Action<PartitionName>? Announce { get; init; }

    /// <summary>Returns whether this node may have committed messages that are not in a channel yet.</summary>
    public Func<string, bool> MayHavePending { get; init; } = static _ => false;

    public bool IsConnected => Database.Current is not null;

    public StoreConnection Connection => new(Database, Database.Sessions) { Failovers = Database.Failovers };

    private TimeSpan? Timeout { get; init; }

    public IChannelStore WithTimeout(TimeSpan timeout) => this with { Timeout = timeout };

    /// <remarks>The ids of all messages are in a sorted index. With random ids, each append would write another page of it.</remarks>
    public Guid NewMessageId() => Guid.CreateVersion7();

    public async ValueTask<Appended> AppendAsync(string channel, uint partition, ReadOnlyMemory<IggyMessage> messages, AppendWait wait, CancellationToken cancellationToken)
    {
        var limit = wait.Timeout is null ? new AppendWait(Timeout, AwaitsConnection: true) : wait;
        var transfer = new Transfer(_writeLimit, limit.Timeout < Database.Settings.Timeout ? limit.Timeout.Value : Database.Settings.Timeout);
        var columns = MessageColumns.OfFirst(messages.Span, transfer.BytesMax);
        transfer.Bytes = columns.Bytes;
        var (ids, origins, headers, payloads) = columns;
        var append = Write(AppendRow.SqlFor(wait), channel, (int)partition, ids, origins, headers, payloads) with { Transfer = transfer };
        await LetPendingGoFirstAsync(channel, limit, cancellationToken).ConfigureAwait(false);
        var offsets = await Database.RunAsync(append, Rows.ValueAsync<long[]>, limit, cancellationToken).ConfigureAwait(false);
        Changed(new PartitionName(channel, partition), wait.IsQuiet);
        return new Appended(ids.Length, AppendRow.PlaceOf(partition, offsets, wait));
    }

    public Task ImportAsync(string channel, uint partition, ulong start, IReadOnlyList<StoredMessage> messages, CancellationToken cancellationToken)
    {
        var (ids, origins, headers, payloads) = MessageColumns.Of([.. messages.Select(static one => one.Message)]);
        var (offsets, times) = (messages.Select(static one => (long)one.Offset).ToArray(), messages.Select(static one => (long)one.StoredAt).ToArray());
        var import = Write("select chirps.import($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)", channel, (int)partition, (long)start, offsets, times, ids, origins, headers, payloads);
        return RunAsync(import, Rows.NoneAsync, cancellationToken);
    }

    public async Task<ulong?> CheckAsync(ReadHistory history, CancellationToken cancellationToken)
    {
        var (connection, newest) = (Connection, history.Newest);
        var resumeAt = history.Trail.Newest is null && IsConnected ? null : await FindChangeAsync().ConfigureAwait(false);
        history.Checked(connection, newest, isRestart: resumeAt is not null);
        return resumeAt;

        async Task<ulong?> FindChangeAsync()
        {
            var rows = await ReadAsync(history.Channel, history.Partition, 0, 0, history.Trail.Newest, withTrail: false, cancellationToken).ConfigureAwait(false);
            rows.Messages.Dispose();
            return rows.HasMark ? null : await ResumeAsync(history, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <remarks>Each read names the newest message that the reader has seen. Behind a proxy, the server can change without a new connection.</remarks>
    public async Task<PartitionAnswer> ReadAsync(ReadHistory history, ulong from, int count, PolledMessages? awaited, CancellationToken cancellationToken)
    {
        awaited?.Dispose();
        var (partition, connection, mark) = (new PartitionName(history.Channel, history.Partition), Connection, history.Trail.Newest);
        if (!history.IsCheckedOn(connection))
        {
            return new PartitionAnswer(null, from);
        }

        Waits.BeginRead(partition);
        var isBeyondTrail = from > (mark?.Offset + 1 ?? 0);
        var rows = await ReadAsync(history.Channel, history.Partition, Signed(from), count, mark ?? history.Newest, isBeyondTrail, cancellationToken).ConfigureAwait(false);
        Waits.EndRead(partition, rows.End);
        history.End = (ulong)rows.End.Next;
        if (!rows.HasMark || from > history.End)
        {
            rows.Messages.Dispose();
            var resumeAt = await ResumeAsync(history, cancellationToken).ConfigureAwait(false);
            history.Checked(connection, null, isRestart: true);
            return PartitionAnswer.Restart(resumeAt);
        }

        rows.Trail.ForEach(history.Trail.Add);
        if (rows.Messages.Count == 0)
        {
            rows.Messages.Dispose();
            return new PartitionAnswer(null, (ulong)rows.End.Next);
        }

        history.Remember(rows.Messages);
        history.Trail.Add(ReadMark.OfLast(rows.Messages)!);
        return new PartitionAnswer(rows.Messages, from);
    }

    public async Task<PolledMessages> FindAsync(string channel, uint partition, Seek seek, int count, CancellationToken cancellationToken)
    {
        var sql = seek.Kind == SeekKind.Time ? ReadRows.AtTime : ReadRows.AtOffset;
        var find = Read(sql, channel, (int)partition, seek.Kind == SeekKind.Newest ? -1 : Signed(seek.Value), count, -1L, 0L, false);
        return (await ReadMessagesAsync(find, partition, cancellationToken).ConfigureAwait(false)).Messages;
    }

    /// <remarks>A wait for a partition costs the database nothing, so even idle readers get one. Changes of other kinds are not announced.</remarks>
    public Task<PolledMessages?>? TryWait(StoreWait wait) => wait.History is { } history ? WaitAsync(history, wait) : null;

    /// <summary>Wakes the readers of the changed partitions among those whose turn it is, and looks for pending messages.</summary>
    public async Task<PendingRange> PollAsync(CancellationToken cancellationToken)
    {
        if (Waits.ListDue() is { Count: > 0 } due)
        {
            var poll = new Statement(
                """
                select u.i::int - 1 from unnest($2, $3, $4, $5) with ordinality u (channel, number, next, stored, i) where not exists (
                  select from chirps.ends e where e.cluster = $1 and e.channel = u.channel and e.number = u.number and e.next = u.next and e.stored = u.stored offset 0)
                """,
                _cluster,
                due.Select(static one => Bytes(one.Partition.Channel)).ToArray(),
                due.Select(static one => (int)one.Partition.Number).ToArray(),
                due.Select(static one => one.End.Next).ToArray(),
                due.Select(static one => one.End.StoredAt).ToArray());
            var changed = await RunAsync(poll, Rows.Each(static row => row.GetInt32(0)), cancellationToken).ConfigureAwait(false);
            changed.ForEach(index => Waits.Wake(due[index].Partition));
        }

        return await _pending.PollAsync(new AppendWait(Timeout, AwaitsConnection: true), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Moves the oldest committed messages of transactions into their channels.</summary>
    /// <returns>Whether there may be more.</returns>
    public Task<bool> MovePendingAsync(CancellationToken cancellationToken) => MovePendingAsync(new AppendWait(Timeout, AwaitsConnection: true), cancellationToken);

    /// <inheritdoc cref="StoreLink.MoveCommittedAsync"/>
    public async Task MoveCommittedAsync(string? channel, CancellationToken cancellationToken)
    {
        // The range keeps the query from the moved rows that an old snapshot holds. The condition on partitions selects the index of channels.
        var (oldest, newest) = await _pending.FindAsync(new AppendWait(Timeout, AwaitsConnection: true), cancellationToken).ConfigureAwait(false);
        var ofChannel = channel is null ? "$2 = $2" : "channel = $2 and partitions > 0";
        var findEarlier = Read($"select exists (select from chirps.pending where cluster = $1 and {ofChannel} and seq between $3 and $4)", channel ?? "", oldest, newest);
        while (oldest > 0 && await RunAsync(findEarlier, Rows.ValueAsync<bool>, cancellationToken).ConfigureAwait(false))
        {
            await MovePendingAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    public async Task<DateTimeOffset> ReadClockAsync(CancellationToken cancellationToken)
    {
        var now = await RunAsync(new Statement("select chirps.now()"), Rows.ValueAsync<long>, cancellationToken).ConfigureAwait(false);
        return IggyTime.ToInstant((ulong)now);
    }

    /// <summary>Returns those of some transactions that have not ended.</summary>
    public Task<long[]> FindOpenAsync(long[] transactions, CancellationToken cancellationToken) => RunAsync(
        new Statement("select array(select id from unnest($1) id where not pg_visible_in_snapshot(id::text::xid8, pg_current_snapshot()))", transactions),
        Rows.ValueAsync<long[]>,
        cancellationToken);

    /// <summary>Ends a session whose connection or schema is gone.</summary>
    /// <returns><see langword="false"/> if the next session may help.</returns>
    public async Task<bool> ProbeAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await RunAsync(new Statement("select count(*) from chirps.version"), Rows.NoneAsync, cancellationToken).ConfigureAwait(false);
        }
        catch (StoreException failure)
        {
            return failure.IsRefusal || failure.Fault == StoreFault.Replaced;
        }
    }

    private static byte[] Bytes(string name) => Encoding.UTF8.GetBytes(name);

    private static string Text(NpgsqlDataReader row, int column) => Encoding.UTF8.GetString(row.GetFieldValue<byte[]>(column));

    private static long Signed(ulong value) => (long)Math.Min(value, long.MaxValue);

    private async Task<PolledMessages?> WaitAsync(ReadHistory history, StoreWait wait)
    {
        // A reader must read before it waits, because only a read begins its trail.
        if (history.HasRead)
        {
            var partition = new PartitionName(history.Channel, history.Partition);
            await Waits.WaitAsync(partition, wait.From, wait.Longest ?? _waitTime).ConfigureAwait(false);
        }

        return null;
    }

    private async Task<bool> MovePendingAsync(AppendWait limit, CancellationToken cancellationToken)
    {
        var (changed, mayHaveMore) = await _pending.MoveAsync(limit, cancellationToken).ConfigureAwait(false);
        changed.ForEach(partition => Changed(partition));
        return mayHaveMore;
    }

    /// <summary>Keeps a message behind those that this node has just committed. It moves only one batch, so that a large import does not stop other publishers.</summary>
    private async Task LetPendingGoFirstAsync(string channel, AppendWait limit, CancellationToken cancellationToken)
    {
        try
        {
            await (MayHavePending(channel) ? MovePendingAsync(limit, cancellationToken) : Task.CompletedTask).ConfigureAwait(false);
        }
        catch (StoreException failure) when (failure.IsAnswer)
        {
            // That is about other messages, and their mover reports it.
        }
    }

    /// <summary>Returns a statement whose first arguments are the cluster and a channel.</summary>
    private Statement Read(string sql, string channel, params object[] arguments) => new(sql, [_cluster, Bytes(channel), .. arguments]) { Channel = channel };

    /// <inheritdoc cref="Read"/>
    private Statement Write(string sql, string channel, params object[] arguments) => Read(sql, channel, arguments) with { IsWrite = true };

    private Task<T> RunAsync<T>(Statement statement, Func<NpgsqlDataReader, Task<T>> read, CancellationToken cancellationToken)
        => Database.RunAsync(statement, read, new AppendWait(Timeout, AwaitsConnection: true), cancellationToken);

    /// <summary>A caller with its own timeout must not wait for that of another one.</summary>
    private Task<T> ShareAsync<T>(SharedReads<T> shared, Statement statement, Func<NpgsqlDataReader, Task<T>> read, CancellationToken cancellationToken)
        => Timeout is null ? shared.ReadAsync(statement, () => RunAsync(statement, read, CancellationToken.None), cancellationToken) : RunAsync(statement, read, cancellationToken);

    private void Changed(PartitionName partition, bool isQuiet = false)
    {
        Waits.Wake(partition);
        if (!isQuiet)
        {
            Announce?.Invoke(partition);
        }
    }

    private Task<ReadRows> ReadAsync(string channel, uint partition, long from, int count, ReadMark? mark, bool withTrail, CancellationToken cancellationToken)
    {
        var read = Read(ReadRows.AtOffset, channel, (int)partition, from, count, (long?)mark?.Offset ?? -1, (long?)mark?.StoredAt ?? 0, withTrail);
        return ReadMessagesAsync(read, partition, cancellationToken);
    }

    private Task<ReadRows> ReadMessagesAsync(Statement read, uint partition, CancellationToken cancellationToken)
    {
        return Timeout is null ? _messageReads.ReadAsync(read, () => TransferAsync(CancellationToken.None), cancellationToken) : TransferAsync(cancellationToken);

        Task<ReadRows> TransferAsync(CancellationToken stop)
        {
            var transfer = new Transfer(_readLimit, Database.Settings.Timeout);
            return RunAsync(ReadRows.Within(read, transfer), rows => ReadRows.ReadAsync(rows, partition, transfer), stop);
        }
    }

    /// <summary>Finds where a partition stops being the one that was read. Times cannot tell, because the clock of a new primary can be behind.</summary>
    private async Task<ulong> ResumeAsync(ReadHistory history, CancellationToken cancellationToken)
    {
        var marks = history.Trail.ToArray();
        var (offsets, times) = (Array.ConvertAll(marks, static mark => (long)mark.Offset), Array.ConvertAll(marks, static mark => (long)mark.StoredAt));
        var find = Read("select chirps.resume_at($1, $2, $3, $4, $5)", history.Channel, (int)history.Partition, offsets, times);
        var resumeAt = (ulong)await RunAsync(find, Rows.ValueAsync<long>, cancellationToken).ConfigureAwait(false);

        // The next read finds new marks.
        history.Trail.Clear();
        return resumeAt;
    }
}
