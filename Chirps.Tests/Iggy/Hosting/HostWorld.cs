using Chirps.Engine.Time;
using Chirps.Node;
using Chirps.Simulation;

namespace Chirps.Tests.Iggy.Hosting;

/// <summary>A rule that the nodes of a world break on purpose, to show that its checks notice.</summary>
public enum Flaw
{
    None,

    /// <summary>A former host does not record who has its store, and keeps its copy.</summary>
    ForgetsMove,

    /// <summary>A node stops without waiting for a move.</summary>
    StopsAtOnce,

    /// <summary>Every node with a lasting disk counts as qualified.</summary>
    TrustsVisitors,

    /// <summary>Hosts do not see each other.</summary>
    IgnoresRivals,

    /// <summary>A handover copies no message.</summary>
    HandsOverNothing,
}

/// <summary>Machines whose processes run <see cref="Chirps.Iggy.Hosting.Core.HostCore"/>, with one channel, its publishers and one reader. Time passes in ticks.</summary>
internal sealed class HostWorld(ulong seed, Flaw flaw = Flaw.None)
{
    public static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(250);

    /// <summary>Instead of an hour.</summary>
    public static readonly TimeSpan ForgetAfter = TimeSpan.FromSeconds(90);

    private readonly List<string> _trace = [];
    private readonly HashSet<int> _unprocessed = [];

    /// <summary>The messages that were on a disk when a fault destroyed it, or whose loss a node has logged.</summary>
    private readonly HashSet<int> _explained = [];

    /// <summary>The furthest progress in each store, whichever copy had it.</summary>
    private readonly Dictionary<ulong, int> _progress = [];

    private int _confirmed;

    public SeededRandom Random { get; } = new(seed);

    public Flaw Flaw => flaw;

    public MeshInstant Now { get; private set; } = new(1);

    public DateTimeOffset Time => new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero) + (Now - MeshInstant.Zero);

    public List<SimulatedMachine> Machines { get; } = [];

    public SimulatedHost[] Running => [.. Machines.Select(static machine => machine.Process).OfType<SimulatedHost>()];

    /// <summary>The machines that the network cuts off from the others.</summary>
    public HashSet<SimulatedMachine> Apart { get; } = [];

    /// <summary>Whether a node may serve an older copy of a store: an operator has given up a host, or the newest copy was destroyed.</summary>
    public bool MayGoBack { get; set; }

    /// <summary>How often the reader has got a message again.</summary>
    public int Repeats { get; private set; }

    public bool HasLostAny => _unprocessed.Count > 0;

    public string Trace => string.Join('\n', _trace.TakeLast(120));

    /// <summary>The process that the whole mesh uses, if no other one has a server.</summary>
    public SimulatedHost? OnlyHost
    {
        get
        {
            var running = Running;
            var isCalm = Array.TrueForAll(running, static process => !process.IsStopping);
            return isCalm && running.Where(static process => process.Core.Offer is not null).ToArray() is [{ IsAtRest: true } host] && running.All(one => one.Server == host) ? host : null;
        }
    }

    public void Record(string text) => _trace.Add($"{(Now - MeshInstant.Zero).TotalSeconds,7:F2} {text}");

    public bool Connects(SimulatedHost one, SimulatedHost other) => one.IsRunning && other.IsRunning && Apart.Contains(one.Machine) == Apart.Contains(other.Machine);

    public SimulatedMachine Add(DiskKind disk, bool isVisitor = false)
    {
        Machines.Add(new SimulatedMachine(this, Machines.Count, disk, isVisitor));
        return Machines[^1];
    }

    public void RunFor(TimeSpan time)
    {
        for (var end = Now + time; Now < end;)
        {
            Advance(publishes: true);
        }
    }

    /// <summary>Runs until all use one host, and its reader has finished.</summary>
    public SimulatedHost? TrySettle(TimeSpan longest)
    {
        var (end, calmSince) = (Now + longest, Now);
        while (Now < end)
        {
            Advance(publishes: false);
            if (OnlyHost is not { Machine.Store.Unread.Count: 0 } host)
            {
                calmSince = Now;
            }
            else if (Now - calmSince > TimeSpan.FromSeconds(12))
            {
                return host;
            }
        }

        return null;
    }

    /// <summary>Ends all faults, and checks that one host remains and that no message has vanished without an explanation.</summary>
    public SimulatedHost Settle()
    {
        Record("the faults end");
        Apart.Clear();
        while (Array.Exists(Running, static process => process.IsStopping))
        {
            Advance(publishes: false);
        }

        Machines.FindAll(static machine => machine is { Process: null, IsGone: false }).ForEach(static machine => machine.Start());
        while (Running.Length < 2)
        {
            Add(DiskKind.Temporary).Start();
        }

        var host = TrySettle(2 * ForgetAfter);
        if (host is null && Machines.Exists(static machine => machine.HasLostDisk))
        {
            // A node that has given its store to a lost one waits for an operator.
            Random.Pick<SimulatedHost>(Running).TakeOver();
            host = TrySettle(ForgetAfter);
        }

        return _unprocessed.Except(_explained).ToArray() switch
        {
            _ when host is null => throw new InvariantException("a calm mesh does not end with one host"),
            [] => host,
            var vanished => throw new InvariantException($"confirmed messages have vanished without a report: {string.Join(' ', vanished)}"),
        };
    }

    /// <summary>Records that the unread messages of a store are lost for a known reason.</summary>
    public void Explain(SimulatedStore? store) => _explained.UnionWith(store?.Unread ?? []);

    private void Advance(bool publishes)
    {
        Now += Tick;
        var running = Running;
        Random.Shuffle(running.AsSpan());
        foreach (var process in running)
        {
            // Key-values take a few ticks to arrive, in any order.
            foreach (var other in running.Where(other => other != process && Connects(process, other) && Random.Next(4) > 0))
            {
                process.View.Hear(other.View);
            }

            process.Act();
        }

        if (running.Length > 0 && publishes && Random.Pick<SimulatedHost>(running).Server is { } server)
        {
            _unprocessed.Add(++_confirmed);
            server.Machine.Store!.Messages.Add(_confirmed);
        }

        if (running.Length > 0 && (!publishes || Random.Next(3) > 0) && Random.Pick<SimulatedHost>(running).Server is { } read)
        {
            Read(read, count: publishes ? 1 : int.MaxValue);
        }
    }

    private void Read(SimulatedHost host, int count)
    {
        var store = host.Machine.Store!;
        if (store.Progress < _progress.GetValueOrDefault(store.Id) && !MayGoBack)
        {
            throw new InvariantException($"the progress of store {store.Id} goes back on {host.Machine.Name}");
        }

        foreach (var message in store.Unread.Take(count))
        {
            Repeats += _unprocessed.Remove(message) ? 0 : 1;
            store.Progress++;
        }

        _progress[store.Id] = store.Progress;
    }
}
