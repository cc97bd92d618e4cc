using System.Text;
using Chirps;
using Orleans.Streams;

namespace Shop;

public interface IBillingGrain : IGrainWithIntegerKey
{
    Task Start();
}

/// <summary>Publishes an invoice for each order.</summary>
public sealed class BillingGrain(IMesh mesh) : Grain, IBillingGrain
{
    public static Task StartAsync(IServiceProvider services, CancellationToken _)
        => services.GetRequiredService<IGrainFactory>().GetGrain<IBillingGrain>(0).Start();

    public Task Start() => Task.CompletedTask; // the call activates the grain

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        // The subscription outlives the activation. The reader "billing" continues at its first unfinished order.
        var position = DurableToken.Resume("billing");
        var orders = Channel("orders");
        if (await orders.GetAllSubscriptionHandles() is [var subscription, ..])
        {
            await subscription.ResumeAsync(BillAsync, position);
        }
        else
        {
            await orders.SubscribeAsync(BillAsync, position);
        }
    }

    private Task BillAsync(DurableEntry order, StreamSequenceToken? token)
    {
        // After a crash, an order may arrive again. With the order's id, its invoice is stored only once.
        var invoice = $"{Encoding.UTF8.GetString(order.Payload.Span)} was billed on {mesh.Self.Id}";
        return Channel("invoices").OnNextAsync(new DurableEntry(Encoding.UTF8.GetBytes(invoice), MessageId: order.MessageId));
    }

    private IAsyncStream<DurableEntry> Channel(string name)
        => this.GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable(name));
}
