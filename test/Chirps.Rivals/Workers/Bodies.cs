using System.Diagnostics;

namespace Chirps.Rivals.Workers;

/// <summary>The messages of all workloads: a mark in the first byte, an optional time, and random bytes.</summary>
internal static class Bodies
{
    public const int DefaultSize = 256;

    private const int TimeOffset = 8;

    public static int Size => Unmarked.Length;

    public static byte[] Unmarked { get; private set; } = Create(mark: 0, DefaultSize);

    /// <summary>Asks the receiver for its count.</summary>
    public static byte[] Marked { get; private set; } = Create(mark: 1, DefaultSize);

    /// <summary>Sets the size for the following workloads, and returns it.</summary>
    public static int Resize(int size)
    {
        (Unmarked, Marked) = (Create(mark: 0, size), Create(mark: 1, size));
        return size;
    }

    public static bool IsMarked(ReadOnlySpan<byte> message) => message[0] == 1;

    /// <summary>Returns a message with the time of the monotonic clock, which is the same in all processes of a machine.</summary>
    public static byte[] WithTime()
    {
        byte[] message = [.. Unmarked];
        BitConverter.TryWriteBytes(message.AsSpan(TimeOffset), Stopwatch.GetTimestamp());
        return message;
    }

    public static long TimeOf(byte[] message) => BitConverter.ToInt64(message, TimeOffset);

    private static byte[] Create(byte mark, int size)
    {
        var bytes = new byte[size];
        new Random(1).NextBytes(bytes);
        bytes[0] = mark;
        return bytes;
    }
}
