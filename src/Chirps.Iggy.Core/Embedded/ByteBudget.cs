namespace Chirps.Iggy.Embedded;

/// <summary>A memory budget shared by all connections. Requests that exceed the available bytes wait, in their order.</summary>
/// <remarks>A request larger than the whole budget counts as the whole budget.</remarks>
internal sealed class ByteBudget
{
    private readonly Lock _gate = new();
    private readonly Queue<(long Bytes, TaskCompletionSource Granted)> _waiting = new();
    private readonly long _total;
    private long _left;

    public ByteBudget(long total) => _left = _total = total;

    /// <summary>Number of available bytes.</summary>
    public long Left
    {
        get
        {
            lock (_gate)
            {
                return _left;
            }
        }
    }

    /// <summary>Reserves bytes. Dispose the lease to release them.</summary>
    public async ValueTask<Lease> TakeAsync(long bytes)
    {
        var taken = Math.Min(bytes, _total);
        TaskCompletionSource granted;
        lock (_gate)
        {
            if (_waiting.Count == 0 && _left >= taken)
            {
                _left -= taken;
                return new Lease(this, taken);
            }

            granted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Enqueue((taken, granted));
        }

        await granted.Task.ConfigureAwait(false);
        return new Lease(this, taken);
    }

    private void Return(long bytes)
    {
        lock (_gate)
        {
            _left += bytes;

            // Strictly in order, even if a smaller request further back would fit: otherwise, large requests could wait forever.
            while (_waiting.TryPeek(out var next) && next.Bytes <= _left)
            {
                _waiting.Dequeue();
                _left -= next.Bytes;
                next.Granted.SetResult();
            }
        }
    }

    /// <summary>Reserved bytes. Dispose exactly once.</summary>
    internal readonly struct Lease(ByteBudget? budget, long bytes) : IDisposable
    {
        public void Dispose() => budget?.Return(bytes);
    }
}
