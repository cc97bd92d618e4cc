using Chirps.Benchmarks.Network;
using Chirps.Faults.Lab;

namespace Chirps.Faults.Cases;

/// <summary>What a case can set up before its nodes start.</summary>
internal static class Preparations
{
    /// <summary>Runs the durable server on a separate machine, for cases in which the first node leaves for good.</summary>
    public static async Task UseServerAsync(this Deployment deployment)
    {
        var machine = deployment.Network.Add();
        var password = Path.Combine(deployment.Directory, "password");
        await File.WriteAllTextAsync(password, Guid.NewGuid().ToString("N"));
        string[] serve = ["iggy", "serve", "--listen", machine.Endpoint(0), "--data", Path.Combine(deployment.Directory, "disks", "server"), "--password-file", password];
        var server = deployment.StartHelper("server", [.. machine.Launcher, .. Programs.Chirps, .. serve]);
        if (!await deployment.UntilAsync(() => File.Exists(server.LogFile) && File.ReadAllText(server.LogFile).Contains("iggy ready", StringComparison.Ordinal), 30))
        {
            throw new InterruptedException("the durable server did not start");
        }

        deployment.Settings["Backends:Iggy:Url"] = $"iggy://iggy@{machine.Endpoint(0)}?password-file={Uri.EscapeDataString(password)}";
        deployment.History.StoreHost = null;
    }

    /// <summary>Puts a TCP proxy in front of each node, like a sidecar. Peers then arrive from the proxy's address, and never over UDP.</summary>
    public static void UseProxies(this Deployment deployment)
    {
        deployment.Network.Lab.BlockUdp();
        foreach (var node in deployment.Nodes)
        {
            var (address, port) = (NetworkLab.Address(node.Machine.Host, 1), node.Machine.Ports[0]);
            deployment.StartHelper(
                $"proxy-{node.Name}",
                [.. deployment.Network.Lab.OnRouter(), "socat", $"TCP-LISTEN:{port},bind={address},fork,reuseaddr,nodelay", $"TCP:{node.ListenAddress},nodelay"]);
            node.Settings["Mesh:AdvertiseAddress"] = $"{address}:{port}";
        }
    }
}
