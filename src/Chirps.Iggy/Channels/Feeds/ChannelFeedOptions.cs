using System.ComponentModel;

namespace Chirps.Iggy.Channels;

/// <summary>Limits and intervals of a <see cref="ChannelFeed"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ChannelFeedOptions
{
    /// <summary>The maximum number of messages to read ahead.</summary>
    /// <value>1024.</value>
    public int ReadAhead { get; init; } = 1024;

    /// <summary>The maximum size of messages to read ahead, in bytes. A single message can exceed it.</summary>
    /// <value>4 MiB.</value>
    public int ReadAheadBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>The maximum number of messages per request. Fewer are requested if they are large.</summary>
    /// <value>512.</value>
    public int BatchMax { get; init; } = 512;

    /// <summary>The pause before the next request if there were no new messages, and after an error.</summary>
    /// <value>20 milliseconds.</value>
    public TimeSpan PollInterval { get; init; } = TimeSpan.FromMilliseconds(20);
}
