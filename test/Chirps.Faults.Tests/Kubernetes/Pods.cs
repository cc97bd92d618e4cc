using System.Globalization;
using Chirps.Faults.Histories;
using Chirps.Faults.Lab;

namespace Chirps.Faults.Kubernetes;

/// <summary>The pods of one run, in their own namespace. Kubernetes starts and stops the workers, and the files of <c>test/containers/worker.sh</c> tell of that.</summary>
internal sealed class Pods(Layout layout, string directory) : Orchestrator(layout.Setup), IAsyncDisposable
{
    /// <summary>For three pods in turn, each of which may have a quarter of a core for its start.</summary>
    private const double RolloutSeconds = 180;

    private readonly Dictionary<string, JournalReader> _journals = [];
    private readonly HashSet<string> _killed = [];

    public Layout Layout => layout;

    /// <summary>The workers that run, oldest first. The node of each has the name of its pod.</summary>
    public ProcessRecord[] Running => [.. History.Processes.Where(static process => process.Ending is null)];

    private string[] Kubectl => [.. Cluster.Script, "kubectl", "--namespace", layout.Name];

    /// <summary>Follows the instructions in the manifests, and waits until all pods are ready.</summary>
    public async Task ApplyAsync()
    {
        await ChildProcess.RunAsync("chown", "1654", directory);
        await File.WriteAllTextAsync(Path.Combine(directory, "kustomization.yaml"), layout.Kustomization(directory));
        await KubectlAsync("create", "namespace", layout.Name);
        string[] script = [$"cd '{directory}'", Function("chirps", Programs.Chirps), Function("kubectl", Kubectl), .. layout.SecretCommands];
        await ChildProcess.RunAsync("bash", "-ec", string.Join('\n', script));
        await KubectlAsync("apply", "-k", directory);
        await ReplacedAsync([]);

        static string Function(string name, string[] command) => $"{name}() {{ '{string.Join("' '", command)}' \"$@\"; }}";
    }

    /// <inheritdoc cref="ChildProcess.RunAsync" />
    public async Task<string> KubectlAsync(params string[] arguments)
    {
        var running = ChildProcess.RunAsync([.. Kubectl, .. arguments]);
        await UntilAsync(() => running.IsCompleted, double.PositiveInfinity);
        return await running;
    }

    /// <summary>Waits until some workers have ended, and the full number is ready, by their own account and by the kubelet's probes.</summary>
    /// <exception cref="InterruptedException">That did not happen in time.</exception>
    public async Task ReplacedAsync(ProcessRecord[] former)
    {
        if (!await UntilAsync(() => !Running.Intersect(former).Any() && Running.Count(process => StatusOf(process) is { IsReady: true }) == Layout.Replicas, RolloutSeconds))
        {
            var states = Running.Select(process => $"{process.Name} ({StatusOf(process)?.Problem ?? "its host has not started"})");
            throw new InterruptedException($"the pods were not replaced by ready ones in {RolloutSeconds} s: {string.Join(", ", states)}");
        }

        History.Nodes.Clear();
        History.Nodes.AddRange(Running.Select(static process => process.Node));
        await KubectlAsync(["wait", "--for=condition=Ready", "--timeout=50s", "pod", .. History.Nodes]);

        Status? StatusOf(ProcessRecord process) => _journals[process.Name].Status;
    }

    /// <summary>Scales the workers to 0, and waits until their pods are gone.</summary>
    public async Task StopAsync()
    {
        await KubectlAsync("scale", layout.App, "--replicas=0");
        await KubectlAsync("wait", "--for=delete", "--timeout=55s", "pod", "--selector=app=app");
    }

    public void Kill(ProcessRecord process)
    {
        _killed.Add(process.Name);
        Tell(process, "kill");
    }

    public override void Tell(string command) => Array.ForEach(Running, process => Tell(process, command));

    /// <summary>Keeps the events and the logs of the other pods, and frees the cores for the next run.</summary>
    public async ValueTask DisposeAsync()
    {
        await File.WriteAllTextAsync(Path.Combine(directory, "events.txt"), await KubectlAsync("events"));
        await File.WriteAllTextAsync(Path.Combine(directory, "chirps.log"), await KubectlAsync("logs", "--selector=app!=app", "--prefix", "--tail=-1", "--ignore-errors"));
        await KubectlAsync("delete", "deployments,statefulsets", "--all");
        await KubectlAsync("delete", "pods", "--all", "--grace-period=1");
        _journals.Values.ToList().ForEach(static journal => journal.Dispose());
    }

    protected override void Supervise()
    {
        foreach (var name in Directory.GetFiles(directory, "*.commands").Select(static file => Path.GetFileNameWithoutExtension(file)).Where(name => !_journals.ContainsKey(name)))
        {
            _journals[name] = new JournalReader(FileOf(name, "journal"), name);
            History.Processes.Add(new ProcessRecord(name, Clock.Now));
        }

        foreach (var process in Running)
        {
            // Before the journal, which is then complete.
            var exit = File.Exists(FileOf(process.Name, "exit")) ? File.ReadAllText(FileOf(process.Name, "exit")) : "";
            _journals[process.Name].ReadInto(History);
            if (int.TryParse(exit, CultureInfo.InvariantCulture, out var code))
            {
                (process.Ended, process.Ending, process.ExitCode) = (Clock.Now, EndingOf(process, code), code);
            }
        }
    }

    private Ending EndingOf(ProcessRecord process, int code)
    {
        if (_killed.Contains(process.Name))
        {
            return Ending.Killed;
        }

        if (!History.FaultsDuring(Clock.Now, Clock.Now).Any(fault => fault.Kind == FaultKind.Stop && fault.From >= process.Started))
        {
            return Ending.Exited;
        }

        return code == 0 ? Ending.Stopped : Ending.StoppedBadly;
    }

    private void Tell(ProcessRecord process, string command) => File.AppendAllLines(FileOf(process.Name, "commands"), [command]);

    private string FileOf(string process, string extension) => Path.Combine(directory, $"{process}.{extension}");
}
