using System.Net;
using Chirps.Tests.Node;

namespace Chirps.Tests.Silo;

/// <summary><c>chirps dead</c> and its HTTP routes, on a silo with three dead letters.</summary>
[Trait("Group", "processes")]
[Expects(LogEvent.ConsumerGaveUp)]
public sealed class DeadCommandTests : IAsyncLifetime
{
    private readonly RunningSilo _silo = new();
    private FailedOrders _orders = null!;

    public async Task InitializeAsync()
    {
        await _silo.StartAsync("--Logging:LogLevel:Default=Warning", "--Chirps:Mesh:Disk=Lasting");
        _orders = new FailedOrders(_silo.Silo);
        await _orders.FailAsync("tea", "milk\u001b[2J", "jam");
    }

    public async Task DisposeAsync()
    {
        await _orders.DisposeAsync();
        await _silo.DisposeAsync();
    }

    [Fact]
    public async Task An_operator_finds_reads_resends_and_discards_dead_letters()
    {
        await MeshFixture.Eventually("the status says it", async () => await _silo.RunAsync("status") is { Code: 0 } status
            && status.Lines[0].TrimEnd() == "Ready, but dead letters: 3 wait in orders.dead.");
        Assert.Matches(@"orders\.dead +3 ", (await _silo.RunAsync("dead", "list")).Lines[1]);
        var line = (await _silo.RunAsync("dead", "list", "orders", "--error", "milk")).Lines[1];
        Assert.Matches("billing +customer-1 +1 +System.InvalidOperationException: cannot charge milk", line);
        var id = line.Split(' ')[0];

        var shown = (await _silo.RunAsync("dead", "show", "orders", id)).Output;
        Assert.Matches(@"(?s)content +milk \[2J.* at Chirps\.", shown);
        Assert.DoesNotContain('\u001b', shown);

        Assert.Equal("Discarded 1 dead letter.", (await _silo.RunAsync("dead", "discard", "orders", id)).Output.TrimEnd());
        Assert.Equal(1, (await _silo.RunAsync("dead", "resend", "orders", id)).Code);
        Assert.Equal("Resent 1 dead letter.", (await _silo.RunAsync("dead", "resend", "orders.dead", "--key", "customer-2")).Output.TrimEnd());
        await MeshFixture.Eventually("it is handled", () => _orders.Handled.SequenceEqual(["jam"]));
        Assert.Equal(1, (await _silo.RunAsync("dead", "discard", "orders", "--all", "--yes", "--json")).Json.GetProperty("letters").GetInt32());
        Assert.Equal("No dead letter waits.", (await _silo.RunAsync("dead", "list")).Output.TrimEnd());
    }

    [Fact]
    public async Task A_request_that_could_change_more_than_was_meant_changes_nothing()
    {
        using var http = _silo.Silo.Client();
        using var foreign = new HttpRequestMessage(HttpMethod.Post, "/api/dead/discard?channel=orders.dead&all=true") { Headers = { { "Origin", "https://other.example" } } };
        string[] queries = ["", "&limit=2", "&id=", "&id=7", "&error=", "&all=true&key=customer-1", "&all=true&raeder=shipping", "&all=true&limit=0"];

        var answers = await Task.WhenAll(queries.Select(query => http.PostAsync($"/api/dead/discard?channel=orders.dead{query}", null)));

        Assert.All(answers, static answer => Assert.Equal(HttpStatusCode.BadRequest, answer.StatusCode));
        Assert.Equal(HttpStatusCode.Forbidden, (await http.SendAsync(foreign)).StatusCode);
        Assert.Equal(2, (await _silo.RunAsync("dead", "resend", "orders")).Code);
        Assert.Equal(3, (await _silo.RunAsync("dead", "list", "orders", "--json")).Json.GetProperty("letters").GetArrayLength());
    }
}
