using Chirps.Faults.Histories;

namespace Chirps.Faults.Checkers;

/// <summary>Certificates by invitation: every node is accepted by all others, with an invitation only on an empty disk. A revoked node never is again.</summary>
internal sealed class CertificateChecker() : Checker("certificates", resumeSeconds: 15)
{
    public const string RevokedNode = "revoked";

    protected override IEnumerable<Finding> Violations(History history)
    {
        // The node was removed before the events began, and tries to return after them.
        return history.Of<Status>()
            .Where(status => status.At >= history.EventsEnded && status.Node != RevokedNode && status.Members.Any(static member => Entry.NodeOf(member) == RevokedNode))
            .DistinctBy(static status => status.Process)
            .Select(static status => new Finding("revoked-admitted", status.At, $"{status.Process} has the revoked node as a member"));
    }

    protected override IEnumerable<string> Tasks(History history) => history.Workers.SelectMany(worker => history.Nodes.Select(node => TaskOf(worker, node)));

    protected override IEnumerable<Success> Successes(History history, double since)
        => history.Of<Sent>()
            .Where(sent => sent.Flow == Flow.Control && sent.Began >= since && sent.Outcome == Outcome.Confirmed)
            .Select(static sent => new Success(TaskOf(sent.Process, sent.To), sent.At));

    private static string TaskOf(string process, string node) => $"{node} accepts the certificate of {process}";
}
