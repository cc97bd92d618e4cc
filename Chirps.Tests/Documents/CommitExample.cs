namespace Chirps.Tests.Documents;

/// <summary>The example of docs/reference/durable.md that publishes together with a database commit.</summary>
internal static class CommitExample
{
    internal interface IDatabase
    {
        Task<ITransaction> BeginAsync();

        Task<(Guid Id, Order Order)[]> ReadUnpublishedAsync();

        Task DeleteUnpublishedAsync(Guid id);
    }

    internal interface ITransaction : IAsyncDisposable
    {
        Task InsertOrderAsync(Order order);

        Task InsertUnpublishedAsync(Guid id, Order order);

        Task CommitAsync();
    }

    public static async Task RunAsync(IMesh mesh, IDatabase db, Order order)
    {
        // <sample>
        // In the request: one transaction stores the order and the intent to publish it
        await using (var transaction = await db.BeginAsync())
        {
            await transaction.InsertOrderAsync(order);
            await transaction.InsertUnpublishedAsync(Guid.NewGuid(), order);
            await transaction.CommitAsync();
        }

        // In a background job on one node, every second: publish those rows, oldest first
        foreach (var (id, saved) in await db.ReadUnpublishedAsync())
        {
            var receipt = await mesh.PublishAsync("orders", saved, new SendOptions(MessageId: id, OrderingKey: saved.Customer));
            if (receipt.Outcome is not (SendOutcome.Persisted or SendOutcome.Queued))
            {
                break; // the next run sends it again, with the same id
            }

            await db.DeleteUnpublishedAsync(id);
        }
        // </sample>
    }
}
