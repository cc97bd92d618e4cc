using Chirps.Consensus.Sessions;
using Chirps.Iggy.Backend;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Tests.Iggy.Consumers;

public sealed class ClaimClockTests
{
    /// <summary>A test cannot suspend the machine. Under <c>unshare --time --boottime 3600</c>, it sees one that was suspended for an hour.</summary>
    [Fact]
    public void Claims_use_the_clock_of_leases_which_counts_while_the_machine_is_suspended()
    {
        var services = new IggyBackendFactory(NullLoggerFactory.Instance, TimeProvider.System).Reading;

        var (before, now, after) = (SteadyClock.Now(), services.Now, SteadyClock.Now());

        Assert.InRange(now, before.Nanoseconds / 1_000_000, after.Nanoseconds / 1_000_000);
    }
}
