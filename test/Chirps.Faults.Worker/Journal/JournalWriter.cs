using System.Text;

namespace Chirps.Faults;

/// <summary>Appends entries to a file without a buffer, so that a killed process has lost none. Thread-safe.</summary>
public sealed class JournalWriter(string path) : IDisposable
{
    private readonly FileStream _file = new(path, FileMode.Append, FileAccess.Write, FileShare.Read, bufferSize: 0);
    private readonly Lock _lock = new();

    public void Write(Entry entry)
    {
        var line = Encoding.UTF8.GetBytes(entry.ToLine());
        lock (_lock)
        {
            if (_file.CanWrite)
            {
                _file.Write(line);
            }
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _file.Dispose();
        }
    }
}
