using Chirps.Tests.Quic;

namespace Chirps.Tests.Fakes;

/// <summary>Blocks a thread of the product in a callback, so that a test can queue work for it.</summary>
internal sealed class ThreadHold : IDisposable
{
    private readonly TaskCompletionSource _held = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _released = new();

    /// <summary>Completes when the thread has called <see cref="Hold"/>.</summary>
    public Task Held => _held.Task.WaitAsync(Expect.WaitTimeout);

    /// <summary>Blocks until <see cref="Release"/> is called. Later calls return at once.</summary>
    public void Hold()
    {
        _held.TrySetResult();
        _released.Task.Wait(Expect.WaitTimeout);
    }

    public void Release() => _released.TrySetResult();

    public void Dispose() => Release();
}
