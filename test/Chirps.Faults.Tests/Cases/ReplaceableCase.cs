using System.Text.Json;
using Chirps.Benchmarks.Network;
using Chirps.Faults.Checkers;
using Chirps.Faults.Histories;
using Chirps.Faults.Lab;
using Chirps.Tests.Architecture;
using Chirps.Tests.Postgres;

namespace Chirps.Faults.Cases;

/// <summary>The layout of <c>deploy/kubernetes/replaceable</c>, with its settings file. Each process has a new name, address and disk, and knows only the database and the secret.</summary>
internal static class ReplaceableCase
{
    /// <summary>Longer than the delays of the timed messages, so that some become due while no node runs.</summary>
    private const double VacantSeconds = 5;

    /// <summary>Event 7004: clients of SignalR may have missed messages.</summary>
    private const int HubGap = 7004;

    public static FaultCase Case { get; } = new("replaceable", RunAsync)
    {
        PrepareAsync = PrepareAsync,
        Setups = [Setup.Web],
        Missing = PostgresServer.Missing ?? NetworkLab.Missing,
    };

    private static async Task PrepareAsync(Deployment deployment)
    {
        var file = Path.Combine(Repository.Root, "deploy", "kubernetes", "replaceable", "appsettings.Production.json");
        using var settings = JsonDocument.Parse(await File.ReadAllTextAsync(file));
        AddSettings(deployment, "", settings.RootElement.GetProperty("Chirps"));

        var server = deployment.Own(await PostgresServer.StartAsync(PostgresCases.NewPlace(deployment)));
        deployment.ConnectionString = server.ConnectionString;
        deployment.History.StoreHost = null;

        // A worker's client connects at the moment of the join, when the reports of earlier messages still arrive.
        // And the first node counts as joined before it meets those that start with it. The checker of SignalR finds later gaps.
        deployment.History.ExpectedEvents.Add(HubGap);
    }

    private static void AddSettings(Deployment deployment, string prefix, JsonElement section)
    {
        foreach (var setting in section.EnumerateObject())
        {
            if (setting.Value.ValueKind == JsonValueKind.Object)
            {
                AddSettings(deployment, $"{prefix}{setting.Name}:", setting.Value);
            }
            else
            {
                deployment.Settings[prefix + setting.Name] = setting.Value.ToString();
            }
        }
    }

    /// <summary>Planned operations come first, because the checkers excuse more after a failure.</summary>
    private static async Task RunAsync(Deployment deployment)
    {
        await deployment.ReplaceAllAsync();
        await deployment.ResumedAsync();
        await ScaleToZeroAndBackAsync(deployment);
        await deployment.ResumedAsync();
        await LoseAllAsync(deployment);
    }

    private static async Task ScaleToZeroAndBackAsync(Deployment deployment)
    {
        using var fault = deployment.Begin(FaultKind.Stop, null);
        var former = deployment.Nodes;
        Array.ForEach(former, deployment.Remove);
        await deployment.StopAsync(former);
        await deployment.WaitAsync(VacantSeconds);
        await deployment.ScaleUpAsync(former.Length);
    }

    private static async Task LoseAllAsync(Deployment deployment)
    {
        var former = deployment.Nodes;
        var faults = former.Select(node => deployment.Begin(FaultKind.Kill, node)).ToList();
        Array.ForEach(former, deployment.Kill);
        Array.ForEach(former, deployment.Remove);
        await deployment.ScaleUpAsync(former.Length);
        faults.ForEach(static fault => fault.Dispose());
    }
}
