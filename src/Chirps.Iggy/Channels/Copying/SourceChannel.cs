using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;

namespace Chirps.Channels.Copying;

/// <summary>A channel in the source of a copy, at one moment.</summary>
/// <param name="Name">Its name.</param>
/// <param name="State">Its partitions.</param>
/// <param name="Progress">The progress of its readers, which is never ahead of the partitions.</param>
internal sealed record SourceChannel(string Name, ChannelState State, ChannelProgress Progress)
{
    /// <summary>The end of each partition.</summary>
    public ulong[] Ends { get; } = State.Ends();

    /// <summary>The first offset in each partition that some reader has not processed.</summary>
    public ulong[] FirstUnread => [.. Ends.Select((end, partition) => DurableChannels.IsOfSubscriptions(Name) ? 0 : Progress.FirstUnread((uint)partition, end))];

    /// <summary>Whether it still has messages that all readers have processed.</summary>
    public bool HasProcessed => FirstUnread.Zip(State.Partitions).Any(static one => one.First > one.Second.CountedFirst);
}
