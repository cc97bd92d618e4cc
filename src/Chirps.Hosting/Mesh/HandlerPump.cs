using Chirps.Iggy.Consumers;
using Chirps.Node;

namespace Chirps.Hosting;

/// <summary>Passes the items of a queue to a handler.</summary>
internal static class HandlerPump
{
    /// <summary>The default rule for retrying Durable messages.</summary>
    public static readonly RetryRule Retry = new(TimeSpan.FromMilliseconds(10), TimeSpan.FromMilliseconds(500), TimeSpan.MaxValue, AttemptsMax: 8);

    /// <summary>More handlers than this never run at the same time. At the end, the loop takes each slot once.</summary>
    private const int ConcurrencyMax = 1 << 16;

    /// <summary>Runs until the queue is completed and empty, or the token is canceled, and all started handlers have returned.</summary>
    /// <param name="queue">The queue.</param>
    /// <param name="concurrency">The maximum number of items handled at the same time.</param>
    /// <param name="handle">Handles an item. Must not throw.</param>
    /// <param name="cancellationToken">Stops handling, when the next item arrives or the queue is completed at the latest. Remaining items stay in the queue.</param>
    public static async Task RunAsync<T>(MessageQueue<T> queue, int concurrency, Func<T, ValueTask> handle, CancellationToken cancellationToken)
    {
        concurrency = Math.Min(concurrency, ConcurrencyMax);
        using var free = new SemaphoreSlim(concurrency);
        var reader = queue.Reader;
        while (!cancellationToken.IsCancellationRequested && await queue.WaitAsync().ConfigureAwait(false))
        {
            while (!cancellationToken.IsCancellationRequested && reader.TryRead(out var next))
            {
                // Await the handler here to preserve the order.
                if (concurrency == 1)
                {
                    await handle(next).ConfigureAwait(false);
                    continue;
                }

                await free.WaitAsync(CancellationToken.None).ConfigureAwait(false);
                _ = Task.Run(async () =>
                {
                    await handle(next).ConfigureAwait(false);
                    free.Release();
                }, CancellationToken.None);
            }
        }

        // When all slots are free again, no handler is running.
        for (var ended = 0; ended < concurrency; ended++)
        {
            await free.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        }
    }
}
