namespace Chirps.Iggy.Embedded.Log;

/// <summary>Counts what the logs of a server have written. Thread-safe.</summary>
internal sealed class LogCounters
{
    private long _messages;
    private long _bytes;
    private long _commits;
    private long _syncs;

    /// <summary>Number of messages stored.</summary>
    public long Messages => Interlocked.Read(ref _messages);

    /// <summary>Number of bytes written for them.</summary>
    public long Bytes => Interlocked.Read(ref _bytes);

    /// <summary>Number of commits. Each one writes a group of sends together.</summary>
    public long Commits => Interlocked.Read(ref _commits);

    /// <summary>Number of syncs to stable storage.</summary>
    public long Syncs => Interlocked.Read(ref _syncs);

    /// <summary>Called with the duration of each sync.</summary>
    public Action<TimeSpan>? SyncTaken { get; init; }

    public void Committed(long messages, long bytes)
    {
        Interlocked.Increment(ref _commits);
        Interlocked.Add(ref _messages, messages);
        Interlocked.Add(ref _bytes, bytes);
    }

    public void Synced(TimeSpan duration)
    {
        Interlocked.Increment(ref _syncs);
        SyncTaken?.Invoke(duration);
    }
}
