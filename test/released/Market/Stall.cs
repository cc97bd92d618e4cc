// Part of a program as users wrote it against 0.6.0. This file is never edited.
using System.Threading.Channels;
using Chirps;
using Chirps.Grains;
using Chirps.Iggy.Durable;
using Orleans.Streams;

namespace Market;

/// <summary>
/// <c>store</c> lets a grain subscribe to a stream without a <c>PubSubStore</c>, and lets two groups handle ten orders. It pauses both, moves <c>billing</c> back to
/// the seventh order, and resumes only that one. Then it kills its process. <c>resume</c> prints what that data directory still delivers.
/// </summary>
public sealed class Stall
{
    public const string Provider = "events";

    public Channel<int> Offers { get; } = Channel.CreateUnbounded<int>();

    public static async Task RunAsync(bool isStoring, string[] args)
    {
        var stall = new Stall();
        var builder = Host.CreateApplicationBuilder(args);
        builder.UseOrleans(silo => silo
            .UseLocalhostClustering(builder.Configuration.GetValue<int>("SiloPort"), builder.Configuration.GetValue<int>("GatewayPort"), serviceId: "market")
            .AddChirps()
            .AddChirpsStreams(Provider, options => (options.Partitions, options.Retention, options.EventsPerCallMax) = (2, TimeSpan.Zero, 1)));
        builder.Services.AddSingleton(stall);
        using var host = builder.Build();
        await host.StartAsync();
        var (mesh, channels) = (host.Services.GetRequiredService<IMesh>(), host.Services.GetRequiredService<IDurableChannels>());
        var client = host.Services.GetRequiredService<IClusterClient>();
        await Wait.ForStoreAsync(channels);
        await (isStoring ? stall.StoreAsync(mesh, channels, client) : stall.ResumeAsync(mesh, channels, client));
        await host.StopAsync();
    }

    /// <summary>Joins a group, and returns the orders that it handles until it has no lag.</summary>
    private static async Task<string> ConsumeAsync(IMesh mesh, IDurableChannels channels, string group)
    {
        var handled = Channel.CreateUnbounded<int>();
        using (mesh.Consume<int>("orders", group, (order, _, stop) => handled.Writer.WriteAsync(order, stop)))
        {
            await handled.Reader.WaitToReadAsync();
            await Wait.ForNoLagAsync(channels, "orders", group);
        }

        handled.Writer.Complete();
        return string.Join(' ', await handled.Reader.ReadAllAsync().ToArrayAsync());
    }

    private async Task StoreAsync(IMesh mesh, IDurableChannels channels, IClusterClient client)
    {
        await client.GetGrain<IBuyer>("ann").Subscribe();
        await client.GetStreamProvider(Provider).GetStream<int>("offers", "tea").OnNextAsync(1);
        await Offers.Reader.ReadAsync();

        var seventh = default(DateTimeOffset);
        foreach (var order in Enumerable.Range(1, 10))
        {
            await Task.Delay(50);
            seventh = order == 7 ? DateTimeOffset.UtcNow : seventh;
            (await mesh.PublishAsync("orders", order, new SendOptions(OrderingKey: "ann"))).EnsureAccepted();
        }

        foreach (var group in new[] { "billing", "audit" })
        {
            await ConsumeAsync(mesh, channels, group);
            await channels.PauseGroupAsync("orders", group);
        }

        await channels.MoveGroupAsync("orders", "billing", ReplayStart.Instant(seventh));
        await channels.ResumeGroupAsync("orders", "billing");

        // Progress is stored in the background.
        await Task.Delay(TimeSpan.FromSeconds(5));
        System.Diagnostics.Process.GetCurrentProcess().Kill();
    }

    private async Task ResumeAsync(IMesh mesh, IDurableChannels channels, IClusterClient client)
    {
        var subscriptions = await channels.SubscriptionsAsync($"orleans/market/{Provider}");
        Console.WriteLine($"subscribed: {string.Join(", ", subscriptions.Explicit.Select(one => $"{one.Subscriber} to {one.Stream}"))}");

        // Only the stored subscription leads this event to the grain.
        await client.GetStreamProvider(Provider).GetStream<int>("offers", "tea").OnNextAsync(2);
        Console.WriteLine($"offered: {await Offers.Reader.ReadAsync()}");

        var paused = (await channels.LagAsync("orders")).Where(reader => reader.IsPaused);
        Console.WriteLine($"paused: {string.Join(", ", paused.Select(reader => reader.Consumer))}");
        Console.WriteLine($"billed: {await ConsumeAsync(mesh, channels, "billing")}");
    }
}

[Alias("market.buyer")]
public interface IBuyer : IGrainWithStringKey
{
    Task Subscribe();
}

public sealed class BuyerGrain(Stall stall) : Grain, IBuyer
{
    private IAsyncStream<int> Offers => this.GetStreamProvider(Stall.Provider).GetStream<int>("offers", "tea");

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        foreach (var handle in await Offers.GetAllSubscriptionHandles())
        {
            await handle.ResumeAsync(TakeAsync);
        }
    }

    public Task Subscribe() => Offers.SubscribeAsync(TakeAsync);

    private Task TakeAsync(int offer, StreamSequenceToken? token) => stall.Offers.Writer.WriteAsync(offer).AsTask();
}
