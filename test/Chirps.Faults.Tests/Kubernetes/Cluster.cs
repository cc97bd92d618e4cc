using Chirps.Faults.Lab;
using Chirps.Tests.Architecture;

namespace Chirps.Faults.Kubernetes;

/// <summary>The one-node Kubernetes of <c>test/containers/cluster.sh</c>, with images of the program and of the worker. It starts when a run first needs it.</summary>
public sealed class Cluster : IAsyncLifetime
{
    private static readonly string _directory = Environment.GetEnvironmentVariable("KUBE_DIR") ?? Path.Combine(Repository.Root, "artifacts", "kubernetes");

    /// <summary>The first start downloads Kubernetes.</summary>
    private static readonly TimeSpan _scriptTime = TimeSpan.FromMinutes(10);

    private ChildProcess? _script;

    /// <summary>What this machine lacks; <see langword="null"/> if the cluster can run.</summary>
    internal static string? Missing
    {
        get
        {
            (bool IsMet, string Need)[] needs =
            [
                (OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess, "root on Linux"),
                (Directory.Exists("/sys/fs/cgroup/memory"), "cgroup v1"),
                (Programs.IsInstalled("apt-get") && Programs.IsInstalled("micromamba"), "apt-get and micromamba, to download its programs"),
            ];
            return needs.Where(static one => !one.IsMet).Select(static one => $"The cluster needs {one.Need}.").FirstOrDefault();
        }
    }

    internal static string[] Script => ["env", $"KUBE_DIR={_directory}", "bash", Path.Combine(Repository.Root, "test", "containers", "cluster.sh")];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        using var script = _script;
        if (script is not null)
        {
            script.WriteLine("");
            await UntilAsync(() => script.HasExited);
        }
    }

    internal async Task StartAsync()
    {
        var log = Path.Combine(Directory.CreateDirectory(_directory).FullName, "cluster.log");
        if (_script is null)
        {
            await File.WriteAllTextAsync(log, "");
            _script = new ChildProcess([.. Script, "serve", Path.GetDirectoryName(Programs.Chirps[^1])!, Path.GetDirectoryName(Programs.Worker[^1])!], log);
        }

        await UntilAsync(() => _script.HasExited || File.ReadLines(log).Contains("the cluster is ready"));
        Assert.False(_script.HasExited, $"The cluster has not started:\n{await File.ReadAllTextAsync(log)}");
    }

    private static async Task UntilAsync(Func<bool> condition)
    {
        using var timeout = new CancellationTokenSource(_scriptTime);
        while (!condition())
        {
            await Task.Delay(200, timeout.Token);
        }
    }
}
