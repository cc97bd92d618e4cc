
namespace Chirps.Channels.Subscribing;

/// <summary>Counts the bytes of durable messages in the queues of subscribers. Above the limit, each subscription gets one message at a time.</summary>
internal sealed class OpenBytes
{
    /// <summary>The limit in bytes.</summary>
    public static readonly long Max = MemoryShare.AtMost(64 * 1024 * 1024);

    private long _bytes;

    public long Count => Interlocked.Read(ref _bytes);

    public bool HasRoom => Count < Max;

    public void Add(long bytes) => Interlocked.Add(ref _bytes, bytes);
}
