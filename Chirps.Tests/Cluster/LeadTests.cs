using Chirps.Channels.Reading;
using Chirps.Grains.DurableStream;

namespace Chirps.Tests.Cluster;

public sealed class LeadTests
{
    private readonly Lead _lead = new(ChirpsStreams.Durable("orders"));

    [Fact]
    public void Subscriptions_that_keep_up_with_each_other_store_nothing_until_they_stop()
    {
        Assert.Null(_lead.Decide(At(10), shared: At(9), isLast: false));
        Assert.Null(_lead.Decide(At(20), shared: At(19), isLast: false));
        Assert.Equal([30ul], _lead.Decide(At(30), shared: At(29), isLast: true)!.Positions);
    }

    [Fact]
    public void A_rewind_removes_the_stored_position_which_would_skip_its_messages()
    {
        _lead.Stored = At(10);

        Assert.Null(_lead.Decide(At(5), shared: At(1), isLast: true));
    }

    [Theory]
    [InlineData(9, false, true)]
    [InlineData(10, false, false)]
    [InlineData(10, true, true)]
    public void The_position_of_an_absent_subscription_stays_until_the_slowest_of_its_cluster_has_passed_it(ulong shared, bool isForeign, bool stays)
    {
        (_lead.Stored, _lead.IsForeign) = (At(10), isForeign);

        Assert.Equal(stays, _lead.Decide(null, At(shared), isLast: false) == _lead.Stored);
    }

    private static ChannelPlace At(ulong next) => new([next], null);
}
