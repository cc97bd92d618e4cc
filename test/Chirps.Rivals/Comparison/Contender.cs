using Chirps.Rivals.Workers;

namespace Chirps.Rivals.Comparison;

/// <summary>The processes of one system.</summary>
/// <param name="name">The printed name.</param>
/// <param name="workers">Worker 0 sends and measures.</param>
/// <param name="servers">The brokers, if the system has any.</param>
internal sealed class Contender(string name, LoggedProcess[] workers, LoggedProcess[] servers)
{
    private int _size = Bodies.DefaultSize;

    public string Name => name;

    public LoggedProcess[] Workers => workers;

    public LoggedProcess[] Servers => servers;

    public LoggedProcess Sender => Workers[0];

    public LoggedProcess Receiver => Workers[1];

    /// <summary>The processor time of all processes, servers included, in seconds.</summary>
    public double ProcessorSeconds => Workers.Concat(Servers).Sum(static process => process.ProcessorTime.TotalSeconds);

    /// <summary>Changes the size of messages, but only if it differs: a baseline of 0.5.0 lacks that command.</summary>
    public async Task ResizeAsync(int size)
    {
        if (size != _size)
        {
            await Sender.AskAsync($"size {size}");
            _size = size;
        }
    }
}
