using Chirps.Faults.Histories;

namespace Chirps.Faults.Kubernetes;

/// <summary>Something that an operator or a failure does to the pods.</summary>
/// <param name="Name">The name, for <c>--case</c>.</param>
/// <param name="RunAsync">Causes it, and waits until all pods are ready again.</param>
/// <param name="Layouts">The layouts that it runs in, unless both a layout and the case are named.</param>
internal sealed record PodCase(string Name, Func<Pods, Task> RunAsync, params string[] Layouts)
{
    /// <summary>Planned operations come first, because the checkers excuse more after a failure. The limit comes last, because it stays.</summary>
    public static IReadOnlyList<PodCase> All { get; } =
    [
        new("rollout", static pods => ReplaceAsync(pods, pods.Running, () => pods.KubectlAsync("rollout", "restart", pods.Layout.App)), "statefulset", "deployment"),
        new("delete-one", static pods => DeleteAsync(pods, pods.Running[^1..]), "deployment"),
        new("delete-all", static pods => DeleteAsync(pods, pods.Running), "signer"),
        new("scale-to-zero", static pods => ReplaceAsync(pods, pods.Running, () => ScaleToZeroAndBackAsync(pods)), "statefulset", "deployment"),
        new("kill-one", static pods => KillAsync(pods, pods.Running[^1..]), "deployment"),
        new("kill-all", static pods => KillAsync(pods, pods.Running), "statefulset", "signer"),
        new("lost-volume", LoseVolumeAsync, "statefulset"),
        new("cpu-limit", LimitAsync, "signer"),
    ];

    /// <summary>Returns the cases of a layout that a list of names selects, such as <c>deployment,kill-all,signer/rollout,statefulset/all</c>.</summary>
    public static PodCase[] Selected(Layout layout, string names) => [.. All.Where(one => names.Split(',').Any(name => one.IsSelected(layout.Name, name)))];

    private static async Task ReplaceAsync(Pods pods, ProcessRecord[] former, Func<Task> operation)
    {
        using var stop = pods.Begin(FaultKind.Stop, null);
        using var join = pods.Begin(FaultKind.Join, null);
        await operation();
        await pods.ReplacedAsync(former);
    }

    private static Task DeleteAsync(Pods pods, ProcessRecord[] workers) => ReplaceAsync(pods, workers, () => BeginDeletionAsync(pods, workers));

    private static Task<string> BeginDeletionAsync(Pods pods, ProcessRecord[] workers) => pods.KubectlAsync(["delete", "pod", "--wait=false", .. workers.Select(static worker => worker.Node)]);

    private static async Task ScaleToZeroAndBackAsync(Pods pods)
    {
        await pods.StopAsync();
        await pods.KubectlAsync("scale", pods.Layout.App, $"--replicas={Layout.Replicas}");
    }

    /// <summary>Even a forced deletion sends SIGTERM first. So the workers are killed during the pause of <c>preStop</c>, when their containers are no longer restarted.</summary>
    private static async Task KillAsync(Pods pods, ProcessRecord[] workers)
    {
        await BeginDeletionAsync(pods, workers);
        var faults = workers.Select(static worker => new Fault(FaultKind.Kill, worker.Node, Clock.Now)).ToList();
        pods.History.Faults.AddRange(faults);
        Array.ForEach(workers, pods.Kill);
        await pods.ReplacedAsync(workers);
        faults.ForEach(static fault => fault.Dispose());
        if (!pods.Layout.HasVolumes)
        {
            pods.History.Faults.AddRange(workers.Select(static worker => new Fault(FaultKind.DiskLost, worker.Node, worker.Ended) { Until = worker.Ended }));
        }
    }

    private static async Task LoseVolumeAsync(Pods pods)
    {
        if (pods.Layout.SpareVoter is not { } voter)
        {
            return;
        }

        using var loss = new Fault(FaultKind.DiskLost, voter, Clock.Now);
        pods.History.Faults.Add(loss);
        string[] volume = ["get", $"pvc/data-{voter}", "--output=jsonpath={.spec.volumeName}"];
        var former = await pods.KubectlAsync(volume);
        await ReplaceAsync(pods, [.. pods.Running.Where(worker => worker.Node == voter)], () => pods.KubectlAsync("delete", $"pvc/data-{voter}", $"pod/{voter}"));
        await pods.KubectlAsync("wait", "--for=condition=Ready", "--timeout=55s", $"pod/{voter}");
        Assert.NotEqual(former, await pods.KubectlAsync(volume));
    }

    /// <summary>All pods start at once under the limit, which needs a third of the time of a rollout.</summary>
    private static Task LimitAsync(Pods pods) => ReplaceAsync(pods, pods.Running, async () =>
    {
        await pods.StopAsync();
        await pods.KubectlAsync("set", "resources", pods.Layout.App, "--limits=cpu=250m");
        await pods.KubectlAsync("scale", pods.Layout.App, $"--replicas={Layout.Replicas}");
    });

    private bool IsSelected(string layout, string name)
        => name == "all" || name == $"{layout}/all" || name == $"{layout}/{Name}" || (Layouts.Contains(layout) && (name.Length == 0 || name == layout || name == Name));
}
