using System.Threading.Channels;

namespace Chirps.Hosting.Page;

/// <summary>One reader of the live feed, with a bounded queue of frames. A reader whose queue is full is disconnected, so that it never delays the feed.</summary>
internal sealed class LiveClient : IDisposable
{
    private readonly Channel<ReadOnlyMemory<byte>> _frames;
    private readonly CancellationTokenSource _cut = new();
    private readonly Action<LiveClient> _closed;

    public LiveClient(int framesMax, Action<LiveClient> closed)
    {
        _frames = Channel.CreateBounded<ReadOnlyMemory<byte>>(new BoundedChannelOptions(framesMax) { SingleReader = true });
        _closed = closed;
    }

    /// <summary>Whether the reader still waits for its first snapshot. Set by the feed only.</summary>
    public bool NeedsSnapshot { get; set; }

    /// <summary>Canceled when the reader is too slow, or when the feed ends.</summary>
    public CancellationToken Cut => _cut.Token;

    /// <summary>The frames to write to the reader.</summary>
    public ChannelReader<ReadOnlyMemory<byte>> Frames => _frames.Reader;

    /// <summary>Queues a frame. Disconnects the reader if its queue is full.</summary>
    /// <returns>Whether the frame was queued.</returns>
    public bool TryPush(ReadOnlyMemory<byte> frame)
    {
        if (_frames.Writer.TryWrite(frame))
        {
            return true;
        }

        End();
        return false;
    }

    /// <summary>Disconnects the reader.</summary>
    public void End()
    {
        _frames.Writer.TryComplete();

        // Asynchronously, because the caller holds the feed's lock, which the reader takes when it closes.
        _ = _cut.CancelAsync();
    }

    public void Dispose()
    {
        _closed(this);
        _cut.Dispose();
    }
}
