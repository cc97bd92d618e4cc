namespace Chirps.Faults.Lab;

/// <summary>A name with its machine, disk and settings. Changes apply to its next process.</summary>
internal sealed class Node(string name, Machine machine, string directory)
{
    public string Name => name;

    public Machine Machine => machine;

    public Disk Disk { get; } = new(Path.Combine(directory, "disks", name));

    /// <summary>Settings below <c>Chirps:</c> that are not the defaults.</summary>
    public Dictionary<string, string> Settings { get; } = [];

    /// <summary>Whether the node has the key of the authority. All others join with an invitation.</summary>
    public bool Signs { get; set; }

    /// <summary>Whether the node runs the last release.</summary>
    public bool IsReleased { get; set; }

    /// <summary>Whether a service of a careless worker throws at its start.</summary>
    public bool FailsToStart { get; set; }

    /// <summary>The <c>ClusterId</c> of its silo.</summary>
    public string Cluster { get; set; } = "faults";

    /// <summary>The current or last process.</summary>
    public WorkerProcess? Process { get; set; }

    public bool IsReady => Process is { IsRunning: true, IsStopping: false, Status.IsReady: true };

    public string ListenAddress => machine.Endpoint(0);

    /// <summary>The address at which other nodes reach this one.</summary>
    public string Address => Settings.GetValueOrDefault("Mesh:AdvertiseAddress", ListenAddress);

    public string SiloAddress => machine.Endpoint(1);

    public string GatewayAddress => machine.Endpoint(2);

    /// <summary>On loopback, as by default, so commands must run on the node's machine.</summary>
    public string Url => $"http://127.0.0.1:{machine.Ports[3]}";
}
