namespace Chirps.Tests.Quic;

/// <summary>Waits for events; a timeout names the event that did not happen.</summary>
internal static class Expect
{
    public static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    public static async Task<T> Event<T>(TaskCompletionSource<T> source, string name)
    {
        try
        {
            return await source.Task.WaitAsync(WaitTimeout);
        }
        catch (TimeoutException)
        {
            throw new TimeoutException($"Did not happen within {WaitTimeout.TotalSeconds} s: {name}.");
        }
    }

    /// <summary>Waits until a condition holds.</summary>
    public static Task Eventually(Func<bool> condition, string what) => Eventually(what, () => Task.FromResult(condition()));

    /// <inheritdoc cref="Eventually(Func{bool}, string)" />
    public static async Task Eventually(string what, Func<Task<bool>> condition)
    {
        using var timeout = new CancellationTokenSource(WaitTimeout);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        while (!await condition())
        {
            try
            {
                await timer.WaitForNextTickAsync(timeout.Token);
            }
            catch (OperationCanceledException)
            {
                throw new TimeoutException($"Timeout after {WaitTimeout.TotalSeconds} s; expected that {what}.");
            }
        }
    }

    /// <summary>Reports an event once its condition holds.</summary>
    public static void When<T>(bool condition, TaskCompletionSource<T> source, T result)
    {
        if (condition)
        {
            source.TrySetResult(result);
        }
    }
}
