using Chirps.Benchmarks.Network;

namespace Chirps.Tests.Network;

/// <summary>Real processes in separate network namespaces. Messages flow again within 3 s after any fault of the path or of a process.</summary>
[Collection(TimingGroup.Name)]
[NeedsLinux]
[NeedsQuic]
public sealed class HealingTests
{
    [NetworkTheory]
    [InlineData(NetworkFault.LostDatagrams)]
    [InlineData(NetworkFault.NoUdpAnywhere, NetworkFault.Renewed)] // the new process starts in a network without UDP
    [InlineData(NetworkFault.OneWayToFirst, NetworkFault.NarrowPath, NetworkFault.NarrowCard, NetworkFault.Renewed, NetworkFault.FirstAddress, NetworkFault.SecondAddress)]
    public async Task Messages_flow_again_within_three_seconds_after_each_fault(params NetworkFault[] faults)
    {
        var reports = await NetworkTrial.RunAllAsync(faults);

        Assert.All(faults.Zip(reports), static one => Assert.InRange(one.Second.Pause, TimeSpan.Zero, NetworkTrial.Goal));
        Assert.All(reports, static report => Assert.Equal((3, 3), (report.First.Alive, report.Second.Alive)));
        if (Array.IndexOf(faults, NetworkFault.FirstAddress) is >= 0 and var moved)
        {
            // The others have learned the new address.
            Assert.Equal($"{NetworkLab.Address(Host.One, 3)}:{TalkingNode.Port}", reports[moved].Second.PeerAddress);
        }
    }
}
