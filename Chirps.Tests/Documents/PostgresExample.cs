using System.Data.Common;
using Chirps.Hosting;
using Chirps.Postgres;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Documents;

/// <summary>The examples of docs/reference/postgres.md.</summary>
internal static class PostgresExample
{
    public static void Add(HostApplicationBuilder builder)
    {
        // <sample>
        builder.Services.AddChirps(builder.Configuration).AddChirpsPostgres();
        // </sample>
    }

    public static async Task PublishAsync(IMesh mesh, DbConnection connection, Order order)
    {
        // <sample>
        await using var transaction = await connection.BeginTransactionAsync();
        await SaveAsync(order, transaction);
        await mesh.PublishAsync(transaction, "orders", order, new SendOptions(OrderingKey: order.Customer)); // both, or neither
        await transaction.CommitAsync();
        // </sample>
    }

    public static void Consume(IMesh mesh, DbDataSource database)
    {
        // <sample>
        using var billing = mesh.Consume<Order>("orders", "billing", async (order, message, stop) =>
        {
            await using var connection = await database.OpenConnectionAsync(stop);
            await using var transaction = await connection.BeginTransactionAsync(stop);
            if (await message.TryMarkHandledAsync(transaction, stop))
            {
                await ChargeAsync(order, transaction);
                await transaction.CommitAsync(stop);
            }
        });
        // </sample>
    }

    private static Task SaveAsync(Order order, DbTransaction transaction) => transaction.SaveAsync(order.Customer);

    private static Task ChargeAsync(Order order, DbTransaction transaction) => SaveAsync(order, transaction);
}
