using Chirps.Faults.Histories;

namespace Chirps.Faults.Checkers;

/// <summary>FusionCache: once the faults are over, no process still has an entry that a node has removed, also if that node was cut off then or has died since.</summary>
internal sealed class CacheChecker() : Checker("cache", resumeSeconds: 15)
{
    public override IEnumerable<Finding> Unfinished(History history)
    {
        var lasting = history.Processes.Where(process => process.Ended > history.LoadEnded).Select(static process => process.Name).ToHashSet();
        var evicted = history.Of<CacheEvicted>().Select(static one => (one.Process, one.Owner, one.Slot)).ToHashSet();
        return from loaded in history.Of<CacheLoaded>()
               where lasting.Contains(loaded.Process) && !evicted.Contains((loaded.Process, loaded.Owner, loaded.Slot))
               join removed in history.Of<CacheRemoved>() on (loaded.Owner, loaded.Slot) equals (removed.Node, removed.Slot)
               where loaded.At < removed.Began && !HadTwoProcesses(history, loaded.Node, removed) && !HadTwoProcesses(history, removed.Node, removed)
               select new Finding("stale", removed.At, $"{loaded.Process} still has the entry {loaded.Slot}, which {removed.Process} has removed");
    }

    protected override IEnumerable<Finding> Violations(History history) => [];

    protected override IEnumerable<string> Tasks(History history)
        => from reader in history.Workers
           from owner in history.Workers
           select TaskOf(Entry.NodeOf(owner), reader);

    protected override IEnumerable<Success> Successes(History history, double since)
        => history.Of<CacheEvicted>().Where(one => one.At >= since).Select(static one => new Success(TaskOf(one.Owner, one.Process), one.At));

    /// <summary>Only one of two processes with the same name is a member.</summary>
    private static bool HadTwoProcesses(History history, string node, CacheRemoved removed)
        => history.Processes.Count(process => process.Node == node && process.Started <= removed.Began && removed.Began < process.Ended) > 1;

    private static string TaskOf(string owner, string reader) => $"{owner} evicts an entry of {reader}";
}
