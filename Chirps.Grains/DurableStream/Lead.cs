using Chirps.Channels.Reading;

namespace Chirps.Grains.DurableStream;

/// <summary>The position of one subscription without a token. See <see cref="Leads"/>, whose lock guards it.</summary>
internal sealed class Lead(StreamId stream)
{
    /// <summary>Where the subscription was at the last <see cref="Decide"/>.</summary>
    private ChannelPlace? _before;

    public StreamId Stream => stream;

    public DurableCursor? Cursor { get; set; }

    /// <summary>What the store may have, under the <see cref="Names"/>.</summary>
    public ChannelPlace? Stored { get; set; }

    /// <summary>The one with the latest position is first.</summary>
    public string[] Names { get; set; } = [];

    /// <summary>Whether the subscription may belong to another cluster, so that its lead must stay.</summary>
    public bool IsForeign { get; set; }

    /// <summary>Whether the last write has not succeeded, or needs further names.</summary>
    public bool IsIncomplete { get; set; }

    /// <summary>Records that the store has nothing.</summary>
    public void Clear() => (Stored, Names, IsIncomplete) = (null, [], false);

    /// <summary>Returns what the store should have: <see cref="Stored"/> for no change, and <see langword="null"/> for nothing.</summary>
    /// <param name="done">Where the subscription is, if that is known.</param>
    /// <param name="shared">Where the slowest one is.</param>
    /// <param name="isLast">Whether its cursor ends. Otherwise a lead counts only if it has lasted since the previous call, because busy subscriptions always differ a little.</param>
    public ChannelPlace? Decide(ChannelPlace? done, ChannelPlace shared, bool isLast)
    {
        var lasting = isLast ? done : _before;
        _before = done;
        if (Stored is not null && done?.IsBehind(Stored) == true)
        {
            return null; // it was rewound, or its channel was replaced
        }

        if (done is not null && lasting is not null && shared.IsBehind(lasting))
        {
            return Stored is null || Stored.IsBehind(done) ? done : Stored;
        }

        return Stored is not null && (IsForeign || shared.IsBehind(Stored)) ? Stored : null;
    }
}
