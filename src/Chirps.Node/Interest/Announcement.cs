using Chirps.Engine.Interest;

namespace Chirps.Node.Interest;

/// <summary>A topic or a pattern that other members emit to this node, until it is disposed. Thread-safe.</summary>
internal sealed class Announcement(InterestAnnouncer announcer, InterestKey key, ulong version) : IDisposable
{
    private int _isDisposed;

    /// <summary>A version of the interest of this node that has the topic.</summary>
    public ulong Version => version;

    /// <inheritdoc cref="InterestAnnouncer.WaitAsync" />
    public Task<bool> WaitAsync() => announcer.WaitAsync(version);

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            announcer.Withdraw(key);
        }
    }
}
