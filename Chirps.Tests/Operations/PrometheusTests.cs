using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Chirps.Engine.Membership;
using Chirps.Node;
using DemoTools;

namespace Chirps.Tests.Operations;

/// <summary>A real Prometheus scrapes real nodes.</summary>
[Trait("Group", "processes")]
public sealed class PrometheusTests : IAsyncLifetime
{
    /// <summary>Long enough for several scrapes, one per second, on a busy machine.</summary>
    private static readonly TimeSpan _timeout = TimeSpan.FromMinutes(2);

    private readonly Silos _silos = new();
    private Process? _prometheus;
    private HttpClient? _http;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _http?.Dispose();
        if (_prometheus is { } prometheus)
        {
            prometheus.Kill();
            await prometheus.WaitForExitAsync();
            prometheus.Dispose();
        }

        await _silos.DisposeAsync();
    }

    [PrometheusFact]
    public async Task Exported_metrics_pass_promtool()
    {
        await _silos.StartAsync("a", null, "--Chirps:Swim:Carrier=Udp");
        using var http = new HttpClient();

        var (code, output) = await ExternalProgram.RunAsync("promtool", await http.GetStringAsync($"{_silos.Addresses[0]}/metrics"), "check", "metrics");

        Assert.True(code == 0 && output.Length == 0, output);
    }

    [PrometheusFact]
    public async Task Three_nodes_are_scraped_and_every_panel_of_the_dashboard_has_data()
    {
        await _silos.StartAsync("a");
        await _silos.StartAsync("b");
        await _silos.StartAsync("c");
        using var subscription = _silos.Nodes[1].Subscribe("t");
        for (var sent = 0; sent < 10; sent++)
        {
            await _silos.Nodes[0].SendAsync(MemberId.Parse("b"), default, Profile.Control, "t");
        }

        await ScrapeAsync();

        await Eventually("count(chirps_membership_alive == 3)", values => values is [3]);
        await Eventually("max(chirps_messages_sent_total{profile=\"control\"})", values => values is [10]);
        await Eventually("count(up{job=\"chirps\"} == 1)", values => values is [3]);
        await Eventually("count(rate(swim_pings_sent_total[10s]) > 0)", values => values is [3]);
        foreach (var (_, expression) in DeployFiles.Dashboard())
        {
            var query = expression.Replace("$__rate_interval", "30s", StringComparison.Ordinal).Replace("$instance", ".*", StringComparison.Ordinal);
            await Eventually(query, static values => values.Count > 0);
        }
    }

    private async Task ScrapeAsync()
    {
        var port = FreePort.Take();
        var configuration = Path.Combine(_silos.Directory, "prometheus.yml");
        var targets = string.Join(", ", _silos.Addresses.Select(address => $"\"{new Uri(address).Authority}\""));
        await File.WriteAllTextAsync(
            configuration,
            $"global: {{scrape_interval: 1s, evaluation_interval: 1s}}\nrule_files: [{DeployFiles.Rules}]\nscrape_configs: [{{job_name: chirps, static_configs: [{{targets: [{targets}]}}]}}]\n");
        _prometheus = ExternalProgram.Start(
            "prometheus", $"--config.file={configuration}", $"--storage.tsdb.path={Path.Combine(_silos.Directory, "tsdb")}", $"--web.listen-address=127.0.0.1:{port}", "--log.level=error");
        _prometheus.OutputDataReceived += static (_, _) => { };
        _prometheus.ErrorDataReceived += static (_, _) => { };
        _prometheus.BeginOutputReadLine();
        _prometheus.BeginErrorReadLine();
        _http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}") };
    }

    private async Task Eventually(string query, Func<IReadOnlyList<double>, bool> condition)
    {
        using var timeout = new CancellationTokenSource(_timeout);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        var last = await QueryAsync(query);
        while (!condition(last))
        {
            Assert.False(_prometheus!.HasExited, "prometheus has ended");
            Assert.False(timeout.IsCancellationRequested, $"{query} stayed at [{string.Join(", ", last)}]");
            await timer.WaitForNextTickAsync();
            last = await QueryAsync(query);
        }
    }

    /// <summary>Returns the values of a query; none until the server is up.</summary>
    private async Task<IReadOnlyList<double>> QueryAsync(string query)
    {
        try
        {
            using var answer = JsonDocument.Parse(await _http!.GetStringAsync($"/api/v1/query?query={Uri.EscapeDataString(query)}"));
            return
            [
                .. answer.RootElement.GetProperty("data").GetProperty("result").EnumerateArray()
                    .Select(series => double.Parse(series.GetProperty("value")[1].GetString()!, CultureInfo.InvariantCulture)),
            ];
        }
        catch (HttpRequestException exception) when (exception.StatusCode is null or System.Net.HttpStatusCode.ServiceUnavailable)
        {
            return [];
        }
    }
}
