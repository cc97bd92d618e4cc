using System.Collections.Concurrent;
using System.Globalization;
using Chirps.Rivals.Workers;
using Npgsql;

namespace Chirps.Rivals.Clients;

/// <summary>The least SQL that appends to a log without gaps or repeated ids. The name of a channel is the number of messages in each commit.</summary>
internal sealed class SqlClient(WorkerSettings settings) : IDurableClient
{
    public const int Partitions = 4;

    private const string Schema = """
        create table partitions (id int primary key, next bigint not null default 0);
        insert into partitions select generate_series(0, 3);
        create table messages (partition int, pos bigint, stored timestamptz not null, id uuid not null, body bytea not null, primary key (partition, pos), unique (id, partition));
        create function append(p int, ids uuid[], bodies bytea[]) returns void language plpgsql set enable_seqscan = off set enable_bitmapscan = off as $$
        declare
          first bigint;
        begin
          select next into first from partitions where id = p for no key update;
          first := greatest(first, (select pos + 1 from messages where partition = p order by pos desc limit 1));
          insert into messages select p, first + row_number() over (order by i) - 1, clock_timestamp(), u.id, u.body
          from unnest(ids, bodies) with ordinality u (id, body, i)
          where not exists (select from messages m where m.partition + 0 = p and m.id = u.id offset 0);
        end $$;
        """;

    private readonly ConcurrentBag<int> _free = [.. Enumerable.Range(0, Partitions)];
    private NpgsqlDataSource _source = null!;

    public async Task StartAsync()
    {
        _source = NpgsqlDataSource.Create($"{settings.Database};Max Auto Prepare=10");
        await using var command = _source.CreateCommand(Schema);
        await command.ExecuteNonQueryAsync();
    }

    public Task<int> CreateAsync(string channel) => Task.FromResult(0);

    public async ValueTask PublishAsync(string channel, byte[] payload)
    {
        var count = int.Parse(channel, CultureInfo.InvariantCulture);
        _free.TryTake(out var partition);
        await using var command = _source.CreateCommand("select append($1, $2, $3)");
        command.Parameters.AddWithValue(partition);
        command.Parameters.AddWithValue(Enumerable.Range(0, count).Select(static _ => Guid.NewGuid()).ToArray());
        command.Parameters.AddWithValue(Enumerable.Repeat(payload, count).ToArray());
        await command.ExecuteNonQueryAsync();
        _free.Add(partition);
    }

    public Task<Func<Task>> ConsumeAsync(string channel, string group, Action<byte[]> handler) => throw new NotSupportedException();
}
