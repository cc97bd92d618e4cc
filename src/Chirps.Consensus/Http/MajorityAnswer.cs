namespace Chirps.Consensus.Http;

/// <summary>Questions that only a majority of the voters can answer. They wait until it does, but clients of the HTTP API need an answer soon.</summary>
internal static class MajorityAnswer
{
    /// <summary>Returns the answer; the default value if no majority answers in time.</summary>
    public static async Task<T?> WithinAsync<T>(TimeSpan timeout, Func<CancellationToken, Task<T>> ask, CancellationToken cancellationToken)
    {
        using var timer = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timer.CancelAfter(timeout);
        try
        {
            return await ask(timer.Token).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException && !cancellationToken.IsCancellationRequested)
        {
            return default;
        }
    }
}
