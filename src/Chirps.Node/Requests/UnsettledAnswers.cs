namespace Chirps.Node.Requests;

/// <summary>Counts the answers that their requesters have not acknowledged yet. Thread-safe.</summary>
internal sealed class UnsettledAnswers
{
    private readonly ChangeSignal _noneLeft = new();
    private int _count;

    public void Add() => Interlocked.Increment(ref _count);

    public void Remove()
    {
        if (Interlocked.Decrement(ref _count) == 0)
        {
            _noneLeft.Raise();
        }
    }

    /// <summary>Waits until there are none, the time has passed, or the token is canceled. Does not throw.</summary>
    public async Task WaitAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var noneLeft = _noneLeft.Next;
        if (Volatile.Read(ref _count) > 0)
        {
            await noneLeft.WaitAsync(timeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
