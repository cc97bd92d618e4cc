using Chirps.Faults.Histories;
using Chirps.Faults.Lab;
using Chirps.Tests;
using Chirps.Tests.Postgres;

namespace Chirps.Faults.Cases;

/// <summary>Random sequences with workers that have <c>Habits</c>. Every second event is one of an ordinary week of deployments.</summary>
internal static class CarelessCases
{
    public const string Embedded = "careless";
    public const string Postgres = "careless-postgres";

    private const double FailSeconds = 60;
    private const double VisitSeconds = 3;

    private static readonly Happening[] _week =
    [
        new("blocked-pool", BlockPoolAsync),
        new("failed-start", FailStartAsync),
        new("visitor", static (deployment, _) => VisitAsync(deployment)),
        new("rollback", static (deployment, _) => RollBackAsync(deployment), ReleaseCases.Missing),
    ];

    /// <summary>The embedded store would end with the blue nodes.</summary>
    private static readonly Happening[] _withPostgres =
    [
        new("blue-green", static (deployment, _) => BlueGreenAsync(deployment)),
        new("postgres-failover", static (deployment, _) => FailOverAsync(deployment)),
    ];

    public static FaultCase? Find(string name)
        => new[] { Embedded, Postgres }.Select(kind => RandomCases.SeedOf(name, $"{kind}-") is { } seed ? Of(kind, seed) : null).FirstOrDefault(static one => one is not null);

    public static FaultCase Of(string kind, int seed)
    {
        var sequence = RandomCases.Of($"{kind}-", seed, kind == Postgres ? [.. _week, .. _withPostgres] : _week, RandomCases.Events);
        return sequence with { PrepareAsync = PrepareAsync, Missing = kind == Postgres ? PostgresServer.Missing : null };

        Task PrepareAsync(Deployment deployment)
        {
            deployment.Careless = new Random(seed);
            deployment.History.ExpectedEvents.Add(LogEvent.StopOverdue);
            return kind == Postgres ? PostgresCases.UseClusterAsync(deployment, []) : Task.CompletedTask;
        }
    }

    /// <summary>Work may wait and be repeated, but no node may be declared dead.</summary>
    private static async Task BlockPoolAsync(Deployment deployment, Node node)
    {
        using var fault = deployment.Begin(FaultKind.Freeze, null);
        node.Process!.Child.WriteLine(Commands.BlockPool);
        await deployment.WaitAsync(Commands.BlockPoolSeconds);
    }

    private static async Task FailStartAsync(Deployment deployment, Node node)
    {
        using var stop = deployment.Begin(FaultKind.Stop, node);
        await deployment.StopAsync(node);
        using var crash = deployment.Begin(FaultKind.Kill, node);
        node.FailsToStart = true;
        deployment.Start(node);
        if (!await deployment.UntilAsync(() => !node.Process!.IsRunning, FailSeconds))
        {
            throw new InterruptedException($"{node.Name} still runs {FailSeconds} s after a start that fails");
        }

        node.FailsToStart = false;
        await deployment.StartAsync(node);
    }

    /// <summary>A maintenance job joins with a lasting disk, and never returns.</summary>
    private static async Task VisitAsync(Deployment deployment)
    {
        var visitor = deployment.AddOutsider($"visitor{deployment.History.Processes.Count}");
        using var join = deployment.Begin(FaultKind.Join, null);
        using var fault = deployment.Begin(FaultKind.Stop, visitor);
        await deployment.StartAsync(visitor);
        await deployment.WaitAsync(VisitSeconds);
        await deployment.StopAsync(visitor);
    }

    /// <summary>With two nodes of each color, because six workers and three databases overload two cores.</summary>
    private static async Task BlueGreenAsync(Deployment deployment)
    {
        using var joins = deployment.Begin(FaultKind.Join, null);
        await deployment.RemoveAsync(deployment.Nodes[^1]);
        await deployment.BlueGreenAsync();
        await deployment.ScaleUpAsync(1);
    }

    private static async Task RollBackAsync(Deployment deployment)
    {
        await deployment.RollAsync(static node => node.IsReleased = true);
        await deployment.ResumedAsync();
        await deployment.RollAsync(static node => node.IsReleased = false);
    }

    /// <summary>The failover is timed. A silo that the previous event has cut off ends only seconds later, and its restart would count too.</summary>
    private static async Task FailOverAsync(Deployment deployment)
    {
        await deployment.ResumedAsync();
        await PostgresCases.CauseAsync(deployment, PrimaryFault.Crash);
    }
}
