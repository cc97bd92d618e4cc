using System.Collections;

namespace Chirps.Faults.Histories;

/// <summary>Everything that a checker knows of a run: the journals of the workers, and what the suite did to them. Times are those of <see cref="Clock"/>.</summary>
internal sealed class History
{
    public const int OrleansFatalError = 100002;

    private readonly Dictionary<Type, IList> _entries = [];

    public List<ProcessRecord> Processes { get; } = [];

    public List<Fault> Faults { get; } = [];

    /// <summary>The nodes that belong to the deployment, oldest first. Removed nodes are not in it.</summary>
    public List<string> Nodes { get; } = [];

    /// <summary>The node that hosts the embedded server; <see langword="null"/> if the server runs outside of the mesh.</summary>
    public string? StoreHost { get; set; }

    /// <summary>Whether the nodes that are removed must send their queued messages first, as those with a temporary disk do.</summary>
    public bool RemovedNodesEmptyOutboxes { get; set; }

    /// <summary>Whether the workers publish delayed and recurring messages.</summary>
    public bool HasTimedLoad { get; set; }

    /// <summary>Log events that the case expects at any time, because it leaves their cause in place.</summary>
    public HashSet<int> ExpectedEvents { get; } = [];

    /// <summary>Why the events could not be completed, for example because a node did not become ready.</summary>
    public string? Interruption { get; set; }

    /// <summary>When the first event began. All workloads had worked before.</summary>
    public double EventsBegan { get; set; }

    public double EventsEnded { get; set; } = double.PositiveInfinity;

    public double LoadEnded { get; set; } = double.PositiveInfinity;

    /// <summary>The last process of each of <see cref="Nodes"/>.</summary>
    public IEnumerable<string> Workers => Nodes.Select(node => Processes.FindLast(process => process.Node == node)?.Name ?? node);

    /// <summary>Returns the entries of a type. Those of one process are in order.</summary>
    public IReadOnlyList<T> Of<T>()
        where T : Entry => _entries.TryGetValue(typeof(T), out var list) ? (List<T>)list : [];

    public void Add(Entry entry)
    {
        if (!_entries.TryGetValue(entry.GetType(), out var list))
        {
            _entries[entry.GetType()] = list = (IList)Activator.CreateInstance(typeof(List<>).MakeGenericType(entry.GetType()))!;
        }

        list.Add(entry);
    }

    /// <summary>Whether a silo has learned that it was declared dead. It works for two more seconds, and then aborts its process.</summary>
    public bool IsAborting(string process) => Of<Logged>().Any(line => line.EventId == OrleansFatalError && line.Process == process);

    /// <summary>Returns the faults that were in effect at some time between two instants.</summary>
    public IEnumerable<Fault> FaultsDuring(double from, double until) => Faults.Where(fault => fault.From <= until && from <= fault.Until);
}
