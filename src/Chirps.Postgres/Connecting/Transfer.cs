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

    /// <summary>Called when the statement has ended, in any way.</summary>
    /// <param name="allowed">The time after which the server cancels a statement; zero if it never does.</param>
    public void End(TimeSpan allowed)
        => limit.Record(Bytes, TimeSpan.FromMilliseconds(Environment.TickCount64 - _begunAt), allowed > TimeSpan.Zero && allowed < timeout ? allowed : timeout);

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
