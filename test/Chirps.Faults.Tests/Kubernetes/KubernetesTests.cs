using Chirps.Faults.Cases;
using Chirps.Faults.Histories;
using Chirps.Faults.Lab;
using Chirps.Tests;

namespace Chirps.Faults.Kubernetes;

/// <summary>The manifests on a real cluster. Each layout is one run, in which its cases follow each other under load.</summary>
[Trait("Group", "kubernetes")]
[NeedsCluster]
[Collection(nameof(KubernetesTests))]
public sealed class KubernetesTests(Cluster cluster)
{
    private static readonly string _names = Environment.GetEnvironmentVariable(Selection.CaseVariable) ?? "";

    public static TheoryData<string> Layouts()
    {
        if (_names.Split(',').FirstOrDefault(static name => Layout.All.All(layout => PodCase.Selected(layout, name).Length == 0)) is { } unknown)
        {
            var (layouts, cases) = (string.Join(", ", Layout.All.Select(static one => one.Name)), string.Join(", ", PodCase.All.Select(static one => one.Name)));
            throw new ArgumentException($"There is no case '{unknown}'. Name a layout ({layouts}), a case ({cases}, all), or LAYOUT/CASE.");
        }

        return [.. Layout.All.Where(static layout => PodCase.Selected(layout, _names).Length > 0).Select(static layout => layout.Name)];
    }

    [Theory]
    [MemberData(nameof(Layouts))]
    public async Task The_workloads_keep_their_promises_in_pods(string name)
    {
        var (layout, run) = (Layout.All.Single(one => one.Name == name), $"kubernetes/{name}");
        await cluster.StartAsync();

        var report = await Suite.RunAsync(run, async directory => new Report(run, layout.Setup, [], await RunAsync(layout, directory)));

        Assert.True(report.Cells.All(static cell => cell.Failures.Length == 0), $"{report}\nJournals and logs: {Suite.DirectoryOf(run)}\nRepeat: ./chirps test kubernetes --case {name}");
    }

    private static async Task<History> RunAsync(Layout layout, string directory)
    {
        await using var pods = new Pods(layout, directory);
        var history = pods.History;
        history.StoreHost = layout.StoreHost;
        try
        {
            await StepAsync(pods, "the first start", static pods => pods.ApplyAsync());
            history.EventsBegan = Clock.Now;
            foreach (var one in PodCase.Selected(layout, _names))
            {
                await StepAsync(pods, one.Name, one.RunAsync);
            }
        }
        catch (InterruptedException exception)
        {
            history.Interruption = exception.Message;
        }

        await Trial.RecoverAsync(pods);
        await Trial.EndLoadAsync(pods);
        using var stop = pods.Begin(FaultKind.Stop, null);
        await pods.StopAsync();
        return history;
    }

    private static async Task StepAsync(Pods pods, string name, Func<Pods, Task> step)
    {
        try
        {
            await step(pods);
        }
        catch (InterruptedException exception)
        {
            throw new InterruptedException($"{name}: {exception.Message}");
        }
        finally
        {
            pods.History.EventsEnded = Clock.Now;
        }

        if (!await pods.ResumedAsync())
        {
            throw new InterruptedException($"{name}: the workloads did not resume in time");
        }
    }

    /// <summary>The cluster needs all cores, so no other test runs beside it.</summary>
    [CollectionDefinition(nameof(KubernetesTests), DisableParallelization = true)]
    public sealed class OneCluster : ICollectionFixture<Cluster>;

    private sealed class NeedsClusterAttribute : RequirementAttribute
    {
        public override string? Missing => Cluster.Missing;
    }
}
