namespace Chirps.Node.Links;

/// <summary>Decides whether a new connection to a peer replaces an open one. Both peers decide independently, and must reach the same result.</summary>
internal static class ConnectionTieBreak
{
    /// <summary>Connections that were opened within this time of each other count as dialed by both sides at once.</summary>
    public static readonly TimeSpan SimultaneousWithin = TimeSpan.FromSeconds(1);

    /// <summary>Returns whether the new connection replaces the open one.</summary>
    /// <param name="generation">The generation of the peer on the new connection.</param>
    /// <param name="former">The generation of the peer on the open one.</param>
    /// <param name="sameSide">Whether the same side dialed both. It then lost the open one, or wants other certificates on it.</param>
    /// <param name="isPreferred">Whether the new one was dialed by the side that wins when both dial at once.</param>
    /// <param name="age">The age of the open one. A peer that dials although a connection has existed for a while has found that it does not work, whatever this side sees of it.</param>
    /// <param name="isFallback">Whether the new one uses TCP, and the open one QUIC. One dial can open both, and the peers may get them in different orders.</param>
    public static bool Replaces(ulong generation, ulong former, bool sameSide, bool isPreferred, TimeSpan age, bool isFallback)
    {
        var winsAtOnce = sameSide ? !isFallback : isPreferred;
        return generation > former || (generation == former && (winsAtOnce || age > SimultaneousWithin));
    }
}
