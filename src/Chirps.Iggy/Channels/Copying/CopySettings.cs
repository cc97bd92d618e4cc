using Chirps.Channels.Stores;

namespace Chirps.Channels.Copying;

/// <summary>What <see cref="ChannelCopy"/> copies.</summary>
/// <param name="Stream">The stream of the mesh, in the source and in the target.</param>
internal sealed record CopySettings(string Stream)
{
    /// <summary>The channels; none for all.</summary>
    public IReadOnlyList<string> Channels { get; init; } = [];

    /// <summary>Readers that the source does not record, such as those of other programs.</summary>
    public IReadOnlyList<string> Readers { get; init; } = [];

    /// <summary>Whether to append only unread messages to channels that are in use. No progress is copied then.</summary>
    public bool AppendsUnread { get; init; }

    /// <summary>Called with the channel, the partition and the range of damaged messages that are skipped.</summary>
    public Action<string, uint, ulong, ulong>? OnDamage { get; init; }

    /// <summary>Called for a message that the target rejects, which is then skipped. Without it, the copy fails.</summary>
    public Action<StoreException>? OnRefusal { get; init; }
}

/// <summary>The state of the copy of one channel.</summary>
/// <param name="Channel">The channel.</param>
internal sealed record CopyReport(string Channel)
{
    /// <summary>The messages that this run has copied.</summary>
    public ulong Copied { get; init; }

    /// <summary>The messages that remain.</summary>
    public ulong Remaining { get; init; }

    /// <summary>The messages that are damaged in the source, and were skipped.</summary>
    public ulong Damaged { get; init; }

    /// <summary>The readers and groups whose progress was copied.</summary>
    public int Readers { get; init; }

    /// <summary>The readers that had already processed some of the appended messages, and how many.</summary>
    public IReadOnlyList<(string Reader, ulong Count)> Repeats { get; init; } = [];

    /// <summary>The readers whose unprocessed messages have expired in the source, and how many. In the target, they may notice no gap.</summary>
    public IReadOnlyList<(string Reader, ulong Count)> Missed { get; init; } = [];

    /// <summary>Whether the messages have other offsets in the target, so that positions which applications have stored are invalid.</summary>
    public bool HasOtherOffsets { get; init; }
}
