namespace Chirps.Consensus;

/// <summary>Counts the uses of something that is limited, without waiting. Thread-safe.</summary>
internal sealed class Quota(int max)
{
    private int _used;

    public int Max => max;

    public int Used => Math.Min(Volatile.Read(ref _used), max);

    /// <returns>Whether a use was free. If so, call <see cref="Return"/> when it ends.</returns>
    public bool TryTake()
    {
        if (Interlocked.Increment(ref _used) <= max)
        {
            return true;
        }

        Return();
        return false;
    }

    public void Return() => Interlocked.Decrement(ref _used);
}
