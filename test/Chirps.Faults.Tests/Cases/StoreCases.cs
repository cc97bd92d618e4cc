using Chirps.Faults.Histories;
using Chirps.Faults.Lab;

namespace Chirps.Faults.Cases;

/// <summary>Cases in which an operator moves the durable messages, as <c>docs/operations/move-the-store.md</c> describes it.</summary>
internal static class StoreCases
{
    public static IReadOnlyList<FaultCase> All { get; } = [new("moving-store", MoveThenCopyAsync)];

    private static async Task MoveThenCopyAsync(Deployment deployment)
    {
        var host = deployment.Nodes[1];
        using (deployment.Begin(FaultKind.Stop, null))
        {
            await Deployment.CommandAsync(deployment.Nodes[0], "iggy", "move", host.Name);
        }

        await deployment.ResumedAsync();
        await CopyToServerAsync(deployment, host);
    }

    private static async Task CopyToServerAsync(Deployment deployment, Node host)
    {
        await deployment.UseServerAsync();
        var (backup, restored) = (Path.Combine(deployment.Directory, "store.tar"), Path.Combine(deployment.Directory, "disks", "restored"));
        await Deployment.CommandAsync(host, "iggy", "backup", backup);
        await RunAsync("iggy", "restore", backup, "--data", restored);
        await CopyAsync(restored);

        // Readers lose their server before they have stored their last progress, so they may repeat messages.
        using var change = deployment.Begin(FaultKind.Store, null);
        using (deployment.Begin(FaultKind.Stop, host))
        {
            await deployment.StopAsync(host);
            await CopyAsync(Path.Combine(host.Disk.Path, "iggy", host.Name));
            await deployment.StartAsync(host);
        }

        foreach (var node in deployment.Nodes.Where(node => node != host))
        {
            await deployment.RestartAsync(node);
        }

        Task CopyAsync(string from) => RunAsync("channels", "copy", "--from", from, "--to", deployment.Settings["Backends:Iggy:Url"]);

        Task RunAsync(params string[] arguments) => ChildProcess.RunAsync([.. host.Machine.Launcher, .. Programs.Chirps, .. arguments]);
    }
}
