using Chirps.Faults.Histories;

namespace Chirps.Faults.Lab;

/// <summary>A running worker, and the reader of its journal.</summary>
internal sealed class WorkerProcess : IDisposable
{
    private readonly JournalReader _journal;

    public WorkerProcess(string name, IEnumerable<string> command, string directory)
    {
        var journal = Path.Combine(directory, $"{name}.journal");
        _journal = new JournalReader(journal, name);
        Record = new ProcessRecord(name, Clock.Now);

        // Linux can divide processor time by session, and each process of PostgreSQL starts its own. In one session, all workers together would get the share of one such process.
        Child = new ChildProcess(["setsid", .. command, $"--Process={name}", $"--Journal={journal}"], Path.Combine(directory, $"{name}.log"));
    }

    public ProcessRecord Record { get; }

    public ChildProcess Child { get; }

    /// <summary>The last status that was read.</summary>
    public Status? Status => _journal.Status;

    public bool IsStopping { get; set; }

    public bool IsRunning => Record.Ending is null;

    public void ReadInto(History history) => _journal.ReadInto(history);

    public void Dispose()
    {
        Child.Dispose();
        _journal.Dispose();
    }
}
