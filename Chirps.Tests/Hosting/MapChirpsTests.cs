using System.Net;
using System.Text.Json.Nodes;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Silo.Commands;
using Chirps.Tests.Node;
using Chirps.Tests.Silo;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Hosting;

/// <summary>The HTTP API in a user's application, with other settings than in the program <c>chirps</c>.</summary>
public sealed class MapChirpsTests : IAsyncLifetime
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-map-").FullName;
    private readonly WarningWatch _warnings = new();
    private WebApplication _app = null!;
    private string _address = "";

    public async Task InitializeAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        _warnings.Watch(builder.Services);
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        var options = new MeshOptions();
        (options.Mesh.NodeId, options.Mesh.ListenAddress, options.Mesh.DataDirectory) = ("shop", "127.0.0.1:0", _directory);
        builder.Services.AddChirps(options);
        builder.Services.Configure<HostOptions>(static host => host.ShutdownTimeout = Timeout.InfiniteTimeSpan); // a stop that waits for a request never ends
        builder.Services.AddHealthChecks().AddChirps();
        builder.Services.ConfigureHttpJsonOptions(json => json.SerializerOptions.PropertyNamingPolicy = System.Text.Json.JsonNamingPolicy.SnakeCaseUpper);
        _app = builder.Build();
        _app.MapGet("/", () => "the shop");
        _app.MapHealthChecks("/healthz");
        _app.MapChirps();
        _app.MapChirps("/open").AllowAnonymous();
        await _app.StartAsync();
        _address = _app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First();
    }

    public async Task DisposeAsync()
    {
        _warnings.BeginTeardown();
        await _app.StopAsync();
        await _app.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Theory]
    [InlineData("events")]
    [InlineData("state/events")]
    [InlineData("subscribe?topic=orders")]
    [InlineData("subscribe?topic=orders&counts=true")]
    public async Task An_open_stream_ends_cleanly_when_the_host_stops(string path)
    {
        using var http = new HttpClient();
        using var response = await http.GetAsync(new Uri($"{_address}/chirps/api/{path}"), HttpCompletionOption.ResponseHeadersRead);
        using var reader = new StreamReader(await response.Content.ReadAsStreamAsync());
        Assert.StartsWith("event: ", await reader.ReadLineAsync(), StringComparison.Ordinal);

        var stopping = _app.StopAsync();

        await reader.ReadToEndAsync().WaitAsync(MeshFixture.WaitTimeout);
        await stopping.WaitAsync(MeshFixture.WaitTimeout);
    }

    [Fact]
    public async Task Metrics_are_JSON_for_a_request_that_asks_for_it()
    {
        using var http = new HttpClient { BaseAddress = new Uri(_address), DefaultRequestHeaders = { { "Accept", "application/json" } } };

        using var response = await http.GetAsync("/chirps/metrics");

        var metrics = JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
        Assert.Equal(("application/json", "Accept"), (response.Content.Headers.ContentType?.MediaType, Assert.Single(response.Headers.Vary)));
        Assert.Equal("counter", (string?)metrics["chirps_messages_sent_total"]!["type"]);
        Assert.Contains(metrics["chirps_messages_sent_total"]!["samples"]!.AsArray(), static sample => (string?)sample!["labels"]!["profile"] == "control");
    }

    [Fact]
    public async Task The_command_works_with_a_users_host()
    {
        await MeshFixture.Eventually("the node is ready", async () => (await Type("status")).Code == ExitCode.Ok);
        var heard = new Following(["subscribe", "orders", "--json", "--count", "1", "--node", $"{_address}/chirps"]);
        await heard.Begun;

        var members = await Type("members");
        var sent = await Type("send", "shop", "hello", "-t", "orders");
        var mistake = await Type("state", "set", "", "x");

        Assert.StartsWith("shop*  Alive", members.Lines[1], StringComparison.Ordinal);
        Assert.StartsWith("Delivered in ", sent.Output, StringComparison.Ordinal);
        Assert.Equal((ExitCode.Usage, "chirps: key: must have 1 to 255 bytes"), (mistake.Code, mistake.ErrorLine));
        Assert.Equal(ExitCode.Ok, await heard.Ended);
        Assert.Contains("\"text\":\"hello\"", heard.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_hosts_routes_stay_and_the_page_is_served_below_the_prefix()
    {
        using var http = new HttpClient { BaseAddress = new Uri(_address) };

        Assert.Equal("the shop", await http.GetStringAsync("/"));
        Assert.Contains("""src="page/main.js""", await http.GetStringAsync("/chirps"), StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync("/chirps/page/main.js")).StatusCode);
        Assert.Contains("chirps_", await http.GetStringAsync("/chirps/metrics"), StringComparison.Ordinal);
        await using var live = await http.GetStreamAsync("/chirps/api/live");
        using var reader = new StreamReader(live);
        await MeshFixture.Eventually("a snapshot comes", async () => (await reader.ReadLineAsync())?.Contains("\"id\":\"shop\"", StringComparison.Ordinal) == true);
    }

    [Theory]
    [InlineData("/chirps/api/members", "shop.example", null, HttpStatusCode.Forbidden)]
    [InlineData("/chirps/metrics", "shop.example", null, HttpStatusCode.Forbidden)]
    [InlineData("/open/api/members", "shop.example", null, HttpStatusCode.OK)]
    [InlineData("/open/api/members", "shop.example", "http://evil.example", HttpStatusCode.Forbidden)]
    [InlineData("/chirps/api/members", "localhost", null, HttpStatusCode.OK)]
    public async Task Requests_from_other_machines_need_the_authorization_of_the_host(string path, string host, string? origin, HttpStatusCode expected)
    {
        using var http = new HttpClient();
        using var request = new HttpRequestMessage(HttpMethod.Get, _address + path) { Headers = { Host = host } };
        if (origin is not null)
        {
            request.Headers.Add("Origin", origin);
        }

        Assert.Equal(expected, (await http.SendAsync(request)).StatusCode);
    }

    [Fact]
    [Expects("Microsoft.Extensions.Diagnostics.HealthChecks.DefaultHealthCheckService")]
    public async Task The_health_check_says_why_the_node_is_not_ready()
    {
        var checks = _app.Services.GetRequiredService<HealthCheckService>();
        await MeshFixture.Eventually("the node is ready", async () => (await checks.CheckHealthAsync()).Status == HealthStatus.Healthy);

        await _app.Services.GetRequiredService<IMeshNode>().LeaveAsync();

        var entry = (await checks.CheckHealthAsync()).Entries["chirps"];
        Assert.Equal(HealthStatus.Unhealthy, entry.Status);
        Assert.Contains("joined: the node is leaving or has left", entry.Description, StringComparison.Ordinal);
    }

    [Fact]
    public void MapChirps_without_a_node_is_an_error()
        => Assert.Contains("AddChirps", Assert.Throws<InvalidOperationException>(() => WebApplication.CreateSlimBuilder().Build().MapChirps()).Message, StringComparison.Ordinal);

    private Task<Typed> Type(params string[] arguments) => RunningSilo.TypeAsync(CancellationToken.None, [.. arguments, "--node", $"{_address}/chirps"]);
}
