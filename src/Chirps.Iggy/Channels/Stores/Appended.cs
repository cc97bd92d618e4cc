using Chirps.Iggy.Protocol.Records;

namespace Chirps.Channels.Stores;

/// <summary>The result of <see cref="IChannelStore.AppendAsync"/>.</summary>
/// <param name="Count">How many messages are stored, from the first one on.</param>
/// <param name="Place">Where they are, if the store reports it. Iggy 0.8 and earlier do not.</param>
/// <param name="IsExact">Whether the place is right for each message even if the store has left out some as duplicates.</param>
internal readonly record struct Appended(int Count, SendPlace? Place, bool IsExact = true);

/// <summary>How long <see cref="IChannelStore.AppendAsync"/> waits.</summary>
/// <param name="Timeout">The wait for an answer; <see langword="null"/> for the store's own timeout, which includes connecting.</param>
/// <param name="AwaitsConnection">Whether to wait for a connection within the timeout. If not, the call fails at once while there is none.</param>
internal readonly record struct AppendWait(TimeSpan? Timeout = null, bool AwaitsConnection = false)
{
    /// <summary>Whether the readers of other processes may get the messages a second later. That saves each of them a request in some stores.</summary>
    public bool IsQuiet { get; init; }

    /// <summary>Whether the caller wants to know which messages the store already had. That costs time in some stores.</summary>
    public bool FindsDuplicates { get; init; }
}
