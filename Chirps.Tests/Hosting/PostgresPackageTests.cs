using Chirps.Tests.Postgres;

namespace Chirps.Tests.Hosting;

/// <summary>The package for PostgreSQL beside each version of EF Core.</summary>
[Collection(PackedTests.Name)]
public sealed class PostgresPackageTests(OutsideFolder outside)
{
    private const string Provider = "Npgsql.EntityFrameworkCore.PostgreSQL";

    private const string Program = """
        using Chirps;
        using Chirps.Hosting;
        using Chirps.Postgres;
        using Microsoft.EntityFrameworkCore;
        using Microsoft.EntityFrameworkCore.Storage;

        var builder = Host.CreateApplicationBuilder(args);
        builder.Services.AddChirps(builder.Configuration).AddChirpsPostgres("shop");
        using var host = builder.Build();
        await host.StartAsync();
        var mesh = host.Services.GetRequiredService<IMesh>();
        using var billing = mesh.Consume<int>("orders", "billing", async (order, _, _) => Console.WriteLine($"billed {order}"));

        await using var db = new DbContext(new DbContextOptionsBuilder().UseNpgsql(builder.Configuration.GetConnectionString("shop")).Options);
        await using var transaction = await db.Database.BeginTransactionAsync();
        var orders = await db.Database.SqlQuery<int>($"select 42").ToListAsync();
        await mesh.PublishAsync(transaction.GetDbTransaction(), "orders", orders[0]);
        await transaction.CommitAsync();
        await host.WaitForShutdownAsync();
        """;

    private static readonly (string, string) _postgres = ("Chirps.Postgres", OutsideFolder.Version);

    [Fact]
    public async Task A_build_with_the_provider_for_EF_Core_8_fails_with_the_remedy()
    {
        var printed = await outside.FailToBuildAsync("ef-8", _postgres, (Provider, "8.0.11"));

        Assert.Matches($"error CHIRPS003: .*{Provider} 8.0.11 .* to version 9 or later", printed);
    }

    [Theory]
    [InlineData("9.0.4")]
    [InlineData("10.0.3")]
    [InlineData("11.0.0")]
    [NeedsPostgres]
    public async Task A_later_provider_queries_and_publishes_in_its_transaction(string version)
    {
        var name = $"ef-{version}";
        var sources = new Dictionary<string, string> { ["Program.cs"] = Program };
        await outside.BuildTogetherAsync([new OutsideProject(name, "Microsoft.NET.Sdk.Web", sources, [_postgres, (Provider, version)])]);
        await using var server = await PostgresServer.StartAsync();

        using var shop = outside.ProgramOf(name).Start("shop", "--Chirps:Mesh:ListenAddress=127.0.0.1:0", $"--ConnectionStrings:shop={server.ConnectionString}");

        Assert.Equal("42", await shop.WordAfterAsync("billed "));
    }
}
