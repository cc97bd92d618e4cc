using Chirps.Channels.Reading;
using Chirps.Grains.DurableStream;

namespace Chirps.Tests.Cluster;

public sealed class ChannelPlaceTests
{
    private static readonly StreamId _orders = ChirpsStreams.Durable("orders");

    [Fact]
    public void A_reader_of_the_former_channel_does_not_get_the_progress_of_one_in_the_new_channel()
    {
        var least = ChannelPlace.Least(new ChannelPlace([9, 9], [100, 100]), new ChannelPlace([4, 4], [50, 500]));

        Assert.Equal((new PartitionPlace(4, 50), new PartitionPlace(4, 100)), (least[0], least[1]));
    }

    [Fact]
    public void The_slowest_subscription_counts_also_if_progress_is_stored_while_they_close()
    {
        var closed = new ClosedCursors();
        var (slow, quick) = (closed.NextNumber(), closed.NextNumber());

        closed.Add(_orders, "silo", slow, new ChannelPlace([2], null));
        Assert.Empty(closed.Take(isOpen: static _ => true));
        closed.Add(_orders, "silo", quick, new ChannelPlace([9], null));

        Assert.Equal([2ul], Assert.Single(closed.Take(isOpen: static _ => false)).Done.Positions);
        closed.ForgetTaken();
        Assert.Null(closed.Find(_orders, "silo"));
    }

    [Fact]
    public void A_subscription_that_resumes_while_the_store_is_away_finds_its_progress()
    {
        var closed = new ClosedCursors();
        closed.Add(_orders, "billing", closed.NextNumber(), new ChannelPlace([2], null));

        Assert.Single(closed.Take(isOpen: static _ => false));
        Assert.Single(closed.Take(isOpen: static _ => false));
        Assert.Equal([2ul], closed.Find(_orders, "billing")!.Positions);

        closed.ForgetTaken();
        Assert.Null(closed.Find(_orders, "billing"));
    }

    [Fact]
    public void A_subscription_that_was_made_again_replaces_its_earlier_progress()
    {
        var closed = new ClosedCursors();

        closed.Add(_orders, "billing", closed.NextNumber(), new ChannelPlace([2], null));
        closed.Add(_orders, "billing", closed.NextNumber(), new ChannelPlace([9], null));

        Assert.Equal([9ul], closed.Find(_orders, "billing")!.Positions);
    }
}
