using System.Runtime.InteropServices;
using Chirps.Channels.Groups.Core;

namespace Chirps.Channels.Groups;

/// <summary>
/// Reuses the arrays of handled messages while a partition has a backlog. New ones would wait long enough to be copied by the garbage collector, and the shared pool holds too few for
/// one batch. Thread-safe.
/// </summary>
internal sealed class SparePayloads
{
    private const int SmallestBytes = 2048;
    private const int LargestBytes = 1024 * 1024;
    private const long BytesMax = PartitionWork.BytesMax;

    private readonly Lock _gate = new();
    private readonly Dictionary<int, Stack<byte[]>> _bySize = [];
    private long _bytes;

    /// <summary>Copies a payload into an array that is at most an eighth larger.</summary>
    public ReadOnlyMemory<byte> Copy(ReadOnlySpan<byte> payload)
    {
        if (!IsReused(payload.Length))
        {
            return payload.ToOwnArray();
        }

        var step = 1 << (int.Log2(payload.Length) - 3);
        var size = (payload.Length + step - 1) / step * step;
        var array = Take(size) ?? GC.AllocateUninitializedArray<byte>(size);
        payload.CopyTo(array);
        return array.AsMemory(0, payload.Length);
    }

    /// <summary>Takes back a copy that nothing reads any longer.</summary>
    public void Return(ReadOnlyMemory<byte> payload)
    {
        if (!IsReused(payload.Length) || !MemoryMarshal.TryGetArray(payload, out var segment) || segment.Array is not { } array)
        {
            return;
        }

        lock (_gate)
        {
            if (_bytes + array.Length <= BytesMax && _bySize.TryGetValue(array.Length, out var spare))
            {
                spare.Push(array);
                _bytes += array.Length;
            }
        }
    }

    /// <summary>Drops all arrays, also those that are still to be returned.</summary>
    public void Clear()
    {
        lock (_gate)
        {
            _bySize.Clear();
            _bytes = 0;
        }
    }

    private static bool IsReused(int bytes) => bytes is >= SmallestBytes and <= LargestBytes;

    private byte[]? Take(int size)
    {
        lock (_gate)
        {
            var spare = CollectionsMarshal.GetValueRefOrAddDefault(_bySize, size, out _) ??= new();
            _bytes -= spare.TryPop(out var array) ? size : 0;
            return array;
        }
    }
}
