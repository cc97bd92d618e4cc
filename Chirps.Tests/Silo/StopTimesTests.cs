using Chirps.Engine.Time;
using Chirps.Silo.Commands.Leases;

namespace Chirps.Tests.Silo;

public sealed class StopTimesTests
{
    [Theory]
    [InlineData(3200, 1000, 2100, 3100)]
    [InlineData(362_000, 300_000, 61_900, 361_900)]
    [InlineData(200, 0, 190, 190)]
    [InlineData(1000, 1000, -50, 950)] // the lease runs out: SIGTERM is overdue
    public void A_program_is_killed_before_its_lease_ends_and_asked_to_terminate_the_grace_time_earlier(int left, int grace, int terminateAfter, int killAfter)
    {
        var askedAt = MeshInstant.Zero + TimeSpan.FromHours(1);

        var times = StopTimes.For(askedAt, TimeSpan.FromMilliseconds(left), TimeSpan.FromMilliseconds(grace));

        Assert.Equal((terminateAfter, killAfter), ((times.TerminateAt - askedAt).TotalMilliseconds, (times.KillAt - askedAt).TotalMilliseconds));
    }
}
