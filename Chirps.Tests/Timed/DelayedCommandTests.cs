using System.Net;
using Chirps.Channels.Timed;
using Chirps.Iggy.Backend;
using Chirps.Tests.Node;
using Chirps.Tests.Silo;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Timed;

/// <summary><c>chirps delayed</c>, <c>chirps publish --at</c> and their HTTP routes.</summary>
[Trait("Group", "processes")]
public sealed class DelayedCommandTests : IAsyncLifetime
{
    private readonly RunningSilo _silo = new();

    public Task InitializeAsync() => _silo.StartAsync("--Logging:LogLevel:Default=Warning", "--Chirps:Mesh:Disk=Lasting");

    public Task DisposeAsync() => _silo.DisposeAsync().AsTask();

    [Fact]
    public async Task An_operator_delays_lists_and_cancels_messages()
    {
        var day = $"{DateTimeOffset.UtcNow.AddDays(400):yyyy-MM-dd}";
        Assert.Equal("No delayed message waits.", (await _silo.RunAsync("delayed", "list")).Output.TrimEnd());

        var late = await _silo.RunAsync("publish", "renewals", "late", "--at", $"{day}T12:00:00+02:00", "--key", "alice");
        var id = (await _silo.RunAsync("publish", "reminders", "soon", "--delay", "30m", "--json")).Json.GetProperty("id").GetString()!;
        await _silo.RunAsync("publish", "others", "now", "--delay", "0s", "--topic", "greetings");

        Assert.StartsWith($"Delayed until {day} 10:00:00Z [", late.Output, StringComparison.Ordinal);
        await MeshFixture.Eventually("two wait", async () => (await _silo.RunAsync("delayed", "list")).Lines.Count == 3);
        Assert.Contains("\"topic\":\"greetings\"", (await _silo.RunAsync("replay", "others", "--json")).Output, StringComparison.Ordinal);
        Assert.Matches($"(?s){id} .* reminders .*More are waiting", (await _silo.RunAsync("delayed", "list", "--count", "1")).Output);
        Assert.Matches($"{day} 10:00:00Z +renewals +alice", (await _silo.RunAsync("delayed", "list", "renewals")).Lines[1]);
        Assert.StartsWith("Canceled the message for", (await _silo.RunAsync("delayed", "cancel", id)).Output, StringComparison.Ordinal);
        Assert.Contains($"no delayed message with the id {id} waits", (await _silo.RunAsync("delayed", "cancel", id)).ErrorLine, StringComparison.Ordinal);
        Assert.Equal(1, (await _silo.RunAsync("delayed", "list", "--json")).Json.GetProperty("messages").GetArrayLength());
    }

    [Fact]
    public async Task A_recurring_message_that_no_node_publishes_is_listed_as_overdue()
    {
        await _silo.Silo.StartDurableServerAsync();
        var store = _silo.Services.GetRequiredService<IggyBackendFactory>().Backend!.Link.Store!;
        var since = new DateTimeOffset(2020, 1, 1, 0, 0, 0, TimeSpan.Zero);

        await new RecurringLog(store, "chirps.recurring/nightly").WriteAsync(new RecurringProgress("0 0 3 * * * UTC", since, since.AddHours(3), null), default);

        Assert.Matches(@"nightly +never +2020-01-01 03:00:00Z \(.* overdue\) +0 0 3", (await _silo.RunAsync("delayed", "recurring")).Lines[1]);
    }

    [Fact]
    public async Task A_request_with_an_unclear_time_stores_nothing()
    {
        using var http = _silo.Silo.Client();
        string[] queries = ["", "at=12:00", "at=01/02/2027", "at=2999-01-01", "delayMilliseconds=-1", "delayMilliseconds=9000000000000000", "at=2027-01-01&delayMilliseconds=1", "delay=5"];

        var answers = await Task.WhenAll(queries.Select(query => http.PostAsJsonAsync($"/api/delayed?{query}", new { channel = "orders", text = "x" })));

        Assert.All(answers, static answer => Assert.Equal(HttpStatusCode.BadRequest, answer.StatusCode));
        Assert.Equal(2, (await _silo.RunAsync("publish", "orders", "x", "--at", "12:00")).Code);
        Assert.Equal(2, (await _silo.RunAsync("publish", "orders", "x", "--at", "2027-01-01", "--delay", "1m")).Code);
        Assert.Equal(2, (await _silo.RunAsync("publish", "orders", "x", "--delay", "1m", "--count", "2")).Code);
        Assert.Equal(0, (await _silo.RunAsync("channels", "--json")).Json.GetProperty("channels").GetArrayLength());
    }
}
