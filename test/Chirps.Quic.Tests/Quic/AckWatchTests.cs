using Chirps.Quic;

namespace Chirps.Tests.Quic;

/// <summary>Detection of a broken path from missing acknowledgments, in virtual time.</summary>
public sealed class AckWatchTests
{
    private const ulong Second = 1_000_000_000;
    private const ulong Rtt = 5_000_000;

    private readonly AckWatch _watch = new();

    public AckWatchTests() => _watch.Check(Second, inFlight: 0, Rtt, oldestStream: 0);

    [Fact]
    public void Silence_counts_from_the_first_expired_timer()
    {
        _watch.Check(2 * Second, inFlight: 100, Rtt, oldestStream: 0);
        _watch.Check(4 * Second, inFlight: 300, Rtt, oldestStream: 0);

        Assert.Equal(2 * Second, _watch.Since);
    }

    [Fact]
    public void An_acknowledgment_ends_the_silence()
    {
        _watch.Check(2 * Second, inFlight: 100, Rtt, oldestStream: 0);

        _watch.Check(3 * Second, inFlight: 100, Rtt + 1, oldestStream: 0);

        Assert.Equal(0UL, _watch.Since);
    }

    [Fact]
    public void Without_packets_in_flight_there_is_no_silence()
    {
        _watch.Check(2 * Second, inFlight: 100, Rtt, oldestStream: 0);

        _watch.Check(3 * Second, inFlight: 0, Rtt, oldestStream: 0);

        Assert.Equal(0UL, _watch.Since);
    }

    [Fact]
    public void A_blocked_stream_counts_although_small_packets_are_acknowledged()
    {
        _watch.Check(3 * Second, inFlight: 100, Rtt + 1, oldestStream: 2 * Second);
        _watch.Check(4 * Second, inFlight: 100, Rtt + 2, oldestStream: 2 * Second);

        Assert.Equal(2 * Second, _watch.Since);
    }

    [Fact]
    public void Recent_bytes_of_a_stream_count_as_in_flight()
    {
        _watch.Check(2 * Second, inFlight: 100, Rtt + 1, oldestStream: (2 * Second) - AckWatch.StreamAckTimeout);

        Assert.Equal(0UL, _watch.Since);
    }

    [Fact]
    public void Large_datagrams_lost_in_a_row_count_from_the_first_one()
    {
        Lose(AckWatch.LostLargeMax - 1);
        Assert.Equal(0UL, _watch.Since);

        Lose(1);
        Assert.Equal(5 * Second, _watch.Since);
    }

    [Fact]
    public void One_large_datagram_that_arrives_clears_the_path()
    {
        Lose(AckWatch.LostLargeMax);

        _watch.LargeDatagram(6 * Second, arrived: true);
        Lose(AckWatch.LostLargeMax - 1);

        Assert.Equal(0UL, _watch.Since);
    }

    private void Lose(int count)
    {
        for (var index = 0; index < count; index++)
        {
            _watch.LargeDatagram(5 * Second, arrived: false);
        }
    }
}
