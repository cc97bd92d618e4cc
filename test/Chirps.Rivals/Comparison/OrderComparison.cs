using Chirps.Rivals.Clients;
using Chirps.Rivals.Workers;
using Chirps.Tests.Postgres;

namespace Chirps.Rivals.Comparison;

/// <summary>Orders that are published in one transaction and handled in another, on one primary with a synchronous standby. Each system has its own database.</summary>
internal sealed class OrderComparison(Contenders contenders, RowRunner runner, PostgresServer server)
{
    public const string Name = "orders";

    private const int CountedOrders = 2000;

    /// <summary>Lets both transactions of an order end before the next one.</summary>
    private const int PauseMilliseconds = 15;

    private readonly Dictionary<Contender, string> _databases = [];

    public static async Task RunAsync(string directory, RowRunner runner)
    {
        await using var cluster = await PostgresComparison.StartClusterAsync(directory);
        using var contenders = new Contenders(directory, natsServer: "");
        await new OrderComparison(contenders, runner, cluster.Primary).RunAsync();
    }

    private static async Task<Measurement> PlaceAsync(Contender shop, int concurrency, double time, int limit = int.MaxValue)
    {
        var placed = await shop.Sender.MeasureAsync($"publish orders {concurrency} {time} {limit}");
        if (shop.Workers.Length > 1)
        {
            await shop.Receiver.AskAsync($"await-handled {placed.Count}");
        }

        return placed;
    }

    private static Task<Measurement> UnderLoadAsync(Contender shop, double time) => PostgresComparison.UntilHandledAsync(shop, "orders", OrderClient.Concurrency, time);

    private async Task RunAsync()
    {
        var chirps = await StartAsync("Chirps", "chirps-orders", "chirps");
        Contender[] shops = Contenders.Baseline is { } folder
            ? [chirps, await StartAsync("baseline", "chirps-orders", "baseline", folder)]
            : [chirps, await StartAsync("Wolverine", "wolverine-orders", "wolverine"), await StartAsync("bare SQL", "sql-orders", "bare")];
        var (alone, commit) = (await StartAsync("no message", "chirps-orders", ChirpsOrders.NoMessage, workers: 1), await contenders.StartAsync("one commit", "sql", "", workers: 1));

        await runner.RunAsync(new Row(Name, $"orders placed and handled, {OrderClient.Concurrency} at a time", shops, UnderLoadAsync) { WarmUps = 8 });
        await runner.RunAsync(new Row(Name, "from the start of the transaction to its handler", [.. shops, commit], ToHandlerAsync) { ComparesTimes = true });
        await runner.RunAsync(new Row(Name, "the application's transaction", [.. shops, alone], static (shop, time) => PlaceAsync(shop, 1, time)) { ComparesTimes = true });
        await CountAsync(shops);

        async Task<Measurement> ToHandlerAsync(Contender shop, double time) => shop == commit
            ? await commit.Sender.MeasureAsync($"publish 1 1 {time} {int.MaxValue}")
            : await shop.Receiver.MeasureAsync($"await-handled {await shop.Sender.AskAsync($"publish-slowly orders {2 * time} {PauseMilliseconds}")}");
    }

    private async Task<Contender> StartAsync(string name, string system, string database, string? build = null, int workers = 2)
    {
        await server.ExecuteAsync($"create database {database}");
        await using (var connection = await server.OpenAsync(database))
        await using (var command = connection.CreateCommand())
        {
            command.CommandText = $"{OrderDb.Tables}; {SqlOrders.Table}";
            await command.ExecuteNonQueryAsync();
        }

        var shop = await contenders.StartAsync(name, system, database, workers, build);
        await shop.Workers[^1].AskAsync("follow orders");
        _databases[shop] = database;
        return shop;
    }

    /// <summary>Counts in the server's log, with the statements that begin and end a transaction.</summary>
    private async Task CountAsync(Contender[] shops)
    {
        Console.WriteLine("\nfor each order under load");
        await server.SetAsync("log_line_prefix", "%d ");
        await server.SetAsync("log_statement", "all");
        foreach (var shop in shops)
        {
            var (statements, bytes) = (CountStatements(shop), await WrittenBytesAsync());
            var orders = (await PlaceAsync(shop, OrderClient.Concurrency, time: 60, CountedOrders)).Count;
            Console.WriteLine($"  {shop.Name,-18} {(CountStatements(shop) - statements) / orders,5:F1} statements  {(await WrittenBytesAsync() - bytes) / orders,6:N0} bytes of WAL");
        }

        int CountStatements(Contender shop) => File.ReadLines(server.LogFile).Count(line => line.StartsWith($"{_databases[shop]} LOG:", StringComparison.Ordinal));

        Task<long> WrittenBytesAsync() => server.ScalarAsync<long>("select (pg_current_wal_lsn() - '0/0')::bigint");
    }
}
