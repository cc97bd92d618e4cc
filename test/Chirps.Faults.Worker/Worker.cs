using System.Diagnostics;

namespace Chirps.Faults;

/// <summary>What the workloads of a process share: its name, its journal, and the commands from the suite.</summary>
public sealed class Worker(IConfiguration settings, JournalWriter journal, IHostApplicationLifetime lifetime) : IDisposable
{
    /// <summary>The key-value that a process sets when its workloads have subscribed.</summary>
    public const string StartedKey = "worker";

    private readonly CancellationTokenSource _loadEnded = CancellationTokenSource.CreateLinkedTokenSource(lifetime.ApplicationStopping);

    public string Name { get; } = settings["Process"]!;

    public string Node { get; } = settings["Chirps:Mesh:NodeId"]!;

    /// <summary>How many nodes must have started before the first subscriptions of a cluster; 0 for a later process.</summary>
    public int AwaitedNodes { get; } = settings.GetValue<int>("AwaitedNodes");

    /// <summary>Canceled when the workloads must start no more work. Their handlers continue.</summary>
    public CancellationToken LoadEnded => _loadEnded.Token;

    /// <summary>Whether <see cref="Commands.StopSlowly"/> has arrived.</summary>
    public bool StopsSlowly { get; private set; }

    public void Record(Entry entry) => journal.Write(entry);

    /// <summary>Reads commands from standard input. The process ends with the input, so it cannot outlive the suite.</summary>
    public void ReadCommands() => new Thread(() =>
    {
        while (Console.ReadLine() is { } command)
        {
            Execute(command);
        }

        Process.GetCurrentProcess().Kill();
    })
    { IsBackground = true }.Start();

    public void Dispose() => _loadEnded.Dispose();

    private void Execute(string command)
    {
        if (command == Commands.EndLoad)
        {
            _loadEnded.Cancel();
        }
        else if (command == Commands.StopSlowly)
        {
            StopsSlowly = true;
        }
        else if (command == Commands.BlockPool)
        {
            Habits.BlockPool();
        }
        else if (command == Commands.Measure)
        {
            var heap = GC.GetTotalMemory(forceFullCollection: true);
            using var process = Process.GetCurrentProcess();
            Record(new Resources(heap, process.WorkingSet64, process.HandleCount, process.Threads.Count));
        }
    }
}
