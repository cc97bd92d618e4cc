using Orleans.Streams;
using Orleans.Streams.Core;

namespace TeaShop;

[GenerateSerializer]
public sealed record Stamp(int Cups);

public static class Stamps
{
    public static void MapStamps(this WebApplication app) => app.MapPost(
        "/stamps/{customer}/{cups}",
        async (string customer, int cups, IClusterClient client) =>
        {
            var stream = client.GetStreamProvider("events").GetStream<Stamp>("stamps", customer);
            await stream.OnNextAsync(new Stamp(cups));
            return "Stored\n";
        });
}

[ImplicitStreamSubscription("stamps")]
public sealed class StampCard : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory)
        => handleFactory.Create<Stamp>().ResumeAsync((stamp, _)
            => Console.Out.WriteLineAsync($"Stamped {stamp.Cups} cups for {this.GetPrimaryKeyString()}"));
}
