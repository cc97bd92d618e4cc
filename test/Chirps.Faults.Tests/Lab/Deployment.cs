using Chirps.Faults.Checkers;
using Chirps.Faults.Histories;

namespace Chirps.Faults.Lab;

/// <summary>
/// The nodes of one run, managed as an orchestrator would: it starts and stops them, and restarts a process that ends by itself. It records all that in the history.
/// Not thread-safe. Journals are read only while one of its methods waits.
/// </summary>
internal sealed class Deployment(Setup setup, string directory) : Orchestrator(setup), IAsyncDisposable
{
    /// <summary>As <c>docs/operations/deployment.md</c> advises.</summary>
    private const double StopSeconds = 35;

    private const double ReadySeconds = 60;
    private const double RestartSeconds = 1;

    private readonly List<Node> _all = [];
    private readonly List<WorkerProcess> _processes = [];
    private readonly List<ChildProcess> _helpers = [];
    private readonly Stack<IAsyncDisposable> _owned = [];
    private int _added;

    public Network Network { get; } = new();

    public Authority Authority { get; } = new(Path.Combine(directory, "certs"));

    /// <summary>The folder of the run, with journals, logs and disks.</summary>
    public string Directory => directory;

    /// <summary>Settings below <c>Chirps:</c> for all nodes that start from now on.</summary>
    public Dictionary<string, string> Settings { get; } = [];

    /// <summary>The application's own database, in <see cref="Setup.Web"/>.</summary>
    public string? ConnectionString { get; set; }

    /// <summary>Whether the nodes that are added from now on run the last release.</summary>
    public bool AddsReleased { get; set; }

    /// <summary>Chooses the <c>Habits</c> of each process; <see langword="null"/> for none.</summary>
    public Random? Careless { get; set; }

    /// <summary>The nodes that belong to the deployment, oldest first. They are the seeds of each new process.</summary>
    public Node[] Nodes => [.. _all.Where(node => History.Nodes.Contains(node.Name))];

    /// <summary>Adds a node with a new name and machine. The first one signs certificates.</summary>
    public Node Add()
    {
        var node = AddOutsider($"n{++_added}");
        (node.Signs, node.IsReleased) = (History.Nodes.Count == 0, AddsReleased);
        node.Cluster = Nodes.LastOrDefault()?.Cluster ?? node.Cluster;
        History.Nodes.Add(node.Name);
        return node;
    }

    /// <summary>Adds a node that runs no workloads, is no seed, and is not restarted.</summary>
    public Node AddOutsider(string name)
    {
        var node = new Node(name, Network.Add(), directory);
        _all.Add(node);
        return node;
    }

    public void Remove(Node node) => History.Nodes.Remove(node.Name);

    /// <summary>Starts a server or a proxy, which runs until the end.</summary>
    public ChildProcess StartHelper(string name, IEnumerable<string> command, IReadOnlyDictionary<string, string>? environment = null)
    {
        var helper = new ChildProcess(command, Path.Combine(directory, $"{name}.log"), environment);
        _helpers.Add(helper);
        return helper;
    }

    /// <summary>Returns a process of <see cref="StartHelper"/>.</summary>
    public ChildProcess Helper(string name) => _helpers.Single(helper => Path.GetFileNameWithoutExtension(helper.LogFile) == name);

    /// <summary>Keeps a server or a disk until the end.</summary>
    public T Own<T>(T part)
        where T : IAsyncDisposable
    {
        _owned.Push(part);
        return part;
    }

    /// <summary>Returns a part that was passed to <see cref="Own"/>.</summary>
    public T Owned<T>() => _owned.OfType<T>().Single();

    public void Start(Node node) => Start(node, awaitedNodes: 0);

    /// <summary>Starts nodes at the same time, and waits until they are ready.</summary>
    public async Task StartAsync(params Node[] nodes)
    {
        Array.ForEach(nodes, Start);
        await ReadyAsync(nodes);
    }

    /// <summary>Starts the first nodes of an Orleans cluster, whose workloads wait for all nodes before they subscribe.</summary>
    public async Task StartClusterAsync(params Node[] nodes)
    {
        Array.ForEach(nodes, node => Start(node, awaitedNodes: Nodes.Length));
        await ReadyAsync(nodes);
    }

    /// <exception cref="InterruptedException">A node is not ready after a minute.</exception>
    public async Task ReadyAsync(params Node[] nodes)
    {
        if (!await UntilAsync(() => nodes.All(static node => node.IsReady), ReadySeconds))
        {
            var problems = nodes.Where(static node => !node.IsReady).Select(static node => $"{node.Process?.Record.Name} ({node.Process?.Status?.Problem ?? "its host has not started"})");
            throw new InterruptedException($"not ready after {ReadySeconds} s: {string.Join(", ", problems)}");
        }
    }

    /// <summary>Sends SIGTERM to nodes at the same time, and kills those that do not end in time.</summary>
    public async Task StopAsync(params Node[] nodes)
    {
        var running = nodes.Select(static node => node.Process).OfType<WorkerProcess>().ToArray();
        foreach (var process in running)
        {
            process.IsStopping = true;
            process.Child.Terminate();
        }

        await UntilAsync(() => !running.Any(static process => process.IsRunning), StopSeconds);
        Array.ForEach(running, process => End(process, Ending.StoppedBadly));
    }

    public void Kill(Node node)
    {
        node.Process!.IsStopping = true;
        End(node.Process, Ending.Killed);
    }

    /// <summary>Runs the program <c>chirps</c> against a node, on its machine.</summary>
    public static Task<string> CommandAsync(Node node, params string[] arguments)
        => ChildProcess.RunAsync([.. node.Machine.Launcher, .. Programs.Chirps, .. arguments, "--node", $"{node.Url}/chirps"]);

    public override void Tell(string command) => _processes.Where(static process => process.IsRunning).ToList().ForEach(process => process.Child.WriteLine(command));

    public async ValueTask DisposeAsync()
    {
        _processes.ForEach(static process => process.Dispose());
        _helpers.ForEach(static helper => helper.Dispose());
        foreach (var part in _owned)
        {
            await part.DisposeAsync();
        }

        Network.Dispose();
        foreach (var node in _all)
        {
            await node.Disk.UnmountAsync();
        }
    }

    protected override void Supervise()
    {
        foreach (var process in _processes.Where(static process => process.IsRunning))
        {
            if (!process.Child.HasExited)
            {
                process.ReadInto(History);
            }
            else if (_all.Exists(node => node.Process == process && node.FailsToStart))
            {
                process.IsStopping = true;
                End(process, Ending.FailedToStart);
            }
            else if (process.IsStopping)
            {
                End(process, process.Child.ExitCode == 0 ? Ending.Stopped : Ending.StoppedBadly);
            }
            else
            {
                End(process, Ending.Exited);
                History.Faults.Add(new Fault(FaultKind.Kill, process.Record.Node, process.Record.Ended) { Until = process.Record.Ended + RestartSeconds });
            }
        }

        foreach (var node in Nodes.Where(static node => node.Process is { IsStopping: false } process && Clock.Now >= process.Record.Ended + RestartSeconds))
        {
            Start(node);
        }
    }

    private void End(WorkerProcess process, Ending ending)
    {
        if (process.IsRunning)
        {
            process.Child.Kill();
            process.ReadInto(History);
            (process.Record.Ended, process.Record.Ending, process.Record.ExitCode) = (Clock.Now, ending, process.Child.ExitCode);
        }
    }

    private void Start(Node node, int awaitedNodes)
    {
        var name = $"{node.Name}.{History.Processes.Count(process => process.Node == node.Name) + 1}";
        node.Process = new WorkerProcess(name, CommandOf(node, awaitedNodes), directory);
        node.Process.Record.IsReleased = node.IsReleased;
        _processes.Add(node.Process);
        History.Processes.Add(node.Process.Record);
    }

    private Dictionary<string, string> SettingsOf(Node node)
    {
        var settings = new Dictionary<string, string>(Settings) { ["Mesh:NodeId"] = node.Name, ["Mesh:DataDirectory"] = node.Disk.Path };
        if (Setup == Setup.Web)
        {
            settings["Tls:CaSecret"] = Authority.Secret;
            return settings;
        }

        settings["Mesh:ListenAddress"] = node.ListenAddress;
        settings["Mesh:Seeds:Nodes"] = string.Join(',', Nodes.Select(static seed => seed.Address));
        if (node.Signs)
        {
            settings["Tls:CaKeyPath"] = Authority.KeyFile;
        }
        else if (!System.IO.Directory.Exists(Path.Combine(node.Disk.Path, "certificates")))
        {
            settings["Tls:InvitationPath"] = Authority.InvitationFile;
        }

        return settings;
    }

    private IEnumerable<string> CommandOf(Node node, int awaitedNodes)
    {
        var settings = SettingsOf(node);
        return
        [
            .. node.Machine.Launcher,
            .. node.IsReleased ? Programs.ReleasedWorker : Programs.Worker,
            $"--Role={(History.Nodes.Contains(node.Name) ? Setup : "Idle")}",
            $"--Silo={node.SiloAddress}",
            $"--Gateway={node.GatewayAddress}",
            $"--Cluster={node.Cluster}",
            $"--IsLater={History.Faults.Count > 0}",
            $"--AwaitedNodes={awaitedNodes}",
            $"--IsUnlike={node.Name == "n2"}",
            $"--Careless={(History.Nodes.Contains(node.Name) ? Careless?.Next() : null)}",
            $"--FailsToStart={node.FailsToStart}",
            $"--ConnectionStrings:shop={ConnectionString}",
            $"--urls={node.Url}",
            $"--Timed={History.HasTimedLoad}",
            .. settings.Concat(node.Settings).Select(static setting => $"--Chirps:{setting.Key}={setting.Value}"),
        ];
    }
}
