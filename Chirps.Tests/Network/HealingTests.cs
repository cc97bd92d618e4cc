using System.Text.RegularExpressions;
using Chirps.Benchmarks.Network;
using Chirps.Tests.Node;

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

    [NetworkTheory]
    [InlineData(40)]
    public async Task A_member_of_a_large_mesh_whose_UDP_becomes_blocked_is_not_declared_dead(int members)
    {
        using var lab = new NetworkLab();
        await using var files = new MeshFixture();
        using var others = await TalkingNode.StartAsync(lab, Host.Three, files.Directory, bystanders: members - 2);
        using var blocked = await TalkingNode.StartAsync(lab, Host.One, files.Directory);
        await MeshFixture.Eventually("it sees all members", async () => (await blocked.ReportAsync()).Alive == members);
        await MeshFixture.Eventually("all members see it", () => CountLines(Host.Three, "node_status_change node-1 .* -> alive") >= members - 1);

        lab.Block(Host.One, Host.Three, "udp");
        lab.Block(Host.Three, Host.One, "udp");

        await MeshFixture.Eventually("it reaches all members over TCP", () => CountLines(Host.Three, "peer_connected node-1 .* Tcp") >= members - 1);
        Assert.Equal(0, CountLines(Host.Three, "node_status_change node-1 .* -> dead"));

        int CountLines(Host host, string pattern) => File.ReadLines(Path.Combine(files.Directory, $"{host}.log")).Count(new Regex(pattern).IsMatch);
    }
}
