using Chirps.Node.Streams;

namespace Chirps.Tests.Streams;

public sealed class PeerDeathTimerTests
{
    [Fact]
    public void Streams_end_a_second_after_a_death_if_no_data_arrives() => Assert.Equal(3_000, End(isDead: static now => now >= 2_000, received: static _ => 10));

    [Fact]
    public void Received_bytes_restart_the_second() => Assert.Equal(2_500, End(isDead: static _ => true, received: static now => Math.Min(now, 1_500)));

    [Fact]
    public void A_refuted_death_restarts_the_second() => Assert.Equal(1_900, End(isDead: static now => now != 800, received: static _ => 10));

    [Fact]
    public void A_pause_of_this_process_is_not_taken_for_silence_of_the_peer()
    {
        var timer = new PeerDeathTimer();

        Assert.False(timer.Check(1_000, isDead: true, received: 10));
        Assert.False(timer.Check(9_000, isDead: true, received: 10));
    }

    /// <summary>Checks every 100 ms, and returns when the streams end.</summary>
    private static long End(Func<long, bool> isDead, Func<long, long> received)
    {
        var timer = new PeerDeathTimer();
        return Enumerable.Range(1, 100).Select(static step => step * 100L).First(now => timer.Check(now, isDead(now), received(now)));
    }
}
