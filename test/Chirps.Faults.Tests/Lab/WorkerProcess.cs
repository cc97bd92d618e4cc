using System.Text;
using Chirps.Faults.Histories;

namespace Chirps.Faults.Lab;

/// <summary>A running worker, and the reader of its journal.</summary>
internal sealed class WorkerProcess : IDisposable
{
    private readonly StreamReader _journal;
    private readonly StringBuilder _line = new();

    public WorkerProcess(string name, IEnumerable<string> command, string directory)
    {
        var journal = Path.Combine(directory, $"{name}.journal");
        _journal = new StreamReader(new FileStream(journal, FileMode.OpenOrCreate, FileAccess.Read, FileShare.ReadWrite));
        Record = new ProcessRecord(name, Clock.Now);
        Child = new ChildProcess([.. command, $"--Process={name}", $"--Journal={journal}"], Path.Combine(directory, $"{name}.log"));
    }

    public ProcessRecord Record { get; }

    public ChildProcess Child { get; }

    /// <summary>The last status that was read.</summary>
    public Status? Status { get; private set; }

    public bool IsStopping { get; set; }

    public bool IsRunning => Record.Ending is null;

    /// <summary>Adds the complete lines that were written since the last call.</summary>
    public void ReadInto(History history)
    {
        var lines = _line.Append(_journal.ReadToEnd()).ToString().Split('\n');
        _line.Clear().Append(lines[^1]);
        foreach (var entry in lines[..^1].Select(line => Entry.Parse(line, Record.Name)))
        {
            history.Add(entry);
            Status = entry as Status ?? Status;
        }
    }

    public void Dispose()
    {
        Child.Dispose();
        _journal.Dispose();
    }
}
