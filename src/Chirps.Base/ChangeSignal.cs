namespace Chirps.Base;

/// <summary>
/// Signals that something may have changed. To miss no change, get <see cref="Next"/> first, then check the state, then await the task. Thread-safe.
/// </summary>
internal sealed class ChangeSignal
{
    private TaskCompletionSource? _next; // null while there are no waiters, so that raising the signal costs almost nothing

    /// <summary>Completes at the next change.</summary>
    public Task Next
    {
        get
        {
            var made = Volatile.Read(ref _next);
            if (made is null)
            {
                var mine = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                made = Interlocked.CompareExchange(ref _next, mine, null) ?? mine;
            }

            return made.Task;
        }
    }

    /// <summary>Raises the signal for each item of a feed, which is discarded. Returns when the feed ends.</summary>
    public async Task FollowAsync<T>(System.Threading.Channels.ChannelReader<T> feed, CancellationToken cancellationToken)
    {
        try
        {
            while (await feed.WaitToReadAsync(cancellationToken).ConfigureAwait(false))
            {
                while (feed.TryRead(out _))
                {
                }

                Raise();
            }
        }
        catch (OperationCanceledException)
        {
        }
    }

    /// <summary>Completes the tasks of all waiters.</summary>
    public void Raise() => Interlocked.Exchange(ref _next, null)?.TrySetResult();
}
