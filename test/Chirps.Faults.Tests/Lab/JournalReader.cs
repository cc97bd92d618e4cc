using System.Text;
using Chirps.Faults.Histories;

namespace Chirps.Faults.Lab;

/// <summary>Follows the journal of one process.</summary>
internal sealed class JournalReader(string path, string process) : IDisposable
{
    private readonly StreamReader _journal = new(new FileStream(path, FileMode.OpenOrCreate, FileAccess.Read, FileShare.ReadWrite));
    private readonly StringBuilder _line = new();

    /// <summary>The last status that was read.</summary>
    public Status? Status { get; private set; }

    /// <summary>Adds the complete lines that were written since the last call.</summary>
    public void ReadInto(History history)
    {
        var lines = _line.Append(_journal.ReadToEnd()).ToString().Split('\n');
        _line.Clear().Append(lines[^1]);
        foreach (var entry in lines[..^1].Select(line => Entry.Parse(line, process)))
        {
            history.Add(entry);
            Status = entry as Status ?? Status;
        }
    }

    public void Dispose() => _journal.Dispose();
}
