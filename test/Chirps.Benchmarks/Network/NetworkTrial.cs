using Chirps.Node;

namespace Chirps.Benchmarks.Network;

/// <summary>Runs two nodes that exchange messages and a third one, causes a fault, and measures how long no message was delivered after the network or the process had recovered.</summary>
public static class NetworkTrial
{
    private static readonly TimeSpan _outage = TimeSpan.FromSeconds(12);
    private static readonly TimeSpan _withoutUdp = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan _freeze = TimeSpan.FromSeconds(10);

    /// <summary>Long enough for both nodes to know the path's MTU.</summary>
    private static readonly TimeSpan _discovery = TimeSpan.FromSeconds(2);

    /// <summary>The longest time for which messages may pause once path and process work again.</summary>
    public static TimeSpan Goal { get; } = TimeSpan.FromSeconds(3);

    /// <summary>Runs one fault.</summary>
    /// <param name="fault">The fault.</param>
    /// <param name="watch">How long to measure after it.</param>
    /// <returns>The reports of the two nodes since then.</returns>
    /// <exception cref="InvalidOperationException">The nodes did not find each other before the fault.</exception>
    public static async Task<(TalkReport First, TalkReport Second)> RunAsync(NetworkFault fault, TimeSpan watch)
    {
        (TalkReport, TalkReport) reports = default;
        await WithNodesAsync([fault], async (first, second) =>
        {
            await Task.Delay(watch);
            reports = (await first.ReportAsync(), await second.ReportAsync());
        });
        return reports;
    }

    /// <summary>Runs faults one after the other between the same nodes, each once messages flow again.</summary>
    /// <param name="faults">The faults.</param>
    /// <returns>For each fault, the longest pause of the messages, and the reports of the two nodes once all members and a new address of the first one are known.</returns>
    /// <exception cref="InvalidOperationException">Messages do not flow again. The message names the fault.</exception>
    public static async Task<IReadOnlyList<(TimeSpan Pause, TalkReport First, TalkReport Second)>> RunAllAsync(params NetworkFault[] faults)
    {
        ArgumentNullException.ThrowIfNull(faults);
        var reports = new List<(TimeSpan, TalkReport, TalkReport)>();
        await WithNodesAsync(faults, async (first, second) =>
        {
            var fault = faults[reports.Count];
            var address = fault == NetworkFault.FirstAddress ? $"{NetworkLab.Address(Host.One, 3)}:{TalkingNode.Port}" : null;
            await Task.Delay(Goal + TimeSpan.FromSeconds(0.5)); // long enough for a pause to exceed the goal
            var pause = (await Task.WhenAll(first.ReportAsync(), second.ReportAsync())).Max(static report => report.Longest);
            var (one, other) = await TalkAsync($"after {fault}", first, second, address);
            reports.Add((pause, one, other));
        });
        return reports;
    }

    private static async Task WithNodesAsync(NetworkFault[] faults, Func<TalkingNode, TalkingNode, Task> look)
    {
        var carrier = faults.Contains(NetworkFault.LostDatagrams) ? MembershipCarrier.Udp : MembershipCarrier.Quic;
        using var lab = new NetworkLab();
        var directory = Directory.CreateTempSubdirectory("chirps-network-").FullName;
        using var third = await TalkingNode.StartAsync(lab, Host.Three, directory, carrier);
        var first = await TalkingNode.StartAsync(lab, Host.One, directory, carrier);
        try
        {
            using var second = await TalkingNode.StartAsync(lab, Host.Two, directory, carrier);
            await TalkAsync("before any fault", first, second);
            await Task.Delay(_discovery);
            foreach (var fault in faults)
            {
                await Task.WhenAll(first.MarkAsync(), second.MarkAsync());
                first = await BreakAsync(fault, lab, first, second, directory);
                await look(first, second);
            }
        }
        finally
        {
            first.Dispose();
            if (Environment.GetEnvironmentVariable("CHIRPS_KEEP_LOGS") is null)
            {
                Directory.Delete(directory, recursive: true);
            }
        }
    }

    /// <returns>The first node, which may be a new process.</returns>
    private static async Task<TalkingNode> BreakAsync(NetworkFault fault, NetworkLab lab, TalkingNode first, TalkingNode second, string directory)
    {
        switch (fault)
        {
            case NetworkFault.NarrowPath:
                lab.SetPathSize(1400);
                return first;
            case NetworkFault.NarrowCard:
                lab.SetCardSize(Host.One, 1400);
                return first;
            case NetworkFault.LostDatagrams:
                lab.BlockPort(TalkingNode.Port);
                return first;
            case NetworkFault.FirstAddress:
                lab.SetAddress(Host.One, NetworkLab.Address(Host.One, 3));
                return first;
            case NetworkFault.SecondAddress:
                lab.SetAddress(Host.Two, NetworkLab.Address(Host.Two, 3));
                return first;
            case NetworkFault.OneWayToFirst or NetworkFault.OneWayToSecond:
                var (from, to) = fault == NetworkFault.OneWayToFirst ? (Host.Two, Host.One) : (Host.One, Host.Two);
                lab.Block(from, to);
                await Task.Delay(_outage);
                lab.Unblock(from, to);
                break;
            case NetworkFault.NoUdp:
                BlockUdp(lab, Host.One, Host.Two);
                return first;
            case NetworkFault.UdpAgain:
                BlockUdp(lab, Host.One, Host.Two);
                await Task.Delay(_withoutUdp);
                lab.Unblock(Host.One, Host.Two, "udp");
                lab.Unblock(Host.Two, Host.One, "udp");
                break;
            case NetworkFault.NoUdpAnywhere:
                BlockUdp(lab, Host.One, Host.Two);
                BlockUdp(lab, Host.One, Host.Three);
                BlockUdp(lab, Host.Two, Host.Three);
                return first;
            case NetworkFault.Frozen:
                first.Freeze(true);
                await Task.Delay(_freeze);
                first.Freeze(false);
                break;
            default:
                first.Kill();
                first.Dispose();
                if (fault == NetworkFault.Renewed)
                {
                    Array.ForEach(Directory.GetFiles(Path.Combine(directory, "dev-certs"), $"{TalkingNode.NameOf(Host.One)}.*"), File.Delete);
                }

                first = await TalkingNode.StartAsync(lab, Host.One, directory);
                break;
        }

        await Task.WhenAll(first.MarkAsync(), second.MarkAsync());
        return first;
    }

    private static void BlockUdp(NetworkLab lab, Host one, Host other)
    {
        lab.Block(one, other, "udp");
        lab.Block(other, one, "udp");
    }

    /// <summary>Waits until messages flow in both directions and both nodes see all three alive.</summary>
    /// <param name="when">For the message of the exception.</param>
    /// <param name="first">One node.</param>
    /// <param name="second">The other one.</param>
    /// <param name="address">The address at which the second node must know the first one, if that has moved.</param>
    private static async Task<(TalkReport First, TalkReport Second)> TalkAsync(string when, TalkingNode first, TalkingNode second, string? address = null)
    {
        TalkingNode[] nodes = [first, second];
        for (var attempt = 0; attempt < 30; attempt++)
        {
            await Task.WhenAll(nodes.Select(node => node.MarkAsync()));
            await Task.Delay(1000);
            var reports = await Task.WhenAll(nodes.Select(node => node.ReportAsync()));
            if (reports.All(report => report.Longest < TimeSpan.FromMilliseconds(700) && report.Alive == 3) && (address is null || reports[1].PeerAddress == address))
            {
                return (reports[0], reports[1]);
            }
        }

        throw new InvalidOperationException(
            $"The two nodes do not talk to each other, or miss a member, {when}{(address is null ? "" : $", or the second one does not know that the first one is at {address}")}.");
    }
}
