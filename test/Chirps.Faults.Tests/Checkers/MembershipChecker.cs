using Chirps.Faults.Histories;

namespace Chirps.Faults.Checkers;

/// <summary>Membership: a killed node is declared dead in time, no other one ever is, and all nodes reach one view with each other's key-values.</summary>
internal sealed class MembershipChecker() : Checker("membership", resumeSeconds: 10)
{
    /// <summary>The longest detection in the simulation is 2.7 s.</summary>
    private const double DetectionSeconds = 4;

    protected override IEnumerable<Finding> Violations(History history) => FalseDeaths(history).Concat(MissedDeaths(history));

    protected override IEnumerable<string> Tasks(History history) => history.Workers.Select(TaskOf);

    protected override IEnumerable<Success> Successes(History history, double since)
    {
        var workers = history.Workers.ToHashSet();
        return history.Of<Status>().Where(status => status.At >= since && workers.SetEquals(status.Members)).Select(static status => new Success(TaskOf(status.Process), status.At));
    }

    private static string TaskOf(string process) => $"{process} sees exactly the running processes";

    private static IEnumerable<Finding> MissedDeaths(History history)
        => from killed in history.Processes
           where killed.Ending == Ending.Killed
           let deadline = killed.Ended + DetectionSeconds
           where !history.Processes.Exists(next => next.Node == killed.Node && next.Started >= killed.Ended && next.Started <= deadline)
           where history.FaultsDuring(killed.Ended, deadline).All(fault => fault.Node == killed.Node)
           from observer in history.Processes
           where observer.Started < killed.Ended - DetectionSeconds && observer.Ended > deadline
           where !history.Of<DeclaredDead>().Any(death => death.Process == observer.Name && death.Member == killed.Node && death.At >= killed.Ended && death.At <= deadline)
           select new Finding("missed-death", deadline, $"{observer.Name} did not declare {killed.Name} dead within {DetectionSeconds} s");

    /// <summary>A death is true if the member, or the node that reports it, was affected by a failure.</summary>
    private IEnumerable<Finding> FalseDeaths(History history)
        => history.Of<DeclaredDead>()
            .Where(death => !Causes(history, death.At, death.At).Any(fault => !fault.IsGraceful && (fault.Node == death.Member || fault.Node == death.Node)))
            .Select(static death => new Finding("false-death", death.At, $"{death.Process} declared {death.Member} dead"));
}
