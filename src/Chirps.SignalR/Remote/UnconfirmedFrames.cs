using System.Diagnostics;
using Microsoft.Extensions.Hosting;

namespace Chirps.SignalR.Remote;

/// <summary>Counts the frames of all hubs whose senders have not waited for the receipt. A stopping host waits for them, because a node that leaves does not. Thread-safe.</summary>
internal sealed class UnconfirmedFrames : IHostedLifecycleService
{
    // Together they allow 8,192 frames, which is the default window of a lane.
    private const int BytesMax = 8 * 1024 * 1024;
    private const int FrameBytesMin = 1024;

    private static readonly TimeSpan _drainTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _drainPoll = TimeSpan.FromMilliseconds(2);

    private long _bytes;

    public bool IsFull => Volatile.Read(ref _bytes) > BytesMax;

    public void Add(byte[] frame) => Interlocked.Add(ref _bytes, Math.Max(frame.Length, FrameBytesMin));

    public void Remove(byte[] frame) => Interlocked.Add(ref _bytes, -Math.Max(frame.Length, FrameBytesMin));

    /// <summary>Also here, because a node that was added after SignalR stops before <see cref="StopAsync"/>.</summary>
    public Task StoppingAsync(CancellationToken cancellationToken) => StopAsync(cancellationToken);

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        var began = Stopwatch.GetTimestamp();
        while (Volatile.Read(ref _bytes) > 0 && Stopwatch.GetElapsedTime(began) < _drainTimeout && !cancellationToken.IsCancellationRequested)
        {
            await Task.Delay(_drainPoll, CancellationToken.None).ConfigureAwait(false);
        }
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
