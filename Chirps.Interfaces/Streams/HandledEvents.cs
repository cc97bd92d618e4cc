using System.Collections.Concurrent;
using Orleans.Providers.Streams.Common;

namespace Chirps.Grains.MeshStream;

/// <summary>
/// Tracks which events subscribers of this process have handled in failed calls from another silo. That silo does not learn at which event a handler threw, so it sends the events again one
/// by one; those that were handled are skipped here. Any thread.
/// </summary>
/// <remarks>Static, because Orleans' serializer creates the batches and cannot pass a service to them.</remarks>
internal static class HandledEvents
{
    /// <summary>Maximum number of subscribers. Beyond it, the oldest entry is removed, and its events may be delivered twice.</summary>
    public const int ReadersMax = 1024;

    private static readonly ConcurrentDictionary<Guid, (long Batch, int Index)> _positions = new();
    private static readonly ConcurrentQueue<Guid> _order = new();

    /// <summary>Returns how many events, starting with <paramref name="first"/>, a subscriber has handled.</summary>
    public static int Count(Guid reader, EventSequenceTokenV2 first, int events)
    {
        if (!_positions.TryGetValue(reader, out var position) || position.Batch < first.SequenceNumber)
        {
            return 0;
        }

        return position.Batch > first.SequenceNumber ? events : Math.Clamp(position.Index - first.EventIndex, 0, events);
    }

    /// <summary>Records how many events, starting with <paramref name="first"/>, a subscriber has handled.</summary>
    public static void Put(Guid reader, EventSequenceTokenV2 first, int handled)
    {
        var position = (first.SequenceNumber, first.EventIndex + handled);
        if (!_positions.TryAdd(reader, position))
        {
            _positions[reader] = position;
            return;
        }

        _order.Enqueue(reader);
        if (_order.Count > ReadersMax && _order.TryDequeue(out var oldest))
        {
            _ = _positions.TryRemove(oldest, out _);
        }
    }
}
