using System.Diagnostics;

namespace Chirps.Benchmarks.Network;

/// <summary>
/// Hosts with a router between them, each a network namespace of this machine, created for one run and removed after it. Nothing in it reaches any other network.
/// </summary>
/// <remarks>Host N has the address 10.77.N.2, and its router 10.77.N.1. Faults use only routes, which every kernel has.</remarks>
public sealed class NetworkLab : IDisposable
{
    private static int _count;

    private readonly string _name = $"chirps{Environment.ProcessId}-{Interlocked.Increment(ref _count)}";
    private readonly HashSet<Host> _hosts = [];

    /// <summary>Creates the router and the first three hosts.</summary>
    /// <exception cref="InvalidOperationException">A command failed. Everything created so far is removed.</exception>
    public NetworkLab()
    {
        try
        {
            Ip($"netns add {_name}");
            Ip($"-n {_name} link set lo up");
            Run("ip", $"netns exec {_name} sh -c", "echo 1 > /proc/sys/net/ipv4/ip_forward");
            Array.ForEach(Enum.GetValues<Host>(), Add);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Why this machine does not support such a lab; <see langword="null"/> when it does.</summary>
    public static string? Missing { get; } = FindMissing();

    /// <summary>Returns an address of a host; without a number, the initial one.</summary>
    public static string Address(Host host, int number = 2) => $"{Net(host)}.{number}";

    /// <summary>Creates a host, unless it exists.</summary>
    /// <param name="host">A number from 1 to 254.</param>
    public void Add(Host host)
    {
        if (!_hosts.Add(host))
        {
            return;
        }

        Ip($"netns add {Name(host)}");
        Ip($"-n {_name} link add {Card(host)} type veth peer name eth0 netns {Name(host)}");
        Ip($"-n {_name} addr add {Net(host)}.1/24 dev {Card(host)}");
        Ip($"-n {_name} link set {Card(host)} up");
        Ip($"-n {Name(host)} link set lo up");
        Ip($"-n {Name(host)} link set eth0 up");
        SetAddress(host, Address(host));
    }

    /// <summary>Returns the start of a command line that runs the rest of it on the router.</summary>
    public IReadOnlyList<string> OnRouter() => ["ip", "netns", "exec", _name];

    /// <summary>Returns the start of a command line that runs the rest of it on a host.</summary>
    public IReadOnlyList<string> On(Host host) => ["ip", "netns", "exec", Name(host)];

    /// <summary>Makes the router drop larger packets between the first two hosts, in both directions.</summary>
    public void SetPathSize(int bytes)
    {
        foreach (var (from, to) in new[] { (Host.One, Host.Two), (Host.Two, Host.One) })
        {
            Ip($"-n {_name} route replace {Net(to)}.0/24 dev {Card(to)} mtu lock {bytes} table {(int)to}");
            Ip($"-n {_name} rule add from {Net(from)}.0/24 to {Net(to)}.0/24 lookup {(int)to}");
        }
    }

    /// <summary>Limits the packet size of the host's own link, which the host is told.</summary>
    public void SetCardSize(Host host, int bytes) => Ip($"-n {Name(host)} link set eth0 mtu {bytes}");

    /// <summary>Drops everything that one host sends to the other; the opposite direction stays open.</summary>
    /// <param name="from">The sending host.</param>
    /// <param name="to">The receiving host.</param>
    /// <param name="protocol">The protocol to drop, for example <c>udp</c>; everything when empty.</param>
    public void Block(Host from, Host to, string protocol = "") => Ip($"-n {_name} rule add {Blocked(from, to, protocol)}");

    /// <summary>Ends a <see cref="Block"/>.</summary>
    /// <param name="from">The sending host.</param>
    /// <param name="to">The receiving host.</param>
    /// <param name="protocol">The dropped protocol.</param>
    public void Unblock(Host from, Host to, string protocol = "") => Ip($"-n {_name} rule del {Blocked(from, to, protocol)}");

    /// <summary>Drops everything that is sent to this UDP port, on all hosts.</summary>
    public void BlockPort(int port) => Ip($"-n {_name} rule add ipproto udp dport {port} blackhole");

    /// <summary>Drops all UDP between all hosts, including hosts that are added later.</summary>
    public void BlockUdp() => Ip($"-n {_name} rule add ipproto udp blackhole");

    /// <summary>Ends <see cref="BlockUdp"/>.</summary>
    public void UnblockUdp() => Ip($"-n {_name} rule del ipproto udp blackhole");

    /// <summary>Sets the address of a host, and removes all others.</summary>
    public void SetAddress(Host host, string address)
    {
        Ip($"-n {Name(host)} addr flush dev eth0 scope global");
        Ip($"-n {Name(host)} addr add {address}/24 dev eth0");
        Ip($"-n {Name(host)} route replace default via {Net(host)}.1");
    }

    /// <summary>Removes the namespaces, and with them their links.</summary>
    public void Dispose()
    {
        foreach (var name in _hosts.Select(Name).Append(_name))
        {
            _ = TryRun("ip", ["netns", "del", name]);
        }
    }

    private static string Blocked(Host from, Host to, string protocol) => $"from {Net(from)}.0/24 to {Net(to)}.0/24{(protocol.Length == 0 ? "" : $" ipproto {protocol}")} blackhole";

    private static string Net(Host host) => $"10.77.{(int)host}";

    private static string Card(Host host) => $"to{(int)host}";

    private static void Ip(string arguments) => Run("ip", arguments);

    private static void Run(string program, string arguments, params string[] last)
    {
        if (TryRun(program, [.. arguments.Split(' '), .. last]) is { } problem)
        {
            throw new InvalidOperationException($"{program} {arguments} {string.Join(' ', last)}: {problem}");
        }
    }

    private static string? TryRun(string program, string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardError = true, RedirectStandardOutput = true })!;
        var problem = process.StandardError.ReadToEnd();
        process.WaitForExit();
        return process.ExitCode == 0 ? null : problem.Trim();
    }

    private static string? FindMissing()
    {
        if (!OperatingSystem.IsLinux() || Environment.UserName != "root")
        {
            return "Only root on Linux can create network namespaces.";
        }

        if (!(Environment.GetEnvironmentVariable("PATH") ?? "").Split(':').Any(folder => File.Exists(Path.Combine(folder, "ip"))))
        {
            return "The program ip is missing (package iproute2).";
        }

        try
        {
            new NetworkLab().Dispose();
            return null;
        }
        catch (InvalidOperationException exception)
        {
            return $"This machine does not allow network namespaces: {exception.Message}";
        }
    }

    private string Name(Host host) => $"{_name}-{(int)host}";
}
