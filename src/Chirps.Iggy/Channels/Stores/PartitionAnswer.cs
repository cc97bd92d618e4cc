using Chirps.Iggy.Client;

namespace Chirps.Channels.Stores;

/// <summary>The result of reading a partition: messages, or the offset to continue at.</summary>
/// <param name="Messages">The messages, which the caller disposes; <see langword="null"/> if there are none at the requested offset.</param>
/// <param name="Next">
/// Without messages, the offset to request next. If it is the requested one, nothing is stored there yet. If it is higher, the messages before it were removed or are damaged.
/// </param>
internal readonly record struct PartitionAnswer(PolledMessages? Messages, ulong Next)
{
    /// <summary>Whether the store counts the messages before <see cref="Next"/> but has lost them, rather than removed them.</summary>
    public bool IsLost { get; init; }

    /// <summary>Whether the partition was emptied or has lost its newest messages. From <see cref="Next"/> on, it has other messages than those that were read.</summary>
    public bool IsRestart { get; init; }

    public static PartitionAnswer Restart(ulong first) => new(null, first) { IsRestart = true };
}
