using Chirps.Faults.Checkers;
using Chirps.Faults.Histories;
using Chirps.Faults.Lab;

namespace Chirps.Faults.Cases;

/// <summary>The course of every run: start, the events of the case, recovery, a time without load, and a stop of all nodes.</summary>
internal static class Trial
{
    /// <summary>How long the revoked node may try to join.</summary>
    private const double IntrusionSeconds = 3;

    public static async Task<History> RunAsync(Run run, string directory)
    {
        await using var deployment = new Deployment(run.Setup, directory);
        var history = deployment.History;
        history.HasTimedLoad = run.Case.HasTimedLoad;
        var revoked = run.Setup == Setup.Mesh ? deployment.AddOutsider(CertificateChecker.RevokedNode) : null;
        try
        {
            await StartAsync(deployment, run.Case, revoked);
            history.EventsBegan = Clock.Now;
            await run.Case.RunAsync(deployment);
        }
        catch (InterruptedException exception)
        {
            history.Interruption = exception.Message;
        }

        history.EventsEnded = Clock.Now;
        await RecoverAsync(deployment);
        await EndLoadAsync(deployment);
        if (revoked is not null)
        {
            await TryToReturnAsync(deployment, revoked);
        }

        using (deployment.Begin(FaultKind.Stop, null))
        {
            await deployment.StopAsync(deployment.Nodes);
        }

        return history;
    }

    private static async Task StartAsync(Deployment deployment, FaultCase one, Node? revoked)
    {
        var nodes = Enumerable.Range(0, one.Nodes).Select(_ => deployment.Add()).ToArray();
        deployment.History.StoreHost = nodes[0].Name;
        await one.PrepareAsync(deployment);
        await deployment.Authority.CreateAsync(nodes[0].Address);
        if (deployment.Setup == Setup.Web)
        {
            await deployment.Authority.ExportAsync();
        }

        await deployment.StartClusterAsync(revoked is null ? nodes : [.. nodes, revoked]);
        if (revoked is not null)
        {
            using var fault = deployment.Begin(FaultKind.Revocation, revoked);
            await deployment.StopAsync(revoked);
            await Deployment.CommandAsync(nodes[0], "certs", "revoke", revoked.Name);
        }

        if (!await deployment.ResumedAsync())
        {
            throw new InterruptedException("the workloads did not begin to work after the first start");
        }
    }

    private static async Task TryToReturnAsync(Deployment deployment, Node revoked)
    {
        using var fault = deployment.Begin(FaultKind.Revocation, revoked);
        deployment.Start(revoked);
        await deployment.UntilAsync(() => revoked.Process is { Status: not null } or { IsRunning: false }, 30);
        await deployment.WaitAsync(IntrusionSeconds);
        await deployment.StopAsync(revoked);
    }

    /// <summary>Waits until all workloads have been steady for a while. One success is not enough: a silo may learn only later that it was declared dead.</summary>
    public static async Task RecoverAsync(Orchestrator deployment)
    {
        var (history, checkers) = (deployment.History, deployment.Setup.Checkers());
        var deadline = Clock.Now + checkers.Max(static checker => checker.ResumeSeconds);
        do
        {
            await deployment.ResumedAsync();
            await deployment.WaitAsync(Checker.SteadySeconds);
            history.LoadEnded = Clock.Now;
        }
        while (Clock.Now < deadline && (AwaitsRestart() || checkers.Any(checker => checker.Stalled(history, history.LoadEnded - Checker.SteadySeconds, history.LoadEnded).Any())));

        // The checkers judge the successor of such a silo, which needs load.
        bool AwaitsRestart() => history.Workers.Any(history.IsAborting);
    }

    public static async Task EndLoadAsync(Orchestrator deployment)
    {
        deployment.Tell(Commands.EndLoad);
        await deployment.WaitAsync(HealthChecker.QuietSeconds);
        foreach (var checker in deployment.Setup.Checkers())
        {
            await deployment.UntilAsync(() => !checker.Unfinished(deployment.History).Any(), deployment.History.LoadEnded + checker.ResumeSeconds - Clock.Now, interval: 0.5);
        }
    }
}
