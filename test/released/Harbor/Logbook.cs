// Part of a program as users wrote it against 0.5.0. This file is never edited.
using System.Threading.Channels;
using Chirps;
using Chirps.Consensus;
using Chirps.Grains;
using Chirps.Iggy.Durable;
using Orleans.Storage;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Harbor;

/// <summary>
/// <c>store</c> publishes 20 events, of which a grain handles 12, keeps the token of the tenth as grain state does, and finishes one of two schedules. Then it kills
/// its process. <c>resume</c> prints what that data directory still delivers.
/// </summary>
public sealed class Logbook(bool isStoring) : TimeProvider
{
    private const string Provider = "events";
    private const string Nightly = "0 3 * * *";

    private readonly Channel<(Ship Ship, StreamSequenceToken Token, object? Tenant)> _arrivals = Channel.CreateUnbounded<(Ship, StreamSequenceToken, object?)>();
    private readonly Lazy<long> _started = new(System.GetTimestamp);

    /// <summary>Shortly before the schedules are due; when resuming, an hour later.</summary>
    public override DateTimeOffset GetUtcNow() => new DateTimeOffset(2026, 1, 1, isStoring ? 2 : 3, 59, 55, TimeSpan.Zero) + System.GetElapsedTime(_started.Value);

    public static async Task RunAsync(bool isStoring, string[] args)
    {
        var logbook = new Logbook(isStoring);
        var builder = Host.CreateApplicationBuilder(args);
        builder.UseOrleans(silo => silo
            .UseLocalhostClustering(builder.Configuration.GetValue<int>("SiloPort"), builder.Configuration.GetValue<int>("GatewayPort"), serviceId: "harbor")
            .AddChirps()
            .AddChirpsStreams(Provider, options =>
            {
                (options.Partitions, options.Retention, options.PubSubType) = (2, TimeSpan.Zero, StreamPubSubType.ExplicitGrainBasedAndImplicit);
                options.Retry = new RetryOptions { LongestPause = TimeSpan.FromSeconds(1) };
            }));
        builder.Services.AddSingleton(logbook).AddChirpsConsensus();
        using var host = builder.Build();
        await host.StartAsync();
        var tokenFile = Path.Combine(builder.Configuration["Chirps:Mesh:DataDirectory"]!, "token.json");
        while (!host.Services.GetRequiredService<IDurableChannels>().Status.IsConnected)
        {
            await Task.Delay(100);
        }

        await (isStoring ? logbook.StoreAsync(host.Services, tokenFile) : logbook.ResumeAsync(host.Services, tokenFile));
        await host.StopAsync();
    }

    public Task ArriveAsync(Ship ship, StreamSequenceToken? token)
        => isStoring && ship.Number > 12 ? throw new InvalidOperationException("full") : _arrivals.Writer.WriteAsync((ship, token!, RequestContext.Get("tenant"))).AsTask();

    private static IAsyncStream<Ship> StreamOf(IServiceProvider services) => services.GetRequiredService<IClusterClient>().GetStreamProvider(Provider).GetStream<Ship>("arrivals", "north");

    private async Task StoreAsync(IServiceProvider services, string tokenFile)
    {
        var stream = StreamOf(services);
        var ships = Enumerable.Range(1, 20).Select(number => new Ship(number, $"Größe {number}")).ToArray();
        RequestContext.Set("tenant", "42");
        foreach (var ship in ships[..16])
        {
            await stream.OnNextAsync(ship);
        }

        await stream.OnNextBatchAsync(ships[16..]);
        var handled = await _arrivals.Reader.ReadAllAsync().Take(12).ToArrayAsync();
        await File.WriteAllTextAsync(tokenFile, services.GetRequiredService<IGrainStorageSerializer>().Serialize(new Position { Token = handled[9].Token }).ToString());

        var leases = services.GetRequiredService<ILeases>();
        var (finished, crashing) = (new TaskCompletionSource(), new TaskCompletionSource());
        _ = leases.ScheduleAsync("finished", Nightly, async (_, _) => finished.SetResult(), new ScheduleOptions { TimeProvider = this }, CancellationToken.None);
        _ = leases.ScheduleAsync("crashed", Nightly, (_, stop) => crashing.TrySetResult() ? Task.Delay(Timeout.Infinite, stop) : Task.CompletedTask, new ScheduleOptions { TimeProvider = this }, CancellationToken.None);
        await Task.WhenAll(finished.Task, crashing.Task);

        // Progress is stored in the background.
        await Task.Delay(TimeSpan.FromSeconds(5));
        global::System.Diagnostics.Process.GetCurrentProcess().Kill();
    }

    private async Task ResumeAsync(IServiceProvider services, string tokenFile)
    {
        var pending = await _arrivals.Reader.ReadAllAsync().Take(8).ToArrayAsync();
        Console.WriteLine($"pending: {string.Join(' ', pending.Select(one => one.Ship.Number))}; {pending[^1].Ship.Name} for {pending[^1].Tenant}");

        var token = services.GetRequiredService<IGrainStorageSerializer>().Deserialize<Position>(new BinaryData(await File.ReadAllTextAsync(tokenFile)))!.Token!;
        var rewound = Channel.CreateUnbounded<(int Number, int Order)>();
        await StreamOf(services).SubscribeAsync((ship, next) => rewound.Writer.WriteAsync((ship.Number, Math.Sign(next!.CompareTo(token)))).AsTask(), token);
        var events = await rewound.Reader.ReadAllAsync().Take(11).ToArrayAsync();
        Console.WriteLine($"rewound: {string.Join(' ', events.Select(one => one.Number))}; {events.Count(one => one.Order > 0)} are newer");

        // The first run of each schedule. For the one that has finished, the clock is a day further.
        Console.WriteLine($"crashed: {await FirstRunAsync(services, "crashed", TimeSpan.Zero)}");
        Console.WriteLine($"finished: {await FirstRunAsync(services, "finished", TimeSpan.FromDays(1))}");
    }

    private async Task<string> FirstRunAsync(IServiceProvider services, string name, TimeSpan later)
    {
        var first = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var stopping = new CancellationTokenSource();
        var schedule = services.GetRequiredService<ILeases>().WithLeaseTime(TimeSpan.FromSeconds(30)).ScheduleAsync(
            name, Nightly, async (run, _) => first.TrySetResult($"{run.DueAt:u} attempt {run.Attempt}"), new ScheduleOptions { TimeProvider = new Later(this, later) }, stopping.Token);
        await first.Task;
        stopping.Cancel();
        await schedule.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await first.Task;
    }

    private sealed class Later(TimeProvider clock, TimeSpan offset) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => clock.GetUtcNow() + offset;
    }
}

[GenerateSerializer]
[Alias("harbor.ship")]
public sealed record Ship(int Number, string Name);

[GenerateSerializer]
[Alias("harbor.position")]
public sealed class Position
{
    [Id(0)]
    public StreamSequenceToken? Token { get; set; }
}

[ImplicitStreamSubscription("arrivals")]
public sealed class BerthGrain(Logbook logbook) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<Ship>().ResumeAsync(logbook.ArriveAsync);
}
