using Chirps.Tests.Architecture;

namespace Chirps.Tests.Operations;

/// <summary>Alert rules and dashboard are valid for Prometheus and only use existing metrics.</summary>
public sealed class DeployTests(ExportedMetrics metrics) : IClassFixture<ExportedMetrics>
{
    [PrometheusFact]
    [Trait("Group", "processes")]
    public async Task The_alert_rules_are_valid()
    {
        var (code, output) = await ExternalProgram.RunAsync("promtool", "", "check", "config", DeployFiles.Configuration);

        Assert.True(code == 0, output);
        Assert.Contains($"{DeployFiles.Alerts().Count} rules found", output, StringComparison.Ordinal);
    }

    [PrometheusFact]
    [Trait("Group", "processes")]
    public async Task Each_alert_fires_when_it_should()
    {
        var (code, output) = await ExternalProgram.RunAsync("promtool", "", "test", "rules", DeployFiles.RulesTest);

        Assert.True(code == 0, output);
        var tests = File.ReadAllText(DeployFiles.RulesTest);
        Assert.All(DeployFiles.Alerts(), alert => Assert.Contains($"alertname: {alert.Alert}\n", tests, StringComparison.Ordinal));
    }

    [Fact]
    public void Every_panel_and_every_alert_uses_exported_metrics()
    {
        var exported = MetricPage.Names(metrics.Text);

        Assert.True(DeployFiles.Dashboard().Count > 40);
        Assert.All(DeployFiles.Dashboard(), panel => Assert.All(DeployFiles.Metrics(panel.Expression), name => Assert.Contains(name, exported)));
        Assert.All(DeployFiles.Alerts(), alert => Assert.All(DeployFiles.Metrics(alert.Expression), name => Assert.Contains(name, exported)));
        Assert.All(DeployFiles.Dashboard(), panel => Assert.NotEmpty(DeployFiles.Metrics(panel.Expression)));
    }

    [Fact]
    public void Every_alert_is_explained()
    {
        var text = File.ReadAllText(Path.Combine(Repository.Root, "docs", "operations", "troubleshooting.md"));

        Assert.All(DeployFiles.Alerts(), alert => Assert.Contains($"| `{alert.Alert}` |", text, StringComparison.Ordinal));
    }
}
