using Microsoft.Extensions.Logging;

namespace Chirps.Base;

/// <summary>A loop that runs on the thread pool under <see cref="LoopGuard"/>, until it is disposed.</summary>
internal sealed class GuardedLoop : IAsyncDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _running;

    /// <summary>Starts the loop. The parameters are those of <see cref="LoopGuard.RunAsync"/>.</summary>
    public GuardedLoop(string name, Func<CancellationToken, Task> loop, ILogger log, TimeProvider clock)
        => _running = Task.Run(() => LoopGuard.RunAsync(name, loop, log, clock, _stopping.Token));

    /// <summary>Cancels the loop, and waits for its end.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _stopping.Dispose();
    }
}
