namespace Chirps.Channels.Queuing;

/// <summary>Lets queued messages reach the store before those of the application's transactions, which may reconnect first. Thread-safe.</summary>
/// <param name="outbox">The outbox.</param>
/// <param name="held">The partitions that accept no messages. Callers do not wait for those.</param>
internal sealed class OutboxPrecedence(Outbox outbox, HeldPartitions held)
{
    /// <summary>For all callers together, so that an outbox that does not drain cannot slow down every transaction.</summary>
    private const long WaitMilliseconds = 10_000;

    private long _deadline; // 0 if the last caller found no messages

    public async ValueTask WaitAsync(string channel, CancellationToken cancellationToken)
    {
        for (var changed = outbox.Changed.Next; held.Ahead(channel, partition: null, outbox) > 0; changed = outbox.Changed.Next)
        {
            Interlocked.CompareExchange(ref _deadline, Environment.TickCount64 + WaitMilliseconds, 0);
            var left = Volatile.Read(ref _deadline) - Environment.TickCount64;
            if (left <= 0)
            {
                return;
            }

            await changed.WaitAsync(TimeSpan.FromMilliseconds(left), cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
        }

        Volatile.Write(ref _deadline, 0);
    }
}
