namespace Chirps.Iggy.Embedded;

/// <summary>Counts changes of the data on a server, for clients that watch all its topics. Thread-safe.</summary>
internal sealed class ChangeCount
{
    private readonly ChangeSignal _signal = new();
    private long _count = 1;

    /// <summary>The current count; never 0.</summary>
    public ulong Value => (ulong)Interlocked.Read(ref _count);

    /// <summary>Completes at the next change.</summary>
    public Task Next => _signal.Next;

    public void Raise()
    {
        Interlocked.Increment(ref _count);
        _signal.Raise();
    }
}
