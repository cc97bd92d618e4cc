namespace Chirps.Quic;

/// <summary>The bytes by which all windows of an endpoint may grow together. Bounds the memory that peers can occupy beyond the initial windows. Any thread.</summary>
internal sealed class WindowBudget(long most)
{
    private long _left = most;

    /// <summary>Takes all bytes or none.</summary>
    public bool TryTake(long bytes)
    {
        if (Interlocked.Add(ref _left, -bytes) >= 0)
        {
            return true;
        }

        Return(bytes);
        return false;
    }

    public void Return(long bytes) => Interlocked.Add(ref _left, bytes);
}
