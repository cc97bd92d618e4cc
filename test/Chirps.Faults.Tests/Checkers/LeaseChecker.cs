using Chirps.Faults.Histories;

namespace Chirps.Faults.Checkers;

/// <summary>Leases have one holder and rising fences. An agreed counter loses no confirmed write, applies none twice, and is never read stale.</summary>
internal sealed class LeaseChecker() : Checker("leases", resumeSeconds: 15)
{
    private const string Leader = "leader";
    private const string LeaderTask = "one node leads";

    protected override IEnumerable<Finding> Violations(History history) => [.. CheckHoldings(history), .. CheckWrites(history), .. StaleReads(history)];

    protected override IEnumerable<string> Tasks(History history) => [LeaderTask, .. history.Workers.Select(TurnOf), .. history.Workers.Select(WriteOf)];

    protected override IEnumerable<Success> Successes(History history, double since) =>
    [
        .. history.Of<Held>().Where(held => held.Lease == Leader && held.At >= since).Select(static held => new Success(LeaderTask, held.At)),
        .. history.Of<Held>().Where(held => held.Lease != Leader && held.Began >= since).Select(static held => new Success(TurnOf(held.Process), held.At)),
        .. history.Of<CounterWritten>().Where(write => write.Began >= since && write.Outcome == Outcome.Confirmed).Select(static write => new Success(WriteOf(write.Process), write.At)),
    ];

    private static string TurnOf(string process) => $"{process} acquires a lease";

    private static string WriteOf(string process) => $"{process} writes a value";

    private static IEnumerable<Finding> CheckWrites(History history)
    {
        var reads = history.Of<CounterRead>();
        var tokensRead = reads.Select(static read => read.Token).ToHashSet();
        var refused = history.Of<CounterWritten>()
            .Where(write => write.Outcome == Outcome.Refused && tokensRead.Contains(write.Token))
            .Select(static write => new Finding("untruthful", write.At, $"the write {write.Token} was refused, but its value was read"));

        // Each count is written once, so all who saw a count saw the same token.
        var confirmed = history.Of<CounterWritten>().Where(static write => write.Outcome == Outcome.Confirmed).Select(static write => (write.Count, write.Token, write.At));
        var conflicts = from count in confirmed.Concat(reads.Select(static read => (read.Count, read.Token, read.At))).GroupBy(static seen => seen.Count)
                        let writes = count.OrderBy(static seen => seen.At).DistinctBy(static seen => seen.Token).ToArray()
                        where writes.Length > 1
                        select new Finding("lost-write", writes[1].At, $"the count {count.Key} was written by both {writes[0].Token} and {writes[1].Token}");
        return refused.Concat(conflicts);
    }

    /// <summary>Finds reads that returned less than some node had read or written before they began.</summary>
    private static IEnumerable<Finding> StaleReads(History history)
    {
        var writes = history.Of<CounterWritten>().Where(static write => write.Outcome == Outcome.Confirmed).Select(static write => (write.At, write.Count));
        var known = new Queue<(double At, long Count)>(writes.Concat(history.Of<CounterRead>().Select(static read => (read.At, read.Count))).Order());
        var highest = 0L;
        foreach (var read in history.Of<CounterRead>().OrderBy(static read => read.Began))
        {
            while (known.Count > 0 && known.Peek().At < read.Began)
            {
                highest = Math.Max(highest, known.Dequeue().Count);
            }

            if (read.Count < highest)
            {
                yield return new Finding("stale-read", read.At, $"{read.Process} read {read.Count} after {highest} was known");
            }
        }
    }

    private IEnumerable<Finding> CheckHoldings(History history)
    {
        // A long holding is recorded repeatedly. Its last entry has the whole interval.
        var holdings = history.Of<Held>().GroupBy(static held => (held.Process, held.Lease, held.Began)).Select(static entries => entries.Last());
        foreach (var lease in holdings.OrderBy(static held => held.Began).GroupBy(static held => held.Lease))
        {
            foreach (var (before, next) in lease.Zip(lease.Skip(1)))
            {
                if (next.Began < before.At)
                {
                    yield return new Finding("two-holders", next.Began, $"{next.Process} got '{lease.Key}' {before.At - next.Began:F3} s before {before.Process} last held it");
                }
                else if (next.Fence <= before.Fence)
                {
                    yield return new Finding("falling-fence", next.Began, $"{next.Process} got '{lease.Key}' with fence {next.Fence} after {before.Process} had {before.Fence}");
                }
                else if (lease.Key == Leader && next.Began >= history.EventsBegan && !Causes(history, before.At, next.Began).Any())
                {
                    yield return new Finding("lost-lease", before.At, $"{before.Process} lost '{lease.Key}' without a fault");
                }
            }
        }
    }
}
