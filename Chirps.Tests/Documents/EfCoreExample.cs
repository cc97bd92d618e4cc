using Chirps.EntityFrameworkCore;
using Chirps.Hosting;
using Chirps.Postgres;
using Chirps.Testing;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Documents;

/// <summary>The examples of docs/reference/ef-core.md. The project Chirps.EntityFrameworkCore.Tests runs such code.</summary>
internal static class EfCoreExample
{
    public static void Add(HostApplicationBuilder builder)
    {
        // <sample>
        var connection = builder.Configuration.GetConnectionString("shop");
        builder.Services.AddChirps(builder.Configuration).AddChirpsPostgres("shop");
        builder.Services.AddDbContext<ShopDb>((services, db) => db.UseNpgsql(connection, o => o.EnableRetryOnFailure()).UseChirps(services));
        builder.Services.AddTransactionalConsumer<OrderPlaced, Billing, ShopDb>("orders", "billing");
        // </sample>
    }

    public static async Task PublishAsync(ShopDb db, Order order)
    {
        // <sample>
        db.Orders.Add(order); // its key is a Guid
        db.Publish("orders", new OrderPlaced(order.Id), new SendOptions(OrderingKey: order.Customer));
        await db.SaveChangesAsync(); // both, or neither
        // </sample>
    }

    public static async Task PublishGeneratedKeyAsync(ShopDb db, string customer)
    {
        // <sample>
        await db.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
        {
            db.ChangeTracker.Clear(); // a retry begins without the entities of the failed attempt
            await using var transaction = await db.Database.BeginTransactionAsync();
            var ticket = db.Add(new Ticket(customer)).Entity;
            await db.SaveChangesAsync(); // sets ticket.Id
            db.Publish("tickets", new TicketOpened(ticket.Id));
            await db.SaveChangesAsync();
            await transaction.CommitAsync();
        });
        // </sample>
    }

    public static async Task TestAsync(WebApplicationFactory<ShopDb> factory, string database)
    {
        // <sample>
        await using var shop = factory.WithWebHostBuilder(web => web.UseSetting("ConnectionStrings:shop", database).UseChirpsTestNode(database));
        using var http = shop.CreateClient();

        await http.PostAsync("/orders/ann/tea", content: null);
        await shop.Services.WaitUntilIdleAsync(); // the order is billed
        // </sample>
    }

    internal sealed record Order(Guid Id, string Customer);

    internal sealed class ShopDb : DbContext
    {
        public DbSet<Order> Orders => Set<Order>();
    }

    private sealed record OrderPlaced(Guid Id);

    private sealed record Ticket(string Customer, int Id = 0);

    private sealed record TicketOpened(int Id);

    private sealed record Invoice(Guid Order);

    private sealed record OrderBilled(Guid Id);

    // <sample>
    private sealed class Billing(ShopDb db) : IMeshHandler<OrderPlaced>
    {
        public async ValueTask HandleAsync(OrderPlaced value, MeshMessage<OrderPlaced> message, CancellationToken cancellationToken)
        {
            await db.AddAsync(new Invoice(value.Id), cancellationToken);
            db.Publish("invoices", new OrderBilled(value.Id));
        }
    }
    // </sample>
}
