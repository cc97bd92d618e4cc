using System.Net;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Tests.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Hosting;

/// <summary>What a kubelet and Prometheus get from the routes in a user's application. They name a pod's address as the host.</summary>
public sealed class ProbeAccessTests : IAsyncLifetime
{
    private const string Pod = "10.1.2.3";

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-probes-").FullName;
    private readonly WarningWatch _warnings = new();
    private WebApplication _app = null!;

    public async Task InitializeAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        _warnings.Watch(builder.Services);
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddChirps(new MeshOptions { Mesh = { NodeId = "shop", ListenAddress = "127.0.0.1:0", DataDirectory = _directory } });
        builder.Services.AddAuthorization();
        _app = builder.Build();
        _app.MapChirps();
        _app.MapChirpsMetrics();
        _app.MapChirps("/guarded").RequireAuthorization(static policy => policy.RequireAssertion(static asked => ((HttpContext)asked.Resource!).Request.Query.ContainsKey("admin")));
        await _app.StartAsync();
        await MeshFixture.Eventually("the node is ready", () => _app.Services.GetRequiredService<MeshNode>().Health().IsReady);
    }

    public async Task DisposeAsync()
    {
        _warnings.BeginTeardown();
        await _app.StopAsync();
        await _app.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task Every_caller_gets_the_status_and_only_those_with_access_get_the_checks()
    {
        Assert.Equal((HttpStatusCode.OK, "ok\n"), await GetAsync("/chirps/healthz", Pod));
        Assert.Equal((HttpStatusCode.OK, "ready\n"), await GetAsync("/chirps/readyz", Pod));
        Assert.Equal((HttpStatusCode.OK, "ready\n"), await GetAsync("/guarded/readyz", "localhost"));
        Assert.StartsWith("ready\n+ loop: ", (await GetAsync("/chirps/readyz", "localhost")).Text, StringComparison.Ordinal);
        Assert.StartsWith("ready\n+ loop: ", (await GetAsync("/guarded/readyz?admin", Pod)).Text, StringComparison.Ordinal);

        await _app.Services.GetRequiredService<IMeshNode>().LeaveAsync();

        Assert.Equal((HttpStatusCode.ServiceUnavailable, "not ready\n"), await GetAsync("/chirps/readyz", Pod));
    }

    [Fact]
    public async Task The_metrics_can_be_opened_without_the_rest()
    {
        Assert.Contains("chirps_node_ready", (await GetAsync("/chirps/metrics", Pod)).Text, StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.Forbidden, (await GetAsync("/chirps/api/members", Pod)).Status);
    }

    private async Task<(HttpStatusCode Status, string Text)> GetAsync(string path, string host)
    {
        using var http = new HttpClient { BaseAddress = new Uri(_app.Urls.First()), DefaultRequestHeaders = { Host = host } };
        using var response = await http.GetAsync(path);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }
}
