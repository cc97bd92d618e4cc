using System.Net;
using System.Text.Json.Nodes;
using Chirps.Dashboard;
using Chirps.Grains;
using Chirps.Node;
using Chirps.Tests.Node;
using DemoTools;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Cluster;

/// <summary>The Orleans dashboard in a user's web application, read through the routes that its page uses.</summary>
public sealed class DashboardTests(DashboardTests.Application application) : IClassFixture<DashboardTests.Application>
{
    private readonly HttpClient _http = application.Http;

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_dead_member_is_shown_with_its_accuser_and_its_key_values()
    {
        var peer = await application.Mesh.StartAsync(application.Mesh.Options("peer", application.Address));
        await peer.SetStateAsync("role", "billing"u8.ToArray());
        await peer.SetStateAsync("icon", new byte[] { 0, 255 });
        await MeshFixture.Eventually("the dashboard shows the key-values", async () => (await StateAsync<NodeGrain>("peer"))?["KeyValues"]?["icon"] is not null);

        await peer.DisposeAsync();
        await MeshFixture.Eventually("the dashboard shows the death", async () => (string?)(await StateAsync<NodeGrain>("peer"))!["State"] == "Dead");

        var state = (await StateAsync<NodeGrain>("peer"))!;
        Assert.Equal("shop", (string?)state["Accuser"]);
        Assert.Equal(peer.Membership.Self.Address.ToString(), (string?)state["Address"]);
        Assert.Equal("""{"role":"billing","icon":"(2 bytes)"}""", state["KeyValues"]!.ToJsonString());
        Assert.StartsWith("Dead since ", (string?)(await StateAsync<MeshGrain>(IMeshGrain.LocalKey))!["peer"], StringComparison.Ordinal);
    }

    [Fact]
    public Task Calls_of_the_mesh_grain_are_counted() => MeshFixture.Eventually("the dashboard has counted a call", async () =>
    {
        await application.Grains.GetGrain<IMeshGrain>(IMeshGrain.LocalKey).Status();
        var methods = await _http.GetFromJsonAsync<JsonObject>($"/dashboard/GrainStats/{typeof(MeshGrain).FullName}");
        return methods!.ContainsKey($"{typeof(MeshGrain).FullName}.{nameof(IMeshGrain.Status)}");
    });

    [Fact]
    public async Task Only_the_dashboard_is_closed_to_requests_from_other_machines()
    {
        using var forwarded = new HttpClient { BaseAddress = _http.BaseAddress, DefaultRequestHeaders = { { "X-Forwarded-For", "192.0.2.1" } } };

        using var local = await _http.GetAsync("/dashboard");
        using var remote = await forwarded.GetAsync("/dashboard/DashboardCounters");

        Assert.Equal("text/html", local.Content.Headers.ContentType?.MediaType);
        Assert.Equal(HttpStatusCode.Forbidden, remote.StatusCode);
        Assert.Equal("shop", await forwarded.GetStringAsync("/"));
    }

    private async Task<JsonNode?> StateAsync<TGrain>(string key)
        => JsonNode.Parse((await _http.GetFromJsonAsync<string>($"/dashboard/GrainState?grainId={key}&grainType={typeof(TGrain).FullName}"))!)!["GetState"];

    public sealed class Application : IAsyncLifetime
    {
        private WebApplication _app = null!;

        public MeshFixture Mesh { get; } = new();

        public HttpClient Http { get; } = new();

        public IGrainFactory Grains => _app.Services.GetRequiredService<IGrainFactory>();

        public string Address => _app.Services.GetRequiredService<IMeshNode>().Membership.Self.Address.ToString();

        public async Task InitializeAsync()
        {
            var builder = WebApplication.CreateSlimBuilder(["--urls=http://127.0.0.1:0", "--hostBuilder:reloadConfigOnChange=false"]);
            builder.Logging.ClearProviders();
            Mesh.Warnings.Watch(builder.Services);
            builder.UseOrleans(silo => silo.UseLocalhostClustering(FreePort.Take(), gatewayPort: 0).AddChirps(Mesh.Options("shop")).AddChirpsDashboard());
            _app = builder.Build();
            _app.MapGet("/", static () => "shop");
            await _app.StartAsync();
            Http.BaseAddress = new Uri(_app.Urls.Single());
        }

        public async Task DisposeAsync()
        {
            Mesh.Warnings.BeginTeardown();
            Http.Dispose();
            await _app.StopAsync();
            await _app.DisposeAsync();
            await Mesh.DisposeAsync();
        }
    }
}
