using Chirps.Benchmarks.Network;
using DemoTools;

namespace Chirps.Faults.Lab;

/// <summary>Where one node or server runs.</summary>
/// <param name="Host">Its number.</param>
/// <param name="Address">Its IP address.</param>
/// <param name="Launcher">The start of a command line that runs the rest there.</param>
/// <param name="Ports">Free ports, as many as a node needs.</param>
internal sealed record Machine(Host Host, string Address, IReadOnlyList<string> Launcher, IReadOnlyList<int> Ports)
{
    public string Endpoint(int index) => $"{Address}:{Ports[index]}";
}

/// <summary>Gives each machine a network namespace, or without root its own ports on loopback.</summary>
internal sealed class Network : IDisposable
{
    private const int PortCount = 5;

    private readonly NetworkLab? _lab = NetworkLab.Missing is null ? new NetworkLab() : null;
    private readonly List<Machine> _machines = [];

    /// <summary>The namespaces. Only cases that declare their need of them may use this.</summary>
    public NetworkLab Lab => _lab ?? throw new InvalidOperationException(NetworkLab.Missing);

    public Machine Add()
    {
        var host = (Host)(_machines.Count + 1);
        _lab?.Add(host);
        var machine = _lab is null
            ? new Machine(host, "127.0.0.1", [], [.. Enumerable.Range(0, PortCount).Select(static _ => FreePort.Take())])
            : new Machine(host, NetworkLab.Address(host), _lab.On(host), [.. Enumerable.Range(12_000, PortCount)]);
        _machines.Add(machine);
        return machine;
    }

    public Machine At(string address) => _machines.Single(machine => machine.Address == address);

    public void Dispose() => _lab?.Dispose();
}
