namespace Chirps.Rivals.Comparison;

/// <summary>The processes of one system.</summary>
/// <param name="Name">The printed name.</param>
/// <param name="Workers">Worker 0 sends and measures.</param>
/// <param name="Servers">The brokers, if the system has any.</param>
internal sealed record Contender(string Name, LoggedProcess[] Workers, LoggedProcess[] Servers)
{
    public LoggedProcess Sender => Workers[0];

    public LoggedProcess Receiver => Workers[1];

    /// <summary>The processor time of all processes, servers included, in seconds.</summary>
    public double ProcessorSeconds => Workers.Concat(Servers).Sum(static process => process.ProcessorTime.TotalSeconds);

    /// <summary>Changes the size of messages, but only if it differs: a baseline of 0.5.0 lacks that command.</summary>
    public Task ResizeAsync(int former, int size) => size == former ? Task.CompletedTask : Sender.AskAsync($"size {size}");
}
