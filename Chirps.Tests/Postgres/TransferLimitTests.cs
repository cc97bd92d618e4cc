using Chirps.Postgres;

namespace Chirps.Tests.Postgres;

public sealed class TransferLimitTests
{
    private const int BytesMax = 8 << 20;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(5);

    [Fact]
    public void Commits_that_take_seconds_on_a_fast_link_still_carry_full_statements()
    {
        var limit = new TransferLimit(1 << 20, BytesMax);

        for (var statement = 0; statement < 20; statement++)
        {
            limit.Record(limit.Bytes, TimeSpan.FromSeconds(2), _timeout);
        }

        Assert.Equal(BytesMax, limit.Bytes);
    }

    [Fact]
    public void A_statement_on_a_slow_link_takes_half_of_the_timeout()
    {
        const double BytesPerSecond = 100_000;
        var limit = new TransferLimit(1 << 20, BytesMax);

        limit.Record(limit.Bytes, TimeSpan.FromSeconds(limit.Bytes / BytesPerSecond), _timeout);

        Assert.Equal(2.5, limit.Bytes / BytesPerSecond, precision: 2);
    }
}
