namespace Chirps.Channels.Reading;

/// <summary>Signals when the progress of a reader should be stored. Thread-safe.</summary>
internal sealed class ProgressSignal
{
    /// <summary>Progress is stored immediately after this many processed messages. This limits how many are delivered again after a crash.</summary>
    private const int Many = 128;

    private readonly ChangeSignal _any = new();
    private readonly ChangeSignal _manyFinished = new();
    private int _count;

    /// <summary>Completes at the next progress.</summary>
    public Task Next => _any.Next;

    /// <summary>Completes after many more messages were processed.</summary>
    public Task ManyFinished => _manyFinished.Next;

    public void Finished()
    {
        if (Interlocked.Increment(ref _count) % Many == 0)
        {
            _manyFinished.Raise();
        }

        _any.Raise();
    }

    /// <summary>Records that a position has changed without a processed message.</summary>
    public void Passed() => _any.Raise();
}
