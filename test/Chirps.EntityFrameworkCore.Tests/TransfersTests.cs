using Chirps.Testing;
using Chirps.Tests.Postgres;
using Chirps.Tests.Quic;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.EntityFrameworkCore;

/// <summary>Tests samples/Transfers as its author would.</summary>
[Collection(ShopServer.Collection)]
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class TransfersTests(ShopServer shared)
{
    private const string Schemas = "select count(*) from pg_namespace where nspname like 'chirps%'";

    [Fact]
    public async Task Two_applications_in_one_database_have_their_own_channels_and_leave_no_schema()
    {
        var server = await shared.GetAsync();
        await server.ExecuteAsync(await File.ReadAllTextAsync(Path.Combine(AppContext.BaseDirectory, "tables.sql")));
        await using var factory = new WebApplicationFactory<Program>();
        await using var first = factory.WithWebHostBuilder(web => UseDatabase(web, server.ConnectionString));
        await using var second = factory.WithWebHostBuilder(web => UseDatabase(web, server.ConnectionString));
        using var http = first.CreateClient();
        var transfer = new { Id = Guid.NewGuid(), From = "alice", To = "bob", Amount = 30 };

        (await http.PutAsJsonAsync("/transfers", transfer)).EnsureSuccessStatusCode();
        (await http.PutAsJsonAsync("/transfers", transfer)).EnsureSuccessStatusCode();
        await first.Services.WaitUntilIdleAsync(Expect.WaitTimeout);
        await second.Services.WaitUntilIdleAsync(Expect.WaitTimeout);

        var expected = new Dictionary<string, long> { ["alice"] = 970, ["bob"] = 1030, ["carol"] = 1000 };
        Assert.Equal(expected, await http.GetFromJsonAsync<Dictionary<string, long>>("/accounts"));
        await server.UntilAsync($"select ({Schemas}) = 2");
        await factory.DisposeAsync();
        await server.UntilAsync($"select ({Schemas}) = 0");
    }

    private static void UseDatabase(IWebHostBuilder web, string database) => web
        .UseSetting("ConnectionStrings:bank", database)
        .UseChirpsTestNode(database, Shop.UseLongTimeouts)
        .ConfigureLogging(static logging => logging.ClearProviders());
}
