using Orleans.Streams;
using Orleans.Streams.Core;

namespace Shop;

/// <summary>Gets the deposits of one account, and publishes a receipt for each.</summary>
[ImplicitStreamSubscription("deposits")]
public sealed class AccountGrain : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory)
        => handleFactory.Create<decimal>().ResumeAsync(DepositAsync);

    private Task DepositAsync(decimal amount, StreamSequenceToken? token)
    {
        var owner = this.GetPrimaryKeyString();
        var receipts = this.GetStreamProvider("events").GetStream<string>("receipts", owner);
        return receipts.OnNextAsync($"{owner} has deposited {amount}");
    }
}
