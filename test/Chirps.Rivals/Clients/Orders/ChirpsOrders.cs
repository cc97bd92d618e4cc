using Chirps.EntityFrameworkCore;
using Chirps.Rivals.Workers;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Rivals.Clients;

/// <summary><c>db.Publish</c> and a transactional consumer. The variant <see cref="NoMessage"/> saves only the order.</summary>
internal sealed class ChirpsOrders(WorkerSettings settings) : OrderClient(settings)
{
    public const string NoMessage = "alone";

    private IServiceProvider _services = null!;

    public override async Task StartAsync() => _services = await ChirpsClient.StartNodeAsync(Settings, builder =>
    {
        ChirpsClient.UsePostgres(builder, Database, "chirps");
        builder.Services.AddDbContext<OrderDb>((services, db) => db.UseNpgsql(Database).UseChirps(services));
        if (Handles)
        {
            builder.Services.AddTransactionalConsumer<OrderPlaced, Billing, OrderDb>(Channel, "billing", new ConsumeOptions { Concurrency = Concurrency });
        }
    });

    protected override async Task PlaceAsync(OrderPlaced placed)
    {
        await using var scope = _services.CreateAsyncScope();
        var db = scope.ServiceProvider.GetRequiredService<OrderDb>();
        db.Orders.Add(new Order(placed.Id, 1));
        if (Settings.Variant != NoMessage)
        {
            db.Publish(Channel, placed, new SendOptions(OrderingKey: $"{placed.Id}"));
        }

        await db.SaveChangesAsync();
    }

    private sealed class Billing(OrderDb db) : IMeshHandler<OrderPlaced>
    {
        public ValueTask HandleAsync(OrderPlaced value, MeshMessage<OrderPlaced> message, CancellationToken cancellationToken)
        {
            Handled(value.Payload);
            db.Invoices.Add(new Invoice(value.Id, 1));
            return default;
        }
    }
}
