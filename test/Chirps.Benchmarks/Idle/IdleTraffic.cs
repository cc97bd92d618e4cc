using System.Diagnostics;
using Chirps.Benchmarks.Membership;
using Chirps.Node;

namespace Chirps.Benchmarks.Idle;

/// <summary>The traffic of five idle nodes of a mesh.</summary>
internal static class IdleTraffic
{
    private const int Nodes = 5;

    public static async Task<int> RunAsync(bool quick)
    {
        Console.WriteLine();
        Console.WriteLine($"What each of {Nodes} idle nodes sends a second, the headers of UDP and IP not included");
        foreach (var carrier in Enum.GetValues<MembershipCarrier>())
        {
            await MeasureAsync(carrier, TimeSpan.FromSeconds(quick ? 5 : 30));
        }

        return 0;
    }

    private static async Task MeasureAsync(MembershipCarrier carrier, TimeSpan time)
    {
        await using var mesh = new LocalNodes();
        using var packets = new MeterTotal("chirps.transport.packets.sent", "chirps.udp.packets.sent");
        using var bytes = new MeterTotal("chirps.transport.sent", "chirps.udp.sent");
        await mesh.StartAsync(Nodes, carrier);

        // Until all nodes are connected, and know the MTU of their paths.
        await Task.Delay(time);
        var (before, bytesBefore, watch) = (packets.Value, bytes.Value, Stopwatch.StartNew());
        await Task.Delay(time);
        var each = watch.Elapsed.TotalSeconds * Nodes;
        Console.WriteLine($"  membership over {carrier,-6} {(packets.Value - before) / each,6:F1} packets {(bytes.Value - bytesBefore) / each,8:F0} bytes");
    }
}
