using System.ComponentModel;
using System.Diagnostics;

namespace Chirps.Rivals.Comparison;

/// <summary>Loopback carries larger packets than a network does, which favors QUIC. Root can have its own loopback, with those of Ethernet.</summary>
internal static class EthernetLoopback
{
    private const string Inside = "CHIRPS_OWN_LOOPBACK";
    private const string EthernetMtu = "1500";

    /// <summary>The folder <c>/sys</c> shows the machine's interfaces, also inside the namespace.</summary>
    public static string Mtu => Environment.GetEnvironmentVariable(Inside) is null ? File.ReadAllText("/sys/class/net/lo/mtu").Trim() : EthernetMtu;

    /// <summary>Runs this program again in a new network namespace.</summary>
    /// <returns>Its exit code; <see langword="null"/> if that is not needed, or not possible.</returns>
    public static async Task<int?> TryRunAsync(string[] arguments)
        => Environment.IsPrivilegedProcess && Mtu != EthernetMtu && await RunAsync(["true"]) == 0 ? await RunAsync(["dotnet", typeof(EthernetLoopback).Assembly.Location, .. arguments]) : null;

    private static async Task<int?> RunAsync(string[] command)
    {
        try
        {
            var start = new ProcessStartInfo("unshare", ["--net", "sh", "-c", $"ip link set lo up mtu {EthernetMtu} && exec \"$@\"", "sh", .. command]) { Environment = { [Inside] = "1" } };
            using var process = Process.Start(start)!;
            await process.WaitForExitAsync();
            return process.ExitCode;
        }
        catch (Win32Exception)
        {
            return null;
        }
    }
}
