using System.Collections.Concurrent;
using System.Diagnostics;
using Chirps.Channels.Publishing;
using Chirps.Channels.Stores;
using Chirps.Channels.StreamSubscriptions;
using Chirps.Engine.Membership;
using Chirps.Grains;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Node;
using DemoTools;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Chirps.Benchmarks.Durable;

/// <summary>A silo restarts with a stream provider that has aged: many stored subscriptions, and grains whose tokens are far back in one partition.</summary>
internal sealed class SubscriptionBench(string directory)
{
    public const string Name = "aged";

    private const string Channel = $"orleans/default/{Name}";
    private const int EventsPerGrain = 1000;
    private const int SubscriptionsPerGrain = 100;

    private readonly ConcurrentDictionary<string, TaskCompletionSource> _awaited = new();

    public ConcurrentDictionary<string, StreamSequenceToken?> Tokens { get; } = new();

    public static async Task<int> RunAsync(int[] sizes)
    {
        foreach (var grains in sizes)
        {
            var directory = Directory.CreateTempSubdirectory("chirps-subscriptions-");
            try
            {
                var bench = new SubscriptionBench(directory.FullName);
                await bench.PrepareAsync(grains);
                await bench.MeasureAsync(grains);
            }
            finally
            {
                directory.Delete(recursive: true);
            }
        }

        return 0;
    }

    public Task Handle(string key, StreamSequenceToken? token)
    {
        Tokens[key] = token;
        _awaited[key].SetResult();
        return Task.CompletedTask;
    }

    private static async Task<double> SecondsAsync(Func<Task> work)
    {
        var watch = Stopwatch.StartNew();
        await work().WaitAsync(TimeSpan.FromMinutes(5));
        return watch.Elapsed.TotalSeconds;
    }

    private async Task PrepareAsync(int grains)
    {
        using var silo = await StartAsync();
        await DeliverAsync(silo, 0, 2 * grains);
        await silo.Services.GetRequiredService<IDurableChannels>().PauseGroupAsync(Channel, DurableChannels.ProviderGroup);

        // The group is set behind the events of other streams, so they need no valid content.
        var (reading, payload) = (silo.Services.GetRequiredService<IggyBackendFactory>().Reading, new byte[64]);
        var (store, sender) = (reading.Source.Required(), MemberId.Parse("a"));
        foreach (var numbers in Enumerable.Range(0, grains * EventsPerGrain).Chunk(1000))
        {
            var messages = Array.ConvertAll(numbers, number => DurableCodec.ToIggy(new DurableHeader(Guid.NewGuid(), sender, "filler", default, default, $"others/{number % 50_000}"), payload));
            (await new ChannelWriter(reading.Source).WriteAsync(Channel, 0, messages)).EnsureStored();
        }

        await store.StoreProgressAsync(Channel, 0, DurableChannels.GroupPrefix + DurableChannels.ProviderGroup, (await store.DescribeAsync(Channel, 0, default))!.End, default);
        await silo.Services.GetRequiredService<IDurableChannels>().ResumeGroupAsync(Channel, DurableChannels.ProviderGroup);
        var records = Enumerable.Range(0, grains * SubscriptionsPerGrain).Select(static _ => new ExplicitRecord($"rooms/{Guid.NewGuid():N}", Guid.NewGuid(), "member", new byte[32], "default"));
        using var log = new SubscriptionLog(reading, Channel);
        await log.SyncAsync(store, [.. records], default);
        await silo.StopAsync();
    }

    private async Task MeasureAsync(int grains)
    {
        await Task.Yield(); // the former silo is still on the stack
        var (before, start) = (GC.GetTotalMemory(forceFullCollection: true), Stopwatch.StartNew());
        using var silo = await StartAsync();
        await DeliverAsync(silo, -1, 1);
        Console.WriteLine($"{grains * SubscriptionsPerGrain:N0} subscriptions: the first event is handled {start.Elapsed.TotalSeconds:F1} s after the start; "
            + $"the silo has {(GC.GetTotalMemory(forceFullCollection: true) - before) >> 20} MiB of heap");

        var channels = silo.Services.GetRequiredService<IDurableChannels>();
        var replay = await SecondsAsync(async () => await (await channels.ReplayAsync(Channel, new ReplaySettings())).CountAsync());
        var (first, firstDelay) = await BesideOtherStreamAsync(silo, 0, grains);
        var (later, laterDelay) = await BesideOtherStreamAsync(silo, grains, grains);
        var (fresh, freshDelay) = await BesideOtherStreamAsync(silo, 2 * grains, grains);
        Console.WriteLine($"{grains:N0} grains get one event each, behind {grains * EventsPerGrain:N0} others, whose replay takes {replay:F1} s");
        Console.WriteLine($"  the first that resume: {first:F1} s, {first / replay:F2} of the replay; another stream waits up to {firstDelay:F2} s");
        Console.WriteLine($"  later ones:            {later:F1} s, {later / replay:F2} of the replay; another stream waits up to {laterDelay:F2} s");
        Console.WriteLine($"  grains without tokens: {fresh:F1} s, {fresh / replay:F2} of the replay; another stream waits up to {freshDelay:F2} s");
        await silo.StopAsync();
    }

    private async Task<(double Seconds, double LongestDelay)> BesideOtherStreamAsync(IHost silo, int first, int grains)
    {
        var (all, longest) = (SecondsAsync(() => DeliverAsync(silo, first, grains)), 0.0);
        for (; !all.IsCompleted; await Task.Delay(50))
        {
            longest = Math.Max(longest, await SecondsAsync(() => DeliverAsync(silo, -1, 1)));
        }

        return (await all, longest);
    }

    /// <summary>Publishes one event for each grain, and waits until they are handled.</summary>
    private Task DeliverAsync(IHost silo, int first, int grains) => Task.WhenAll(Enumerable.Range(first, grains).Select(async grain =>
    {
        var handled = _awaited[$"{grain}"] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await silo.Services.GetRequiredKeyedService<IStreamProvider>(Name).GetStream<int>(Name, $"{grain}").OnNextAsync(grain);
        await handled.Task;
    }));

    private async Task<IHost> StartAsync()
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton(this);
        builder.UseOrleans(silo => silo.UseLocalhostClustering(FreePort.Take(), gatewayPort: 0, serviceId: "default", clusterId: "default")
            .AddChirps(new MeshOptions { Mesh = { NodeId = "a", ListenAddress = "127.0.0.1:0", DataDirectory = directory } })
            .AddChirpsStreams(Name, static options => options.Partitions = 1));
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }
}

[ImplicitStreamSubscription(SubscriptionBench.Name)]
internal sealed class ResumingGrain(SubscriptionBench bench) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory)
        => handleFactory.Create<int>().ResumeAsync((_, token) => bench.Handle(this.GetPrimaryKeyString(), token), bench.Tokens.GetValueOrDefault(this.GetPrimaryKeyString()));
}
