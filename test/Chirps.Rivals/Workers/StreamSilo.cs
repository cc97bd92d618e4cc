using System.Diagnostics;
using Chirps.Grains;
using Chirps.Node;
using Chirps.Postgres;
using DemoTools;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using NATS.Client.Core;
using Orleans.Streaming.NATS.Hosting;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Chirps.Rivals.Workers;

/// <summary>A silo that publishes to streams, each of which has a grain as its implicit subscriber. The variant is the provider: chirps, postgres, memory, nats or adonet.</summary>
internal sealed class StreamSilo
{
    public const string Name = "events";

    /// <summary>Publishers pause at this many unhandled events, because memory streams throw when one of their queues has 16,384.</summary>
    private const int BacklogMax = 16_000;

    private IStreamProvider _provider = null!;
    private List<double>? _delays;
    private long _published;
    private long _handled;

    public async Task StartAsync(WorkerSettings settings)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddSingleton(this);
        builder.UseOrleans(silo => AddProvider(silo.UseLocalhostClustering(FreePort.Take(), gatewayPort: 0).AddMemoryGrainStorage("PubSubStore"), settings));
        var host = builder.Build();
        await host.StartAsync();
        _provider = host.Services.GetRequiredService<IClusterClient>().GetStreamProvider(Name);
    }

    /// <summary>Publishes to so many streams in turn, 256 at a time. The time ends when all events are handled.</summary>
    public async Task<Measurement> PublishAsync(int streams, TimeSpan time, long limit = long.MaxValue)
    {
        IAsyncStream<byte[]>[] all = [.. Enumerable.Range(0, streams).Select(number => _provider.GetStream<byte[]>(Name, $"{number}"))];
        var start = Stopwatch.GetTimestamp();
        var measurement = await Loops.RunAsync(256, time, PublishOneAsync, limit);
        await WaitForBacklogAsync(0);
        return measurement with { Seconds = Stopwatch.GetElapsedTime(start).TotalSeconds };

        async ValueTask PublishOneAsync()
        {
            await WaitForBacklogAsync(BacklogMax);
            await all[Interlocked.Increment(ref _published) % streams].OnNextAsync(Bodies.Unmarked);
        }
    }

    /// <summary>Publishes single events with a pause between them, and returns their times to the handler.</summary>
    public async Task<Measurement> PublishSlowlyAsync(TimeSpan time)
    {
        var delays = _delays = [];
        for (var start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < time; await Task.Delay(3))
        {
            _published++;
            await _provider.GetStream<byte[]>(Name, "0").OnNextAsync(Bodies.WithTime());
        }

        await WaitForBacklogAsync(0);
        _delays = null;
        return Measurement.Of(delays.Count, time, delays, allocated: 0);
    }

    /// <summary>Activates streams and their grains under a heap limit of 1 GiB, and returns the bytes that are in use then.</summary>
    public async Task<long> ActivateAsync(int streams)
    {
        AppContext.SetData("GCHeapHardLimit", 1ul << 30);
        GC.RefreshMemoryLimit();
        await PublishAsync(streams, TimeSpan.FromMinutes(10), limit: 2L * streams);
        return GC.GetTotalMemory(forceFullCollection: true);
    }

    public Task Handle(byte[] item, StreamSequenceToken? _)
    {
        _delays?.Add(Stopwatch.GetElapsedTime(Bodies.TimeOf(item)).TotalMicroseconds);
        Interlocked.Increment(ref _handled);
        return Task.CompletedTask;
    }

    private static ISiloBuilder AddProvider(ISiloBuilder silo, WorkerSettings settings) => settings.Variant switch
    {
        "memory" => silo.AddMemoryStreams(Name),
        "nats" => silo.AddNatsStreams(Name, options =>
        {
            (options.StreamName, options.NatsClientOptions) = (Name, NatsOpts.Default with { Url = $"127.0.0.1:{settings.Ports[0]}" });
            options.BatchSize = 4096; // with the default of 100, it did not finish a round
        }),
        "adonet" => silo.AddAdoNetStreams(Name, options => (options.Invariant, options.ConnectionString) = ("Npgsql", $"{settings.Database};Maximum Pool Size=32")),
        "postgres" => AddChirps(silo.ConfigureServices(services => services.AddChirpsPostgres(Npgsql.NpgsqlDataSource.Create(settings.Database))), settings),
        _ => AddChirps(silo, settings),
    };

    private static ISiloBuilder AddChirps(ISiloBuilder silo, WorkerSettings settings)
        => silo.AddChirps(new MeshOptions { Mesh = { ListenAddress = $"127.0.0.1:{settings.Ports[0]}", DataDirectory = Path.Combine(settings.Directory, settings.Variant) } }).AddChirpsStreams(Name);

    private async ValueTask WaitForBacklogAsync(int most)
    {
        for (var start = Environment.TickCount64; Volatile.Read(ref _published) - Volatile.Read(ref _handled) > most; await Task.Delay(2))
        {
            if (Environment.TickCount64 - start > WorkerProcess.Timeout.TotalMilliseconds)
            {
                throw new TimeoutException($"Only {_handled} of {_published} events were handled.");
            }
        }
    }
}

[ImplicitStreamSubscription(StreamSilo.Name)]
internal sealed class CountingGrain(StreamSilo silo) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<byte[]>().ResumeAsync(silo.Handle);
}
