namespace Chirps.SignalR.Remote;

/// <summary>Counts the frames of all hubs whose senders have not waited for the receipt. Thread-safe.</summary>
internal sealed class UnconfirmedFrames
{
    // Together they allow 8,192 frames, which is the default window of a lane.
    private const int BytesMax = 8 * 1024 * 1024;
    private const int FrameBytesMin = 1024;

    private long _bytes;

    public bool IsFull => Volatile.Read(ref _bytes) > BytesMax;

    public void Add(byte[] frame) => Interlocked.Add(ref _bytes, Math.Max(frame.Length, FrameBytesMin));

    public void Remove(byte[] frame) => Interlocked.Add(ref _bytes, -Math.Max(frame.Length, FrameBytesMin));
}
