using Chirps.Channels.Steering;
using Chirps.Iggy.Backend;

namespace Chirps.Tests.Hosting;

public sealed class GroupPositionTests
{
    [Fact]
    public void A_group_that_begins_in_the_future_gets_a_dead_letter_that_is_resent_to_it()
    {
        var position = new GroupPosition("p", 0, []) { NotBefore = DateTimeOffset.MaxValue };
        var header = new DurableHeader(Guid.NewGuid(), default, "jobs", default);

        Assert.True(position.Skips(header, 0, 0, DateTimeOffset.UnixEpoch));
        Assert.False(position.Skips(header with { Group = "workers" }, 0, 0, DateTimeOffset.UnixEpoch));
    }
}
