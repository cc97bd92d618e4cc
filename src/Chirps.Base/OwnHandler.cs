namespace Chirps.Base;

/// <summary>For calls that wait until handlers have ended, and that one of these handlers has made.</summary>
internal static class OwnHandler
{
    /// <summary>A handler that has only started the call usually returns within this time.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>Returns <see langword="false"/> if the handler keeps running, and so probably awaits the call.</summary>
    public static async Task<bool> ReturnsSoonAsync(Func<bool> isRunning, CancellationToken cancellationToken)
    {
        for (var left = _patience; left > TimeSpan.Zero && isRunning(); left -= _pollInterval)
        {
            await Task.Delay(_pollInterval, cancellationToken).ConfigureAwait(false);
        }

        return !isRunning();
    }

    /// <summary>Waits for a task, unless the handler awaits the call.</summary>
    public static async Task WaitUnlessAwaitedAsync(Task task, Func<bool> isRunning)
    {
        if (await ReturnsSoonAsync(isRunning, CancellationToken.None).ConfigureAwait(false))
        {
            await task.ConfigureAwait(false);
        }
    }
}
