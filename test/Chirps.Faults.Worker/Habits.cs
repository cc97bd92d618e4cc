using Chirps.Faults.Workloads;

namespace Chirps.Faults;

/// <summary>What ordinary applications do, although it makes the work of Chirps harder. The setting <c>Careless</c> is a seed that chooses among these; without it, a worker has none.</summary>
public sealed class Habits
{
    public const string OpenResponsePath = "/open";

    private const double StartSecondsMax = 5;
    private const int BlockedThreads = 200;

    private readonly Random? _random;
    private readonly bool _failsToStart;

    public Habits(IConfiguration settings)
    {
        _random = settings.GetValue<int?>("Careless") is { } seed ? new Random(seed) : null;
        _failsToStart = settings.GetValue<bool>("FailsToStart");
        (LocksInHandlers, HasHotKey) = (_random?.Next(2) == 0, _random?.Next(2) == 0);
        KeepsResponseOpen = _random?.Next(6) == 0; // rare, because each stop then takes the whole ShutdownTimeout
    }

    public bool IsCareless => _random is not null;

    public bool LocksInHandlers { get; }

    public bool HasHotKey { get; }

    public bool KeepsResponseOpen { get; }

    /// <summary>Occupies all threads of the pool, and those that it adds meanwhile.</summary>
    public static void BlockPool()
    {
        var end = Clock.Now + Commands.BlockPoolSeconds;
        for (var queued = 0; queued < BlockedThreads; queued++)
        {
            ThreadPool.QueueUserWorkItem(_ => Thread.Sleep(TimeSpan.FromSeconds(Math.Max(0, end - Clock.Now))));
        }
    }

    /// <summary>Adds a service that starts slowly, and moves it and the workloads to any place among the services of Chirps.</summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="isSilo">Whether the workloads call grains, which Orleans allows only after the silo has started.</param>
    public void Rearrange(IServiceCollection services, bool isSilo)
    {
        if (_random is null)
        {
            return;
        }

        var slow = ServiceDescriptor.Singleton<IHostedService>(new SlowStart(TimeSpan.FromSeconds(_random.NextDouble() * StartSecondsMax), _failsToStart));
        foreach (var moved in services.Where(one => !isSilo && one.ImplementationType?.IsAssignableTo(typeof(Workload)) == true).Append(slow).ToArray())
        {
            services.Remove(moved);
            int[] places = [.. services.Index().Where(static one => one.Item.ServiceType == typeof(IHostedService)).Select(static one => one.Index), services.Count];
            services.Insert(places[_random.Next(places.Length)], moved);
        }
    }

    /// <summary>Downloads from the worker's own server until the process ends.</summary>
    public static async Task KeepResponseOpenAsync(string url)
    {
        using var http = new HttpClient { Timeout = Timeout.InfiniteTimeSpan };
        await ((Task)http.GetAsync(url + OpenResponsePath)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private sealed class SlowStart(TimeSpan time, bool fails) : IHostedService
    {
        public async Task StartAsync(CancellationToken cancellationToken)
        {
            await Task.Delay(time, cancellationToken);
            if (fails)
            {
                throw new InvalidOperationException("A service has failed to start, as the suite has asked.");
            }
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
