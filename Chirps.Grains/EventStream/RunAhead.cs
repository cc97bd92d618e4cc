namespace Chirps.Grains.EventStream;

/// <summary>
/// Delivers the later messages of a stream to its healthy subscribers, while the group waits for a stalled one. It stores no progress and retries nothing: the group passes every message again,
/// and the subscribers skip what they have. So it may end at any time. Thread-safe.
/// </summary>
internal sealed class RunAhead : IDisposable
{
    private readonly ActiveStream _stream;
    private readonly CancellationTokenSource _stopping;
    private readonly Task _running;
    private volatile Stall[] _stalled;
    private ulong _reached;

    /// <param name="stream">The stream.</param>
    /// <param name="stalled">The subscribers that have not handled the message at <paramref name="offset"/>.</param>
    /// <param name="offset">The message at which the group waits.</param>
    /// <param name="claim">Canceled before another silo can take the partition over.</param>
    public RunAhead(ActiveStream stream, Stall[] stalled, ulong offset, CancellationToken claim)
    {
        (_stream, _stalled, _reached) = (stream, stalled, offset);
        _stopping = CancellationTokenSource.CreateLinkedTokenSource(claim);
        var stopping = _stopping.Token;
        _running = Task.Run(() => RunAsync(offset + 1, stopping), CancellationToken.None);
        _running.Ignore(); // the group meets the same error, and reports it
    }

    /// <summary>The offset of the last message that it has begun.</summary>
    public ulong Reached => Volatile.Read(ref _reached);

    /// <summary>Whether it still runs, and has left out no other subscribers than these.</summary>
    public bool ServesAllBut(Stall[] stalled) => !_running.IsCompleted && !SubscribersOf(_stalled).Except(SubscribersOf(stalled)).Any();

    public void Dispose()
    {
        _stopping.Cancel();
        _stopping.Dispose();
    }

    private static IEnumerable<Subscriber> SubscribersOf(Stall[] stalled) => stalled.Select(static stall => stall.Subscriber);

    private async Task RunAsync(ulong from, CancellationToken stopping)
    {
        while (true)
        {
            var (messages, gap, next) = await _stream.History.ReadAsync(_stream.Id.StreamId, from, ulong.MaxValue, stopping);
            if (gap is not null)
            {
                // The group may have these messages in memory, and subscribers that had passed them would skip them.
                return;
            }

            foreach (var message in messages)
            {
                stopping.ThrowIfCancellationRequested();
                Volatile.Write(ref _reached, message.Offset);
                var delivery = new Fanout([.. (await _stream.SubscribersAsync(message, stopping)).Except(SubscribersOf(_stalled))], message, stopping);
                delivery.Completion.Ignore();
                _stalled = [.. _stalled, .. await delivery.StalledAsync()];
            }

            await Task.Delay(next == from ? PartitionHistory.EndMilliseconds : 0, stopping);
            from = Math.Min(next, TakeBack());
        }
    }

    /// <summary>Includes the subscribers that were slow only for a moment again, and returns the first offset that one of them lacks.</summary>
    private ulong TakeBack()
    {
        var over = Array.FindAll(_stalled, static stall => stall.IsOver);
        _stalled = [.. _stalled.Except(over)];
        return over.Length == 0 ? ulong.MaxValue : over.Min(static stall => stall.Offset) + 1;
    }
}
