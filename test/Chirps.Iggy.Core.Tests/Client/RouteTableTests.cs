using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol.Requests;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Iggy.Client;

public sealed class RouteTableTests
{
    [Fact]
    public async Task Partitions_that_are_no_longer_used_are_forgotten()
    {
        var time = new FakeTimeProvider();
        var client = new ClientCore(new IggyClientOptions());
        await using var servers = client.Servers;
        var routes = new RouteTable(servers, new SearchOffset(client), time);
        var (idle, busy) = (routes.Of(Partition(0)), routes.Of(Partition(1)));

        for (var added = 2u; added < 4; added++)
        {
            time.Advance(TimeSpan.FromMinutes(10));
            routes.Of(Partition(1));
            routes.Of(Partition(added));
        }

        Assert.NotSame(idle, routes.Of(Partition(0)));
        Assert.Same(busy, routes.Of(Partition(1)));
    }

    private static RouteRequest Partition(uint number) => new("s", "t", number);
}
