using Chirps.Node.Links;

namespace Chirps.Tests.Node;

/// <summary>Which of two connections to a peer is kept.</summary>
public sealed class ConnectionTieBreakTests
{
    private static readonly TimeSpan _young = ConnectionTieBreak.SimultaneousWithin;
    private static readonly TimeSpan _old = ConnectionTieBreak.SimultaneousWithin + TimeSpan.FromMilliseconds(1);

    [Fact]
    public void After_simultaneous_dials_the_preferred_connection_is_kept()
    {
        Assert.True(ConnectionTieBreak.Replaces(5, 5, sameSide: false, isPreferred: true, _young, isFallback: false));
        Assert.False(ConnectionTieBreak.Replaces(5, 5, sameSide: false, isPreferred: false, _young, isFallback: false));
    }

    [Fact]
    public void A_new_connection_replaces_one_that_has_existed_for_a_while()
        => Assert.True(ConnectionTieBreak.Replaces(5, 5, sameSide: false, isPreferred: false, _old, isFallback: false));

    [Fact]
    public void The_same_side_may_dial_again()
        => Assert.True(ConnectionTieBreak.Replaces(5, 5, sameSide: true, isPreferred: false, _young, isFallback: false));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Of_the_two_connections_of_one_dial_QUIC_is_kept_in_either_order(bool isPreferred)
    {
        Assert.True(ConnectionTieBreak.Replaces(5, 5, sameSide: true, isPreferred, _young, isFallback: false));
        Assert.False(ConnectionTieBreak.Replaces(5, 5, sameSide: true, isPreferred, _young, isFallback: true));
    }

    [Fact]
    public void TCP_replaces_QUIC_that_has_existed_for_a_while()
        => Assert.True(ConnectionTieBreak.Replaces(5, 5, sameSide: true, isPreferred: false, _old, isFallback: true));

    [Fact]
    public void A_connection_of_a_later_process_wins_and_one_of_an_earlier_process_never_does()
    {
        Assert.True(ConnectionTieBreak.Replaces(6, 5, sameSide: false, isPreferred: false, _young, isFallback: false));
        Assert.False(ConnectionTieBreak.Replaces(4, 5, sameSide: true, isPreferred: true, _old, isFallback: false));
    }
}
