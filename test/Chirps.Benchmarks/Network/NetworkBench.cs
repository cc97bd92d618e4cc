using Chirps.Benchmarks.Transport;

namespace Chirps.Benchmarks.Network;

/// <summary>How long two nodes cannot exchange messages when the path between them changes or one of them fails.</summary>
internal static class NetworkBench
{
    private static readonly TimeSpan _watch = TimeSpan.FromSeconds(15);

    private static readonly (NetworkFault Fault, string Name)[] _faults =
    [
        (NetworkFault.NarrowPath, "the path takes 1,400 bytes instead of 1,500"),
        (NetworkFault.NarrowCard, "so does the first node's own link"),
        (NetworkFault.FirstAddress, "the first node's address changes"),
        (NetworkFault.SecondAddress, "the second node's address changes"),
        (NetworkFault.OneWayToFirst, "nothing reached the first node for 12 s"),
        (NetworkFault.OneWayToSecond, "nothing reached the second node for 12 s"),
        (NetworkFault.LostDatagrams, "all datagrams of membership are lost (udp)"),
        (NetworkFault.NoUdp, "the path drops UDP"),
        (NetworkFault.UdpAgain, "it takes UDP again"),
        (NetworkFault.NoUdpAnywhere, "all paths drop UDP"),
        (NetworkFault.Renewed, "killed, started with another certificate"),
        (NetworkFault.Killed, "killed, started again"),
        (NetworkFault.Frozen, "frozen for 10 s"),
    ];

    public static async Task<int> RunAsync(string[] faults)
    {
        var table = new GoalTable();
        if (faults.Length == 0 || faults.Contains(CrowdedStart.Name, StringComparer.OrdinalIgnoreCase))
        {
            await CrowdedStart.RunAsync(table);
        }

        if (faults is [CrowdedStart.Name])
        {
            table.Summary();
            return 0;
        }

        if (NetworkLab.Missing is { } missing)
        {
            Console.Error.WriteLine(missing);
            return 1;
        }

        table.Section("Longest time without a delivered message, from the moment on at which path and process are whole");
        foreach (var (fault, name) in _faults.Where(known => faults.Length == 0 || faults.Contains(known.Fault.ToString(), StringComparer.OrdinalIgnoreCase)))
        {
            var (first, second) = await NetworkTrial.RunAsync(fault, _watch);
            table.AtMost(name, Math.Max(first.Longest.TotalSeconds, second.Longest.TotalSeconds), NetworkTrial.Goal.TotalSeconds, "s");
            table.Figure("  first node: sent, received", $"{first.Sent.TotalSeconds,9:F2} s {first.Received.TotalSeconds:F2} s");
            table.Figure("  second node: sent, received", $"{second.Sent.TotalSeconds,9:F2} s {second.Received.TotalSeconds:F2} s");
        }

        table.Summary();
        return 0;
    }
}
