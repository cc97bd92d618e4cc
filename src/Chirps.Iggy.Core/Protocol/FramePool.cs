using System.Buffers;
using System.Numerics;

namespace Chirps.Iggy.Protocol;

/// <summary>Provides the arrays for frames. Those that are large for the memory of this process are not pooled.</summary>
/// <remarks>The shared pool rounds the frame of a 16 MiB message up to 32 MiB, and keeps such an array for each thread. A few of them fill a small heap.</remarks>
internal static class FramePool
{
    /// <summary>The number of pooled arrays that must fit into one <see cref="MemoryShare"/>.</summary>
    private const int ArraysPerShare = 8;

    /// <summary>A power of two, so that the length of an array tells whether it is from the pool.</summary>
    private static readonly int _pooledBytesMax = 1 << BitOperations.Log2((ulong)MemoryShare.AtMost(int.MaxValue) / ArraysPerShare);

    /// <summary>Returns an array of at least this length, with any content.</summary>
    public static byte[] Rent(int bytes) => bytes <= _pooledBytesMax ? ArrayPool<byte>.Shared.Rent(bytes) : GC.AllocateUninitializedArray<byte>(bytes);

    /// <summary>Takes back an array of <see cref="Rent"/>.</summary>
    public static void Return(byte[] array)
    {
        if (array.Length <= _pooledBytesMax)
        {
            ArrayPool<byte>.Shared.Return(array);
        }
    }
}
