namespace Chirps.Postgres;

/// <summary>
/// The messages that one statement sends or receives. The statement outlasts its timeout while rows arrive.
/// Progress within a row or a request cannot be seen, so one that exceeds the limit gets more time in proportion.
/// </summary>
/// <param name="limit">The limit, which learns from this transfer.</param>
/// <param name="timeout">The time for as many bytes as the limit allows.</param>
internal sealed class Transfer(TransferLimit limit, TimeSpan timeout)
{
    private long _begunAt;
    private long _movesUntil;

    public int BytesMax { get; } = limit.Bytes;

    /// <summary>The size of the request, or of the rows so far.</summary>
    public long Bytes { get; set; }

    /// <summary>Whether the server has ended the statement. That counts as a timeout, because its <c>statement_timeout</c> can be the shorter one.</summary>
    public bool WasCanceled { get; set; }

    /// <summary>Called when the statement has got its connection.</summary>
    public void Begin()
    {
        _begunAt = Environment.TickCount64;
        Allow(Bytes);
    }

    /// <summary>Called for each row, with its size and that of the next one.</summary>
    public void Received(long bytes, long nextBytes)
    {
        Bytes += bytes;
        Allow(Math.Max(nextBytes, BytesMax));
    }

    public void End() => limit.Record(Bytes, WasCanceled ? timeout : TimeSpan.FromMilliseconds(Environment.TickCount64 - _begunAt), timeout);

    /// <summary>Waits for a task as long as the transfer counts as making progress. Does not throw.</summary>
    public async Task WaitWhileMovingAsync(Task task, CancellationToken cancellationToken)
    {
        while (!task.IsCompleted && !cancellationToken.IsCancellationRequested && Volatile.Read(ref _movesUntil) - Environment.TickCount64 is > 0 and var left)
        {
            await task.WaitAsync(TimeSpan.FromMilliseconds(left), cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void Allow(long bytes) => Volatile.Write(ref _movesUntil, Environment.TickCount64 + (long)(timeout.TotalMilliseconds * bytes / BytesMax));
}
