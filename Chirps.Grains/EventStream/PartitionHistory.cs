using System.Diagnostics.CodeAnalysis;
using Chirps.Iggy.Consumers;
using Chirps.Iggy.Durable;

namespace Chirps.Grains.EventStream;

/// <summary>Reads the messages of one stream from a partition, for subscribers that are behind or ahead of the group. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "Its semaphore never creates a wait handle.")]
internal sealed class PartitionHistory(DeliveryServices services, int partition)
{
    /// <summary>How long the end of the partition counts as known, and so how often it is worth asking for later messages.</summary>
    public const int EndMilliseconds = 100;

    /// <summary>For all partitions together: 32 MiB.</summary>
    private const int CachedOffsetsMax = 8 * 1024 * 1024;

    private const int PageMessagesMax = 512;
    private const int PageBytesMax = 256 * 1024;

    /// <summary>One read at a time, so that each one profits from the keys that the others have found.</summary>
    private readonly SemaphoreSlim _turn = new(1);
    private (ulong Offset, long Until) _end;

    public KeyCache Keys { get; } = new(CachedOffsetsMax / services.Partitions);

    /// <summary>Reads the next messages of a stream in a range of offsets.</summary>
    /// <returns>The messages, the gap after them if there is one, and the offset to continue at. That is <paramref name="from"/> if the partition has no more.</returns>
    /// <exception cref="ChannelException">The server is unavailable.</exception>
    public async Task<(List<StreamMessage> Messages, DurableGapException? Gap, ulong Next)> ReadAsync(StreamId stream, ulong from, ulong to, CancellationToken cancellationToken)
    {
        var key = StoredEvents.KeyOf(stream);
        await _turn.WaitAsync(cancellationToken);
        try
        {
            var (first, count) = Keys.Find(key, from, to, PageMessagesMax);
            if (count == 0 || (to == ulong.MaxValue && first == _end.Offset && Environment.TickCount64 < _end.Until))
            {
                return ([], null, first);
            }

            List<StreamMessage> messages = [];
            var (next, bytes) = (first, 0);
            var items = await services.Channels.ReplayAsync(services.Channel, new ReplaySettings { Partition = partition, From = ReplayStart.Offset(first), Limit = count }, cancellationToken);
            await foreach (var item in items.TakeWhile(_ => bytes < PageBytesMax).WithCancellation(cancellationToken))
            {
                if (item.Gap is { } gap)
                {
                    return (messages, new DurableGapException(partition, gap.Wanted, gap.First, gap.Next), Math.Max(next, gap.First));
                }

                next = item.Offset + 1;
                Keys.Record(item.Offset, item.Header?.OrderingKey ?? "");
                if (item.Header?.OrderingKey == key && TryRead(item) is { } message && message.Stored.Stream == stream)
                {
                    messages.Add(message);
                    bytes += item.Payload.Length;
                }
            }

            if (next == first)
            {
                _end = (next, Environment.TickCount64 + EndMilliseconds);
            }

            return (messages, null, next);
        }
        finally
        {
            _turn.Release();
        }
    }

    private StreamMessage? TryRead(ReplayItem item)
    {
        try
        {
            return StreamMessage.Read(services.Serializer, item.Header, item.Payload, item.Offset, item.StoredAt);
        }
        catch (UnreadableMessageException)
        {
            // The group makes it a dead letter.
            return null;
        }
    }
}
