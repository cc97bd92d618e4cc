using System.Net;
using Chirps.Silo.Commands;

namespace Chirps.Tests.Silo;

/// <summary>Ambiguous times and typing mistakes, in commands and requests to a real node.</summary>
public sealed class TypedInputTests : IAsyncLifetime
{
    private readonly RunningSilo _silo = new();

    public async Task InitializeAsync()
    {
        await _silo.StartAsync();
        await _silo.Silo.StartDurableServerAsync();
        await _silo.RunAsync("publish", "orders", "first");
    }

    public Task DisposeAsync() => _silo.DisposeAsync().AsTask();

    [Fact]
    public async Task Commands_repeat_the_time_that_they_understood()
    {
        var hours = await _silo.RunAsync("channels", "orders", "--retain", "1H30M");
        var days = await _silo.RunAsync("channels", "orders", "--retain", "48:00:00");
        var key = await _silo.RunAsync("state", "set", "k", "v", "--ttl", "1M");
        var replay = await _silo.RunAsync("replay", "orders", "--from", "2020-12-01T08:00+01:00");

        Assert.Equal(("orders keeps its messages for 1 hour 30 minutes.", ""), (hours.Output.Trim(), hours.Error));
        Assert.Equal("orders keeps its messages for 48 days.", days.Output.Trim());
        Assert.Equal("chirps: warning: --retain '48:00:00' means 48 days: write 48h for hours, or 48d for days", days.ErrorLine);
        Assert.Contains("expires in 1 minute.", key.Output, StringComparison.Ordinal);
        Assert.Contains("'1M' means 1 minute", key.ErrorLine, StringComparison.Ordinal);
        Assert.Equal("replaying from 2020-12-01 07:00:00.000Z", replay.ErrorLine);
    }

    [Fact]
    public async Task HTTP_has_the_same_rules_for_times()
    {
        using var http = new HttpClient { BaseAddress = new Uri(_silo.Address) };

        using var days = await http.PostAsync("/api/channels/retain?name=orders&time=48:00:00", null);
        using var month = await http.PostAsync("/api/channels/retain?name=orders&time=1M", null);
        using var date = await http.GetAsync("/api/replay?channel=orders&from=01/12/2027");

        Assert.Equal((HttpStatusCode.OK, HttpStatusCode.BadRequest, HttpStatusCode.BadRequest), (days.StatusCode, month.StatusCode, date.StatusCode));
        Assert.Contains("means 48 days", await days.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Contains("kept for 48d", (await _silo.RunAsync("channels", "orders")).Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("'ordres' did not exist, and was created. Did you mean 'orders'?", "channels", "ordres", "--retain", "30d")]
    [InlineData("--empty has no effect together with --retain", "channels", "orders", "--empty", "--retain", "30d")]
    [InlineData("'--jsno' is not an option, so it is used as <text>. Did you mean '--json'?", "publish", "orders", "--jsno")]
    [InlineData("'-x' is not an option, so it is used as <value>.", "state", "set", "k", "-x")]
    [InlineData("a carriage return", "state", "set", "k\r", "v")]
    [InlineData("a byte order mark", "publish", "orders", "hi", "--key", "\uFEFFk")]
    [InlineData("the header 'a' is given 2 times", "publish", "orders", "hi", "-H", "a=1", "-H", "a=2")]
    public async Task A_probable_mistake_works_with_a_warning(string warning, params string[] arguments)
    {
        var typed = await _silo.RunAsync(arguments);

        Assert.Equal(ExitCode.Ok, typed.Code);
        Assert.Contains(warning, typed.ErrorLine, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--empty")]
    [InlineData("--delete")]
    public async Task A_count_does_not_pass_as_a_limit_of_what_is_deleted(string action)
    {
        await _silo.RunAsync("publish", "orders", "kept");

        var typed = await _silo.RunAsync("channels", "orders", action, "--count", "1", "--yes");

        Assert.Equal(ExitCode.Usage, typed.Code);
        Assert.Contains("kept", (await _silo.RunAsync("replay", "orders")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_negative_number_and_a_text_after_two_dashes_cause_no_warning()
    {
        var number = await _silo.RunAsync("publish", "orders", "-5");
        var text = await RunningSilo.TypeAsync(CancellationToken.None, "publish", "orders", "--node", _silo.Address, "--", "--jsno");

        Assert.Equal((ExitCode.Ok, "", ExitCode.Ok, ""), (number.Code, number.Error, text.Code, text.Error));
    }
}
