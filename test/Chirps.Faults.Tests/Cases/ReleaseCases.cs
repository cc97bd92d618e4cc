using Chirps.Faults.Lab;
using Chirps.Tests.Postgres;

namespace Chirps.Faults.Cases;

/// <summary>Cases that begin with all nodes on the last release.</summary>
internal static class ReleaseCases
{
    /// <summary>What this machine lacks to run the last release; <see langword="null"/> if it can.</summary>
    public static string? Missing { get; } = File.Exists(Programs.ReleasedWorker[^1]) ? null : "The worker of the last release is missing: test/released/worker.sh builds it.";

    public static IReadOnlyList<FaultCase> All { get; } =
    [
        new("upgrade", static deployment => RestartAllAsync(deployment, isReleased: false)) { PrepareAsync = UseReleaseAsync, Missing = Missing },
        new("rollback", static deployment => GoBackAndForthAsync(deployment, RestartAllAsync)) { PrepareAsync = UseReleaseAsync, Missing = Missing },
        new("temporary-rollback", static deployment => GoBackAndForthAsync(deployment, ReplaceAllAsync))
        {
            PrepareAsync = static deployment => Task.WhenAll(UseReleaseAsync(deployment), TemporaryDiskCases.UseNoLastingDiskAsync(deployment)),
            Missing = Missing,
        },
        new("postgres-rollback", static deployment => GoBackAndForthAsync(deployment, RestartAllAsync))
        {
            PrepareAsync = static deployment => Task.WhenAll(UseReleaseAsync(deployment), PostgresCases.UseServerAsync(deployment)),
            Missing = Missing ?? PostgresServer.Missing,
        },
    ];

    private static Task UseReleaseAsync(Deployment deployment)
    {
        Array.ForEach(deployment.Nodes, static node => node.IsReleased = true);
        return Task.CompletedTask;
    }

    /// <summary>Upgrades, goes back, and upgrades again. Each version works for a while, so that the next one finds what it has stored.</summary>
    private static async Task GoBackAndForthAsync(Deployment deployment, Func<Deployment, bool, Task> deploy)
    {
        await deploy(deployment, false);
        await deployment.ResumedAsync();
        await deploy(deployment, true);
        await deployment.ResumedAsync();
        await deploy(deployment, false);
    }

    private static Task RestartAllAsync(Deployment deployment, bool isReleased) => deployment.RollAsync(node => node.IsReleased = isReleased);

    private static Task ReplaceAllAsync(Deployment deployment, bool isReleased)
    {
        deployment.AddsReleased = isReleased;
        return deployment.ReplaceAllAsync();
    }
}
