namespace Chirps.Rivals.Workers;

/// <summary>The same flow control for all systems: a receiver answers each marked message with the number that it has received. That also shows a loss.</summary>
internal sealed class FlowControl(int worker) : IDisposable
{
    private const int Workers = 5;

    private readonly long[] _sent = new long[Workers];
    private readonly long[] _confirmed = new long[Workers];
    private readonly SemaphoreSlim _progress = new(0);
    private long _received;

    /// <summary>Messages that a sender may have unconfirmed: 4,096, or 4 MiB.</summary>
    public static int Window => Math.Clamp((4 << 20) / Bodies.Size, 16, 4096);

    /// <summary>Counts a message at a receiver, and returns the answer to it if it is marked.</summary>
    public byte[]? Receive(ReadOnlySpan<byte> message)
    {
        var count = Interlocked.Increment(ref _received);
        return Bodies.IsMarked(message) ? [(byte)worker, .. BitConverter.GetBytes(count)] : null;
    }

    /// <summary>Takes the answer of a receiver at the sender.</summary>
    public void Confirm(ReadOnlySpan<byte> answer)
    {
        Volatile.Write(ref _confirmed[answer[0]], BitConverter.ToInt64(answer[1..]));
        _progress.Release();
    }

    public void CountSent(int[] receivers, int count)
    {
        foreach (var receiver in receivers)
        {
            _sent[receiver] += count;
        }
    }

    /// <summary>Waits until no receiver has more than this many unconfirmed messages.</summary>
    public async ValueTask WaitAsync(int[] receivers, int unconfirmed)
    {
        foreach (var receiver in receivers)
        {
            while (_sent[receiver] - Volatile.Read(ref _confirmed[receiver]) > unconfirmed)
            {
                if (!await _progress.WaitAsync(WorkerProcess.Timeout))
                {
                    throw new TimeoutException($"Worker {receiver} has confirmed {_confirmed[receiver]} of {_sent[receiver]} messages.");
                }
            }
        }
    }

    public void Dispose() => _progress.Dispose();
}
