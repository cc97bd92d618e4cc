using Chirps.Quic;

namespace Chirps.Tests.Quic;

public sealed class BurstDetectorTests
{
    private const ulong SendTime = 20_000;

    private readonly BurstDetector _detector = new();
    private ulong _now = 1_000_000;

    [Fact]
    public void A_caller_that_is_slow_only_because_it_sends_is_relieved_after_three_writes()
        => Assert.Equal([false, false, false, true, true], Write(1_000, 1_000, 1_000, 1_000, 1_000));

    [Fact]
    public void Copies_for_four_peers_are_a_burst_although_each_message_takes_longer_than_the_gap()
    {
        ulong[] message = [10_000, 1_000, 1_000, 1_000];

        Write([.. message, .. message, .. message]);

        Assert.DoesNotContain(false, Write(message));
    }

    [Fact]
    public void Requests_one_at_a_time_are_sent_directly_also_after_a_burst()
    {
        Write(new ulong[1000]);

        Assert.DoesNotContain(true, Write(50_000, 1_000, 30_000, 1_000, 30_000, 1_000));
    }

    [Theory]
    [InlineData(3, false)]
    [InlineData(500, true)]
    public void A_burst_continues_over_writes_that_share_a_packet_and_ends_one_write_after_them(int joined, bool isBurst)
    {
        for (var write = 0; write < joined; write++)
        {
            _detector.AddJoined();
        }

        Assert.Equal([isBurst, false], Write(500_000, 50_000));
    }

    private bool[] Write(params ulong[] pauses) => Array.ConvertAll(pauses, pause =>
    {
        _now += pause;
        var isBurst = _detector.Add(_now);
        if (!isBurst)
        {
            _now += SendTime;
            _detector.Sent(_now);
        }

        return isBurst;
    });
}
