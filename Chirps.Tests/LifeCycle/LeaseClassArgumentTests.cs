using Chirps.Consensus;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.LifeCycle;

public sealed class LeaseClassArgumentTests
{
    private readonly ServiceCollection _services = new();

    [Fact]
    public void An_invalid_argument_is_refused_when_the_class_is_added()
    {
        Assert.Throws<ArgumentException>("name", () => _services.AddLeader<LeasedWork>(""));
        Assert.Throws<ArgumentException>("name", () => _services.AddShards<LeasedWork>(new string('x', 250), 4));
        Assert.Throws<ArgumentException>("schedule", () => _services.AddSchedule<LeasedWork>("nightly", "0 0 30 2 *"));
        Assert.Throws<ArgumentOutOfRangeException>("shards", () => _services.AddShards<LeasedWork>("orders", 0));
        Assert.Throws<ArgumentOutOfRangeException>("leaseTime", () => _services.AddLeader<LeasedWork>("reports", TimeSpan.FromHours(1)));
        Assert.Empty(_services);
    }

    [Fact]
    public void Two_classes_that_would_compete_for_one_lease_are_refused()
    {
        _services.AddLeader<LeasedWork>("reports").AddShards<LeasedWork>("reports", 4);

        Assert.Throws<ArgumentException>("name", () => _services.AddSchedule<LeasedWork>("reports", "@daily"));
        Assert.Throws<ArgumentException>("name", () => _services.AddShards<LeasedWork>("reports", 8));
    }
}
