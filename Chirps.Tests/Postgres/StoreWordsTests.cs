using Chirps.Hosting;
using Chirps.Node;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Chirps.Tests.Silo;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Postgres;

/// <summary>A team that uses PostgreSQL reads about its own store and its own settings.</summary>
[Collection(SharedServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class StoreWordsTests(SharedServer shared) : IAsyncLifetime
{
    private static readonly TimeSpan _week = TimeSpan.FromDays(7);

    private readonly MeshHosts _hosts = new();

    public async Task InitializeAsync() => _hosts.Postgres = await shared.NewStoreAsync();

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Theory]
    [InlineData("Postgres", "Backends:Postgres:Retention")]
    [InlineData("Iggy", "Backends:Iggy:Retention")]
    [Expects(LogEvent.SettingsDiffer)]
    public async Task A_setting_that_differs_is_named_by_the_key_that_was_set(string section, string key)
    {
        var unset = await _hosts.StartHostAsync("a");
        var set = await _hosts.StartHostAsync("b", configure: options => SetRetention(options, section));
        var nodes = new[] { unset, set }.Select(static host => host.Services.GetRequiredService<INodeContext>()).ToArray();

        await MeshFixture.Eventually("both notice it", () => nodes.All(static node => node.DifferingSettings.Count > 0));

        Assert.Equal(["Backends:Postgres:Retention", key], nodes.Select(static node => node.DifferingSettings.Single().Name));
    }

    [Theory]
    [InlineData("Postgres")]
    [InlineData("Iggy")]
    public async Task A_change_that_needs_a_restart_is_named_by_the_key_that_was_set(string section)
    {
        await using var mesh = new MeshFixture();
        var (before, after) = (mesh.Options("a"), mesh.Options("a"));
        SetRetention(after, section);
        before.Backends.Postgres.Use(before.Backends.Iggy);
        after.Backends.Postgres.Use(after.Backends.Iggy);
        var node = await mesh.StartAsync(before);

        Assert.Equal([$"Chirps:Backends:{section}:Retention"], node.Apply(after));
    }

    [Fact]
    public async Task The_command_for_a_channel_uses_no_word_of_Iggy()
    {
        var web = (WebApplication)_hosts.Build("a", HostKind.Web, static services => services.AddRouting(), static options => SetRetention(options, "Postgres"));
        web.MapChirps();
        await web.StartAsync();
        await web.Services.GetRequiredService<IMesh>().PublishAsync("orders", 1);

        var typed = await RunningSilo.TypeAsync(CancellationToken.None, "channels", "orders", "--node", $"{web.Urls.Single()}/chirps");

        Assert.Contains("Messages are kept for 7", typed.Output, StringComparison.Ordinal);
        Assert.Contains("PostgreSQL ", typed.Output, StringComparison.Ordinal);
        Assert.DoesNotMatch("(?i)iggy|segment|stream", typed.Output);
    }

    private static void SetRetention(MeshOptions options, string section)
    {
        if (section == "Postgres")
        {
            options.Backends.Postgres.Retention = _week;
        }
        else
        {
            options.Backends.Iggy.Retention = _week;
        }
    }
}
