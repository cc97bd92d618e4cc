using Chirps.Consensus;
using Chirps.Consensus.Raft;
using Chirps.Consensus.Voting;
using Chirps.DistributedLock;
using Chirps.FusionCache;
using Chirps.Hosting;
using Chirps.Silo.Commands;
using Medallion.Threading;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using ZiggyCreatures.Caching.Fusion;

namespace Chirps.Tests.Busy;

/// <summary>The applications of <see cref="BlockedPoolTests"/>. Each runs in a separate process, and prints what happened while its thread pool was blocked.</summary>
internal static class BusyProgram
{
    /// <summary>A voter blocks its pool when this file appears.</summary>
    public const string BlockFile = "block";

    /// <summary>Exists while the handler of <see cref="BlockingOwner"/> runs.</summary>
    private const string RunningFile = "running";

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(30);

    /// <param name="arguments">The name of the application, and settings of its nodes.</param>
    public static void Main(string[] arguments)
    {
        BlockedPool.Cap();
        Func<string[], string> run = arguments[0] switch
        {
            nameof(Voter) => Voter,
            nameof(Hang) => Hang,
            nameof(Locks) => Locks,
            nameof(Cache) => Cache,
            nameof(ByteStream) => ByteStream,
            nameof(StuckConsumer) => StuckConsumer,
            nameof(BlockingOwner) => BlockingOwner,
            nameof(NextOwner) => NextOwner,
            _ => Consumer,
        };
        Console.WriteLine(run(arguments[1..]));
    }

    /// <summary>Holds a lease for a minute, and then acquires another one.</summary>
    public static string Voter(string[] settings)
    {
        var services = Start(settings, static services => services.AddChirpsConsensus());
        var (leases, self) = (services.GetRequiredService<ILeases>(), services.GetRequiredService<IMesh>().Self);
        Console.WriteLine($"{RunCommand.ReadyMark} mesh={self.Address}");
        var lease = leases.AcquireAsync(self.Id.Value).Result;
        var group = services.GetRequiredService<KnownGroup>();
        Until(() => group is { IsVoter: true, HasLeader: true, Voters.Count: 3 });
        Console.WriteLine("acquired");
        Until(static () => File.Exists(BlockFile));

        using var blocked = new BlockedPool();
        Console.WriteLine(group.Status!.Role == RaftRole.Leader ? "blocked leader" : "blocked follower");
        Thread.Sleep(_timeout);
        Console.WriteLine("halfway");
        Thread.Sleep(_timeout);
        var result = $"lost={!lease.IsHeld} next={leases.TryAcquireAsync($"{self.Id}-next").Result is not null}";

        // The other voter may still need this one.
        Console.WriteLine(result);
        Thread.Sleep(_timeout);
        return result;
    }

    /// <summary>Holds two locks for longer than a process may hang.</summary>
    public static string Hang(string[] settings)
    {
        var locks = Start([.. settings, "--Chirps:Consensus:HangTimeout=2s"], static services => services.AddChirpsDistributedLocks()).GetRequiredService<IDistributedLockProvider>();
        var both = locks.AcquireAllLocks(["one", "two"]).HandleLostToken;
        var ranCallback = new TaskCompletionSource();
        both.Register(ranCallback.SetResult);

        using var blocked = new BlockedPool();
        return $"canceled={ranCallback.Task.Wait(_timeout)} next={locks.TryAcquireLock("three") is not null}";
    }

    /// <summary>Takes and releases a hundred free locks at once, with the synchronous calls. They are the first locks of the mesh.</summary>
    public static string Locks(string[] settings)
    {
        var services = Start([.. settings, "--Chirps:Consensus:LeaseTime=6s"], static services => services.AddChirpsDistributedLocks());
        var locks = services.GetRequiredService<IDistributedLockProvider>();

        using var blocked = new BlockedPool();
        var tries = Enumerable.Range(0, 100).Select(number => OnOwnThread(() => TryTwice(locks.CreateLock($"lock-{number}")))).ToArray();
        return $"acquired={tries.Count(static one => one.Result)}";

        static bool TryTwice(IDistributedLock one) => Enumerable.Range(0, 2).All(_ =>
        {
            using var held = one.TryAcquire();
            return held is not null;
        });
    }

    /// <summary>Creates a cache, and removes an entry with a synchronous notification.</summary>
    public static string Cache(string[] settings)
    {
        var (services, other) = StartPair(settings, static services => services.AddFusionCache().WithChirpsBackplane());
        other.GetRequiredService<IFusionCache>().Set("tea", "old");

        using (new BlockedPool())
        {
            services.GetRequiredService<IFusionCache>().Remove("tea", static options => options.AllowBackgroundBackplaneOperations = false);
        }

        return $"evicted={Until(() => !other.GetRequiredService<IFusionCache>().TryGet<string>("tea").HasValue)}";
    }

    /// <summary>Writes and reads more than the buffers of a stream hold, with the synchronous calls.</summary>
    public static string ByteStream(string[] settings)
    {
        var (services, other) = StartPair(settings, static _ => { });
        var accepted = new TaskCompletionSource<Stream>();
        other.GetRequiredService<IMesh>().AcceptStreams("files", (stream, stop) =>
        {
            accepted.SetResult(stream);
            return Task.Delay(Timeout.Infinite, stop);
        });
        var sending = services.GetRequiredService<IMesh>().OpenStreamAsync(other.GetRequiredService<IMesh>().Self.Id, "files").Result;
        var (receiving, file) = (accepted.Task.Result, new byte[32 << 20]);

        using var blocked = new BlockedPool();
        var reading = OnOwnThread(() => receiving.ReadAtLeast(new byte[file.Length], file.Length));
        sending.Write(file);
        return $"mebibytes={reading.Result >> 20}";
    }

    /// <summary>Consumes a message whose handler blocks the pool for longer than a claim lasts, and gives up when it is canceled.</summary>
    public static string Consumer(string[] settings)
    {
        var mesh = Start(settings, static _ => { }).GetRequiredService<IMesh>();
        var handled = new TaskCompletionSource();
        mesh.Consume<int>("jobs", "workers", (_, _, canceled) =>
        {
            using var blocked = new BlockedPool(isOnPool: true);
            canceled.WaitHandle.WaitOne(TimeSpan.FromSeconds(5));
            canceled.ThrowIfCancellationRequested();
            handled.TrySetResult();
            return default;
        });
        mesh.PublishAsync("jobs", 1).AsTask().Wait();
        return $"handled={handled.Task.Wait(2 * _timeout)}";
    }

    /// <summary>Consumes a message, and never finishes it.</summary>
    public static string StuckConsumer(string[] settings)
    {
        var mesh = Start(settings, static _ => { }).GetRequiredService<IMesh>();
        mesh.Consume<int>("jobs", "workers", static (_, _, canceled) =>
        {
            Console.WriteLine("handling");
            return new ValueTask(Task.Delay(Timeout.Infinite, canceled));
        });
        mesh.PublishAsync("jobs", 1, new SendOptions(OrderingKey: "one")).AsTask().Wait();
        Thread.Sleep(4 * _timeout); // the test kills this process; the limit only ends one that is left behind
        return "not killed";
    }

    /// <summary>Consumes a message whose handler blocks the pool for three claim timeouts, and ignores its token. Then the process ends without finishing it.</summary>
    public static string BlockingOwner(string[] settings)
    {
        var unblocked = new TaskCompletionSource();
        Start(settings, static _ => { }).GetRequiredService<IMesh>().Consume<int>("jobs", "workers", (_, _, _) =>
        {
            using (new BlockedPool(isOnPool: true))
            using (File.Create(RunningFile, 1, FileOptions.DeleteOnClose))
            {
                Thread.Sleep(TimeSpan.FromSeconds(12));
            }

            unblocked.TrySetResult();
            return new ValueTask(Task.Delay(Timeout.Infinite, CancellationToken.None));
        });
        return $"unblocked={unblocked.Task.Wait(2 * _timeout)}";
    }

    /// <summary>Hosts the store, and joins the group once <see cref="BlockingOwner"/> has begun its message.</summary>
    public static string NextOwner(string[] settings)
    {
        var mesh = Start(settings, static _ => { }).GetRequiredService<IMesh>();
        mesh.PublishAsync("jobs", 1, new SendOptions(OrderingKey: "one")).AsTask().Wait();
        Console.WriteLine($"{RunCommand.ReadyMark} mesh={mesh.Self.Address}");
        if (!Until(static () => File.Exists(RunningFile)))
        {
            return "no blocked owner";
        }

        var overlaps = new TaskCompletionSource<bool>();
        mesh.Consume<int>("jobs", "workers", (_, _, _) =>
        {
            overlaps.TrySetResult(File.Exists(RunningFile));
            return default;
        });
        return overlaps.Task.Wait(2 * _timeout) ? $"overlaps={overlaps.Task.Result}" : "no takeover";
    }

    private static IServiceProvider Start(string[] settings, Action<IServiceCollection> add)
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Configuration.AddCommandLine(["--Chirps:Mesh:ListenAddress=127.0.0.1:0", "--Chirps:Mesh:DataDirectory=data", "--Chirps:Mesh:NodeId=a", .. settings]);
        builder.Logging.AddSimpleConsole().SetMinimumLevel(LogLevel.Warning);
        add(builder.Services.AddChirps(builder.Configuration));
        var host = builder.Build();
        host.Start();
        return host.Services;
    }

    private static (IServiceProvider First, IServiceProvider Second) StartPair(string[] settings, Action<IServiceCollection> add)
    {
        var first = Start(settings, add);
        var second = Start([.. settings, "--Chirps:Mesh:NodeId=b", $"--Chirps:Mesh:Seeds:Nodes:0={first.GetRequiredService<IMesh>().Self.Address}"], add);
        IMesh[] meshes = [first.GetRequiredService<IMesh>(), second.GetRequiredService<IMesh>()];
        Until(() => meshes.All(static mesh => mesh.Joined.IsCompleted && mesh.Members.Count == 2));
        return (first, second);
    }

    private static Task<T> OnOwnThread<T>(Func<T> work) => Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static bool Until(Func<bool> condition) => SpinWait.SpinUntil(condition, 2 * _timeout);
}
