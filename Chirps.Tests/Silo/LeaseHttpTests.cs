using System.Diagnostics;
using System.Net;
using System.Net.ServerSentEvents;
using System.Text;
using System.Text.Json;
using Chirps.Tests.Node;

namespace Chirps.Tests.Silo;

/// <summary>Leases for clients of the HTTP API. Measured times are lower bounds, which a slow machine cannot break.</summary>
[Trait("Group", "processes")]
public sealed class LeaseHttpTests(LeaseSilo node) : IClassFixture<LeaseSilo>, IDisposable
{
    private readonly string _name = $"job-{Guid.NewGuid()}";
    private readonly HttpClient _http = node.Silo.Silo.Client();

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task A_lease_with_the_longest_name_is_released_when_the_connection_of_a_GET_closes()
    {
        var name = new string('夜', 1000);
        using var hold = await OpenAsync(_http, HttpMethod.Get, $"/api/leases/hold?name={Uri.EscapeDataString(name)}");
        await hold.NextAsync("held");
        await node.HeldAsync(name);

        hold.Dispose();

        await MeshFixture.Eventually("the lease is released", () => node.IsFreeAsync(name));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_lease_of_a_POST_outlasts_its_connection_until_the_client_releases_it()
    {
        using var hold = await OpenAsync(_http, HttpMethod.Post, "/api/leases/hold", new { name = _name, graceMilliseconds = 300_000 });
        var id = (await hold.NextAsync("held")).GetProperty("id").GetGuid();
        Assert.InRange(await LeftAsync(id), TimeSpan.FromMinutes(5), TimeSpan.FromMinutes(7));

        hold.Dispose();
        await MeshFixture.Eventually("the node has noticed it", async () => (await _http.GetAsync($"/api/leases/held?id={id}")).StatusCode == HttpStatusCode.NotFound);

        Assert.False(await node.IsFreeAsync(_name));
        Assert.Equal(HttpStatusCode.OK, (await _http.PostAsJsonAsync("/api/leases/release", new { id })).StatusCode);
        await MeshFixture.Eventually("the lease is released", () => node.IsFreeAsync(_name));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_client_that_waited_for_a_run_is_skipped_even_if_the_run_took_longer_than_the_period()
    {
        var request = new { name = _name, oncePerMilliseconds = 1000 };
        await using var blocker = await node.Leases.AcquireAsync(_name);
        using var first = await OpenAsync(_http, HttpMethod.Post, "/api/leases/hold", request);
        await node.HeldAsync(_name, waiting: 1);
        using var second = await OpenAsync(_http, HttpMethod.Post, "/api/leases/hold", request);
        await node.HeldAsync(_name, waiting: 2);
        await blocker.DisposeAsync();
        var id = (await first.NextAsync("held")).GetProperty("id").GetGuid();
        var running = Stopwatch.StartNew();
        await MeshFixture.Eventually("the period is over", () => running.ElapsedMilliseconds > request.oncePerMilliseconds);

        (await _http.PostAsJsonAsync("/api/leases/release", new { id, completed = true })).EnsureSuccessStatusCode();

        await second.NextAsync("done");
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_client_that_is_revoked_or_falls_silent_keeps_its_lease_for_the_promised_time()
    {
        using var revoked = await OpenAsync(_http, HttpMethod.Get, $"/api/leases/hold?name={_name}");
        using var silent = await OpenAsync(_http, HttpMethod.Post, "/api/leases/hold", new { name = $"{_name}/silent" });
        var (revokedId, silentId) = ((await revoked.NextAsync("held")).GetProperty("id").GetGuid(), (await silent.NextAsync("held")).GetProperty("id").GetGuid());
        var watch = Stopwatch.StartNew();
        TimeSpan[] promised = [await LeftAsync(revokedId), await LeftAsync(silentId)];

        (await _http.PostAsync($"/api/leases/revoke?name={_name}", null)).EnsureSuccessStatusCode();
        var granted = await Task.WhenAll(AcquireAsync(_name), AcquireAsync($"{_name}/silent")).WaitAsync(MeshFixture.WaitTimeout);

        Assert.All(granted.Zip(promised), static pair => Assert.InRange(pair.First, pair.Second, TimeSpan.MaxValue));
        await revoked.NextAsync("lost");
        await silent.NextAsync("lost");

        async Task<TimeSpan> AcquireAsync(string name)
        {
            await using var lease = await node.Leases.AcquireAsync(name);
            return watch.Elapsed;
        }
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_lease_that_is_taken_differs_from_one_of_which_nothing_is_known()
    {
        await using var lease = await node.Leases.AcquireAsync(_name);
        await using var alone = new RunningSilo();
        await alone.StartAsync(
            "--Chirps:Consensus:Voters:0=solo",
            "--Chirps:Consensus:Voters:1=b",
            "--Chirps:Consensus:Voters:2=c",
            "--Chirps:Consensus:LeaseTime=200ms",
            "--Logging:LogLevel:Default=Error");
        using var http = alone.Silo.Client();

        using var taken = await OpenAsync(_http, HttpMethod.Get, $"/api/leases/hold?name={_name}&milliseconds=0");
        using var unknown = await OpenAsync(http, HttpMethod.Get, $"/api/leases/hold?name={_name}&milliseconds=0");

        await taken.NextAsync("busy");
        await unknown.NextAsync("unavailable");
    }

    [Theory]
    [InlineData("hold", "{}", "name: ")]
    [InlineData("hold", """{"name":""}""", "name: ")]
    [InlineData("hold", """{"name":"a","milliseconds":-1}""", "milliseconds: must be between 0 and 2147483647")]
    [InlineData("hold", """{"name":"a","graceMilliseconds":300001}""", "graceMilliseconds: must be between 0 and 300000")]
    [InlineData("hold", """{"name":"a","oncePerMilliseconds":999}""", "oncePerMilliseconds: must be between 1000 and ")]
    [InlineData("release", """{"id":"7"}""", "id: must be a UUID")]
    [InlineData("revoke", "{}", "name: ")]
    [InlineData("revoke?name=", "{}", "name: ")]
    public async Task An_invalid_request_is_refused_with_the_name_of_its_field(string path, string body, string error)
    {
        using var content = new StringContent(body, Encoding.UTF8, "application/json");

        using var response = await _http.PostAsync($"/api/leases/{path}", content);

        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        Assert.StartsWith(error, (await response.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("error").GetString(), StringComparison.Ordinal);
    }

    private static async Task<Hold> OpenAsync(HttpClient http, HttpMethod method, string path, object? body = null)
    {
        using var request = new HttpRequestMessage(method, path) { Content = body is null ? null : JsonContent.Create(body) };
        var response = (await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead)).EnsureSuccessStatusCode();
        var hold = new Hold(response, SseParser.Create(await response.Content.ReadAsStreamAsync()).EnumerateAsync().GetAsyncEnumerator());
        await hold.NextAsync("waiting");
        return hold;
    }

    private async Task<TimeSpan> LeftAsync(Guid id) => TimeSpan.FromMilliseconds((await _http.GetFromJsonAsync<JsonElement>($"/api/leases/held?id={id}")).GetProperty("milliseconds").GetDouble());

    private sealed class Hold(HttpResponseMessage response, IAsyncEnumerator<SseItem<string>> events) : IDisposable
    {
        public async Task<JsonElement> NextAsync(string type)
        {
            Assert.True(await events.MoveNextAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout));
            Assert.Equal(type, events.Current.EventType);
            return JsonSerializer.Deserialize<JsonElement>(events.Current.Data);
        }

        public void Dispose() => response.Dispose();
    }
}
