using Chirps.Rivals.Workers;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Wolverine;
using Wolverine.EntityFrameworkCore;
using Wolverine.Postgresql;

namespace Chirps.Rivals.Clients;

/// <summary>Wolverine's outbox and inbox for EF Core, with a queue in PostgreSQL that is set up as in <see cref="WolverineClient"/>.</summary>
internal sealed class WolverineOrders(WorkerSettings settings) : OrderClient(settings)
{
    private IServiceProvider _services = null!;

    public override async Task StartAsync()
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.UseWolverine(options =>
        {
            options.UseRuntimeCompilation();
            options.Discovery.DisableConventionalDiscovery().IncludeType(typeof(OrderPlacedHandler));
            options.UsePostgresqlPersistenceAndTransport(Database, "wolverine", "queues").EnableQueueNotifications().AutoProvision();
            options.Services.AddDbContextWithWolverineIntegration<OrderDb>(db => db.UseNpgsql(Database), "wolverine");
            options.Policies.AutoApplyTransactions();
            options.PublishMessage<OrderPlaced>().ToPostgresqlQueue(Channel);
            if (Handles)
            {
                WolverineClient.Tune(options.ListenToPostgresqlQueue(Channel)).MaximumParallelMessages(Concurrency);
            }
        });
        var host = builder.Build();
        await host.StartAsync();
        _services = host.Services;
    }

    protected override async Task PlaceAsync(OrderPlaced placed)
    {
        await using var scope = _services.CreateAsyncScope();
        var outbox = scope.ServiceProvider.GetRequiredService<IDbContextOutbox<OrderDb>>();
        outbox.DbContext.Orders.Add(new Order(placed.Id, 1));
        await outbox.PublishAsync(placed);
        await outbox.SaveChangesAndFlushMessagesAsync();
    }
}

public static class OrderPlacedHandler
{
    public static void Handle(OrderPlaced placed, OrderDb db)
    {
        OrderClient.Handled(placed.Payload);
        db.Invoices.Add(new Invoice(placed.Id, 1));
    }
}
