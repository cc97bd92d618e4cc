namespace Chirps.Channels.Steering;

/// <summary>Counts the unanswered calls to the grains and clients of one group. Their handlers cannot be canceled, and run on after their partition was released. Thread-safe.</summary>
internal sealed class OpenCalls
{
    private int _count;

    public bool Any => Volatile.Read(ref _count) > 0;

    public async Task<T> CountAsync<T>(Task<T> call)
    {
        using var open = Begin();
        return await call.ConfigureAwait(false);
    }

    /// <summary>Counts a call until the result is disposed.</summary>
    public Call Begin()
    {
        Interlocked.Increment(ref _count);
        return new Call(this);
    }

    internal readonly struct Call(OpenCalls calls) : IDisposable
    {
        public void Dispose() => Interlocked.Decrement(ref calls._count);
    }
}
