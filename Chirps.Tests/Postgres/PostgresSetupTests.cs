using Chirps.Channels.Stores;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Postgres;
using Chirps.Testing;
using Chirps.Tests.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Postgres;

/// <summary>What needs no server.</summary>
public sealed class PostgresSetupTests
{
    /// <summary>Npgsql refuses that setting without its pool.</summary>
    [Fact]
    [NeedsMultiplexing]
    public void A_connection_string_with_multiplexing_can_be_shared_with_the_application()
        => Assert.Equal("db:5432/shop", Assert.Single(PostgresHost.AllOf("Host=db;Database=shop;Multiplexing=true")).Address);

    [Theory]
    [InlineData("config", "check", "--Chirps:Backends:Postgres:ConnectionString=Hots=db;Password=hunter2")]
    [InlineData("config", "check", "Host=db;Password=hunter2")]
    [InlineData("postgres", "check", "Host=db;", "Password=hunter2")]
    [InlineData("postgres", "Host=db;Pwd=hunter2")]
    [InlineData("postgres", "postgres://db/shop?password=hunter2")]
    [InlineData("channels", "copy", "--from", "store", "--to", "Host=db;Password=hunter2")]
    public async Task A_mistyped_command_prints_no_password(params string[] arguments)
    {
        var result = await Silo.RunningSilo.TypeAsync(CancellationToken.None, arguments);

        Assert.Equal(Chirps.Silo.Commands.ExitCode.Usage, result.Code);
        Assert.DoesNotContain("hunter2", result.Output + result.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Host=db", "", false, "needs the package Chirps.Postgres, and a call of services.AddChirpsPostgres()")]
    [InlineData("", "", true, "is not set, but the application calls AddChirpsPostgres()")]
    [InlineData("Host=db", "iggy://a:b@c:1", true, "is set together with Chirps:Backends:Iggy:Url")]
    [InlineData("", "iggy://a:b@c:1", true, "is set, but the application calls AddChirpsPostgres()")]
    [InlineData("Hots=db", "", true, "has an unknown keyword")]
    [Expects("Microsoft.Extensions.Hosting")]
    public async Task An_incomplete_or_ambiguous_setup_stops_the_start(string connectionString, string url, bool isAdded, string problem)
    {
        await using var hosts = new MeshHosts { Postgres = isAdded ? Ignore : null };

        var failure = await Assert.ThrowsAsync<MeshConfigurationException>(
            () => hosts.StartHostAsync("a", configure: options => (options.Backends.Postgres.ConnectionString, options.Backends.Iggy.Url) = (connectionString, url)));

        Assert.Contains(problem, failure.Message, StringComparison.Ordinal);

        static void Ignore(PostgresOptions options)
        {
        }
    }

    [Fact]
    public async Task A_test_node_uses_the_embedded_store_unless_it_names_a_database()
    {
        var builder = WebApplication.CreateSlimBuilder(["--Chirps:Backends:Postgres:ConnectionString=Host=production.invalid"]);
        builder.Services.AddChirps(builder.Configuration).AddChirpsPostgres();
        builder.WebHost.UseChirpsTestNode();

        await using var app = builder.Build();

        Assert.False(app.Services.GetRequiredService<MeshOptions>().Backends.Postgres.IsUsed);
    }

    [Fact]
    public async Task The_common_options_of_stores_are_read_from_the_section_of_PostgreSQL()
    {
        await using var hosts = new MeshHosts { Postgres = static options => (options.Partitions, options.Retention) = (9, TimeSpan.FromDays(2)) };

        var common = hosts.Build("a", HostKind.Plain).Services.GetRequiredService<MeshOptions>().Backends.Iggy;

        Assert.Equal((9, TimeSpan.FromDays(2), new IggyOptions().OutboxBytes), (common.Partitions, common.Retention, common.OutboxBytes));
    }

    [Fact]
    public void A_trail_stays_short_and_has_a_mark_within_twice_each_distance()
    {
        const ulong end = 100_000;
        var trail = new ReadTrail();
        for (var offset = 0ul; offset < end; offset++)
        {
            trail.Add(new ReadMark(offset, offset));
        }

        var marks = trail.ToArray();

        Assert.InRange(marks.Length, 17, 160);
        for (var lost = 1ul; lost < end; lost += 1 + (lost / 10))
        {
            Assert.InRange(end - 1 - marks.Last(mark => mark.Offset < end - lost).Offset, lost, 2 * lost);
        }
    }

    private sealed class NeedsMultiplexingAttribute : RequirementAttribute
    {
        public override string? Missing
            => new Npgsql.NpgsqlConnectionStringBuilder().ContainsKey("Multiplexing") ? null : "Npgsql 11 has no multiplexing. Set CHIRPS_TEST_VERSIONS=oldest.";
    }
}
