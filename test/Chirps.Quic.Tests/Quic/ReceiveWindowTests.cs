using Chirps.Quic;

namespace Chirps.Tests.Quic;

/// <summary>Growth of receive windows with the round trip time, in virtual time.</summary>
public sealed class ReceiveWindowTests
{
    private const ulong Millisecond = 1_000_000;
    private const long First = 1 << 20;
    private const long Most = 8 << 20;

    private ReceiveWindow _window;

    [Fact]
    public void A_distant_sender_that_waits_for_credit_gets_a_larger_window_up_to_the_limit()
        => Assert.Equal(Most, WindowAfter(rounds: 10, rtt: 100, bytesPerSecond: 100_000_000));

    [Fact]
    public void For_a_nearby_sender_the_window_does_not_grow()
        => Assert.Equal(First, WindowAfter(rounds: 50, rtt: 10, bytesPerSecond: 25_000_000));

    [Fact]
    public void For_a_slow_distant_sender_the_window_does_not_grow()
        => Assert.Equal(First, WindowAfter(rounds: 50, rtt: 100, bytesPerSecond: 3_000_000));

    [Fact]
    public void A_refused_growth_is_requested_again()
    {
        Assert.Equal(0, Receive(at: 0, First));
        Assert.Equal(Most - First, Receive(at: 100, First));
        Assert.Equal(5 * First, Receive(at: 200, First));
    }

    [Fact]
    public void All_windows_together_stay_within_the_budget()
    {
        var budget = new WindowBudget(100);

        Assert.True(budget.TryTake(60));
        Assert.False(budget.TryTake(41));
        Assert.True(budget.TryTake(40));
        budget.Return(60);
        Assert.True(budget.TryTake(60));
    }

    private long WindowAfter(int rounds, ulong rtt, long bytesPerSecond)
    {
        for (var round = 0; round < rounds; round++)
        {
            // A sender cannot send more than the window per round trip.
            var bytes = Math.Min(First + _window.Grown, bytesPerSecond * (long)rtt / 1000);
            _window.Grow(_window.Received((1000 + ((ulong)round * rtt)) * Millisecond, (int)bytes, rtt * Millisecond, First, Most));
        }

        return First + _window.Grown;
    }

    private long Receive(ulong at, long bytes) => _window.Received(at * Millisecond, (int)bytes, 100 * Millisecond, First, Most);
}
