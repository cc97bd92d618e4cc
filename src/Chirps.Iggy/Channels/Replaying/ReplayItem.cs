using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;

namespace Chirps.Iggy.Durable;

/// <summary>An item of a replay: a message or a gap.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Offset">The offset of the message; for a gap, the first existing offset after it.</param>
/// <param name="StoredAt">When it was stored, by the server's clock.</param>
/// <param name="Header">The metadata; <see langword="null"/> if another program stored the message.</param>
/// <param name="Payload">The payload, which the caller may modify.</param>
/// <param name="Gap">Set if this is a gap instead of a message.</param>
public sealed record ReplayItem(int Partition, ulong Offset, DateTimeOffset StoredAt, DurableHeader? Header, byte[] Payload, ReplayGap? Gap = null)
{
    /// <summary>Set if this is a dead letter.</summary>
    public DeadLetterHeaders? Dead { get; init; }

    /// <summary>The user headers of a message that another program stored, in order. Text and raw values are UTF-8 if valid; all others are hexadecimal, low byte first.</summary>
    public IReadOnlyList<KeyValuePair<string, string>> ForeignHeaders { get; init; } = [];
}

/// <summary>Requested messages that no longer exist. The replay continues with the existing ones, from <paramref name="First"/> up to but not including <paramref name="Next"/>.</summary>
/// <param name="Wanted">The next offset that was expected.</param>
/// <param name="First">The first existing offset.</param>
/// <param name="Next">The offset after the newest message.</param>
public sealed record ReplayGap(ulong Wanted, ulong First, ulong Next);
