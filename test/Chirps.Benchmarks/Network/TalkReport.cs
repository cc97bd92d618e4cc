namespace Chirps.Benchmarks.Network;

/// <summary>The report of a <see cref="TalkingNode"/> since the start of its measurement.</summary>
/// <param name="Sent">The longest time in which no message of some topic was reported as delivered to the peer.</param>
/// <param name="Received">The longest time in which no message of some topic arrived from the peer.</param>
/// <param name="Alive">Members that the node considers alive, including itself.</param>
/// <param name="PeerAddress">The address of the peer, as the node knows it.</param>
public sealed record TalkReport(TimeSpan Sent, TimeSpan Received, int Alive, string PeerAddress)
{
    /// <summary>The longer of the two times.</summary>
    public TimeSpan Longest => Sent > Received ? Sent : Received;
}
