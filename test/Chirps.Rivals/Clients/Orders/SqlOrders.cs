using Chirps.Rivals.Workers;
using Npgsql;

namespace Chirps.Rivals.Clients;

/// <summary>A minimal outbox without EF Core: a row that a handler takes with <c>skip locked</c> and deletes. It keeps neither order nor history.</summary>
internal sealed class SqlOrders(WorkerSettings settings) : OrderClient(settings)
{
    public const string Table = "create table outbox (id uuid primary key, payload bytea not null)";

    /// <summary>The pause of an idle handler. A shorter one would slow down the other systems.</summary>
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(80);

    private NpgsqlDataSource _source = null!;

    public override Task StartAsync()
    {
        _source = NpgsqlDataSource.Create(Database);
        for (var started = 0; Handles && started < Concurrency; started++)
        {
            _ = Task.Run(HandleAsync);
        }

        return Task.CompletedTask;
    }

    protected override async Task PlaceAsync(OrderPlaced placed)
    {
        await using var connection = await _source.OpenConnectionAsync();
        await using var transaction = await connection.BeginTransactionAsync();
        await ExecuteAsync(connection, """insert into "Orders" values ($1, 1)""", placed.Id);
        await ExecuteAsync(connection, "insert into outbox values ($1, $2)", placed.Id, placed.Payload);
        await transaction.CommitAsync();
    }

    private static async Task ExecuteAsync(NpgsqlConnection connection, string sql, params object[] arguments)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        Array.ForEach(arguments, argument => command.Parameters.AddWithValue(argument));
        await command.ExecuteNonQueryAsync();
    }

    private static async Task<OrderPlaced?> TakeAsync(NpgsqlConnection connection)
    {
        await using var take = new NpgsqlCommand("delete from outbox where id = (select id from outbox order by id limit 1 for update skip locked) returning id, payload", connection);
        await using var row = await take.ExecuteReaderAsync();
        return await row.ReadAsync() ? new OrderPlaced(row.GetGuid(0), await row.GetFieldValueAsync<byte[]>(1)) : null;
    }

    private async Task HandleAsync()
    {
        await using var connection = await _source.OpenConnectionAsync();
        while (true)
        {
            await using var transaction = await connection.BeginTransactionAsync();
            var placed = await TakeAsync(connection);
            if (placed is not null)
            {
                Handled(placed.Payload);
                await ExecuteAsync(connection, """insert into "Invoices" values ($1, 1)""", placed.Id);
            }

            await transaction.CommitAsync();
            await Task.Delay(placed is null ? _pollInterval : TimeSpan.Zero);
        }
    }
}
