using Chirps.Channels.Groups.Core;

namespace Chirps.Channels.Groups;

/// <summary>Divides the memory for messages that are read ahead evenly among the partitions that the consumers of a node own. Thread-safe.</summary>
internal sealed class ConsumerMemory(long bytesMax)
{
    private const int BatchMessages = 256;
    private const long ShareMin = 16 * 1024;

    private int _partitions;

    /// <summary>The bytes of one partition. It can exceed them by one batch.</summary>
    public long Share => Math.Clamp(bytesMax / Math.Max(1, Volatile.Read(ref _partitions)), ShareMin, PartitionWork.BytesMax);

    public void AddPartitions(int count) => Interlocked.Add(ref _partitions, count);

    /// <summary>Returns how many messages to request.</summary>
    /// <param name="messageBytes">The average size of the last ones; 0 if none was read.</param>
    public int BatchFor(long messageBytes) => (Share, messageBytes) switch
    {
        (PartitionWork.BytesMax, _) => BatchMessages, // the store limits its answer to that size
        (_, 0) => 1,
        var (share, _) => (int)Math.Clamp(share / messageBytes, 1, BatchMessages),
    };
}
