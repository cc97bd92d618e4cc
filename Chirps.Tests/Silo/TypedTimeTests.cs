using Chirps.Hosting.Configuration;
using Chirps.Hosting.Http;
using Chirps.Node;
using Chirps.Silo.Commands;
using DemoTools;
using Microsoft.Extensions.Configuration;

namespace Chirps.Tests.Silo;

/// <summary>Times that are refused or explained without a node.</summary>
public sealed class TypedTimeTests
{
    [Theory]
    [InlineData("minutes or months", "channels", "orders", "--retain", "1M")]
    [InlineData("minutes or months", "lock", "job", "true", "--once-per", " 1.5M")]
    [InlineData("year first", "replay", "orders", "--from", "01/12/2027")]
    [InlineData("year first", "replay", "orders", "--from", "08:00 01-12-2027")]
    [InlineData("exists in the calendar", "replay", "orders", "--from", "2026-02-30")]
    [InlineData("year first", "replay", "orders", "--from", "1.5")]
    [InlineData("year first", "replay", "orders", "--from", "2000.5")]
    public async Task An_ambiguous_time_is_refused_before_a_node_is_asked(string cause, params string[] arguments)
    {
        var typed = await RunningSilo.TypeAsync(CancellationToken.None, [.. arguments, "--node", $"127.0.0.1:{FreePort.Take()}"]);

        Assert.Equal(ExitCode.Usage, typed.Code);
        Assert.Contains(cause, typed.ErrorLine, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("2027-12-01")]
    [InlineData("2027/12/1")]
    [InlineData("2027-12-01 00:00:00.000Z")]
    [InlineData("Wed, 01 Dec 2027 00:00:00 GMT")]
    public void A_date_with_the_year_first_or_the_name_of_its_month_is_understood(string text)
        => Assert.Equal(new DateTimeOffset(2027, 12, 1, 0, 0, 0, TimeSpan.Zero), ReplayFrom.InstantOf(text));

    [Theory]
    [InlineData("Backends:Iggy:Retention=1M", ExitCode.Usage, "minutes or months")]
    [InlineData("Backends:Iggy:DeleteInboxesAfter=6M", ExitCode.Usage, "minutes or months")]
    [InlineData("Backends:Iggy:Retention=48:00:00", ExitCode.Ok, "means 48 days")]
    [InlineData("Http:SessionTime=1M", ExitCode.Ok, "means 1 minute")]
    public async Task The_check_of_the_configuration_names_a_misleading_duration(string setting, int code, string cause)
    {
        var typed = await RunningSilo.TypeAsync(CancellationToken.None, "config", "check", $"--Chirps:{setting}");

        Assert.Equal(code, typed.Code);
        Assert.Contains(cause, typed.ErrorLine, StringComparison.Ordinal);
    }

    [Fact]
    public void An_application_keeps_the_days_of_a_retention_and_is_warned()
    {
        var settings = new HostSettings(new ConfigurationBuilder().AddInMemoryCollection([new("chirps:backends:iggy:retention", "24:00:00")]).Build(), null);

        Assert.Equal(TimeSpan.FromDays(24), settings.Read().Backends.Iggy.Retention);
        Assert.Contains("means 24 days", Assert.Single(settings.Warnings()).Problem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("1m")]
    [InlineData("5MS")]
    [InlineData("1M30S")]
    [InlineData("23:59:59")]
    [InlineData("2.00:00:00")]
    public void A_clear_duration_causes_no_warning(string text) => Assert.Null(DurationText.Warning(text));
}
