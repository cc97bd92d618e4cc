// Part of a program as users wrote it against 0.6.0. This file is never edited.
using System.Collections.Concurrent;
using Chirps;
using Chirps.Hosting;
using Chirps.Iggy.Durable;
using Chirps.Postgres;
using Npgsql;

namespace Market;

/// <summary>
/// Continues on a database of 0.6.0. Its channel <c>orders</c> has the numbers 1 to 17, and 18 to 20 are pending. The group <c>billing</c> has handled and marked 1 to 12,
/// except 7, which is a dead letter. The group <c>audit</c> has handled 1 to 12, and is paused.
/// </summary>
public static class Ledger
{
    public static async Task RunAsync(string[] args)
    {
        var builder = Host.CreateApplicationBuilder(args);
        builder.Services.AddChirps(builder.Configuration).AddChirpsPostgres();
        using var host = builder.Build();
        await host.StartAsync();
        await using var database = NpgsqlDataSource.Create(builder.Configuration["Chirps:Backends:Postgres:ConnectionString"]!);
        var (mesh, channels) = (host.Services.GetRequiredService<IMesh>(), host.Services.GetRequiredService<IDurableChannels>());
        ConcurrentBag<int> billed = [], skipped = [], audited = [];
        await Wait.ForStoreAsync(channels);

        using var audit = mesh.Consume<int>("orders", "audit", async (order, _, _) => audited.Add(order));
        using var billing = mesh.Consume<int>("orders", "billing", async (order, message, stop) =>
        {
            await using var connection = await database.OpenConnectionAsync(stop);
            await using var transaction = await connection.BeginTransactionAsync(stop);
            var isNew = await message.TryMarkHandledAsync(transaction, stop);
            if (isNew)
            {
                await mesh.PublishAsync(transaction, "invoices", order, cancellationToken: stop);
                await transaction.CommitAsync(stop);
            }

            (isNew ? billed : skipped).Add(order);
        });

        await PrintAsync("billed", billed, 8, "billing");
        Console.WriteLine($"audited while paused: {audited.Count}");
        Console.WriteLine($"dead letters: {(await channels.FindAsync("orders.dead"))!.Messages}");

        await channels.ResumeGroupAsync("orders", "audit");
        await PrintAsync("audited after the resume", audited, 8, "audit");

        await channels.PauseGroupAsync("orders", "billing");
        await channels.MoveGroupAsync("orders", "billing", ReplayStart.Beginning);
        await channels.ResumeGroupAsync("orders", "billing");
        await PrintAsync("skipped by their marks", skipped, 19, "billing");
        await host.StopAsync();

        async Task PrintAsync(string title, ConcurrentBag<int> orders, int count, string group)
        {
            await Wait.UntilAsync(async () => orders.Count >= count);
            await Wait.ForNoLagAsync(channels, "orders", group);
            Console.WriteLine($"{title}: {string.Join(' ', orders.Order())}");
        }
    }
}
