using Chirps.Faults.Histories;

namespace Chirps.Faults.Checkers;

/// <summary>DistributedLock: every process gets its turn, and no two have a handle that is not lost.</summary>
internal sealed class LockChecker() : Checker("locks", resumeSeconds: 15)
{
    protected override IEnumerable<Finding> Violations(History history)
    {
        var turns = history.Of<Locked>().OrderBy(static turn => turn.Began).ToArray();
        return from pair in turns.Zip(turns.Skip(1))
               where pair.Second.Began < pair.First.At
               select new Finding("two-holders", pair.Second.Began, $"{pair.Second.Process} got the lock {pair.First.At - pair.Second.Began:F3} s before {pair.First.Process} last held it");
    }

    protected override IEnumerable<string> Tasks(History history) => history.Workers.Select(TaskOf);

    protected override IEnumerable<Success> Successes(History history, double since)
        => history.Of<Locked>().Where(turn => turn.Began >= since).Select(static turn => new Success(TaskOf(turn.Process), turn.At));

    private static string TaskOf(string process) => $"{process} acquires the lock";
}
