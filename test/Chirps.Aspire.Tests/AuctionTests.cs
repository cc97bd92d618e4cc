using System.Text.Json.Nodes;
using Aspire.Hosting;
using Aspire.Hosting.Testing;
using Auction;
using Chirps.Node;
using Chirps.Testing;
using Chirps.Tests.Postgres;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests;

/// <summary>The sample for Aspire, tested as its users would test it.</summary>
[Trait("Group", "aspire")]
public sealed class AuctionTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-aspire-").FullName;
    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromMinutes(8));

    public void Dispose()
    {
        _timeout.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task The_application_starts_again_on_its_data_with_fewer_silos_and_with_more()
    {
        await RunAsync(silos: 3, prices: 1);
        await RunAsync(silos: 1, prices: 2);
        await RunAsync(silos: 2, prices: 3);
    }

    [Fact]
    [NeedsPostgres]
    public async Task With_a_connection_string_the_channels_are_in_PostgreSQL()
    {
        await using var server = await PostgresServer.StartAsync();

        await RunAsync(silos: 2, prices: 1, $"ConnectionStrings:channels={server.ConnectionString}");

        Assert.True(await server.ScalarAsync<bool>("select sum(next) > 0 from chirps.ends where channel = 'prices'"));
    }

    [Fact]
    public async Task Two_tests_run_the_program_of_the_silo_side_by_side_and_leave_no_files()
    {
        await using var factory = new WebApplicationFactory<Lot>();
        var silos = Enumerable.Range(0, 2).Select(_ => factory.WithWebHostBuilder(static web => web
            .UseSetting("Orleans:Clustering:ProviderType", "Chirps")
            .UseSetting("Orleans:Streaming:events:ProviderType", "Chirps")
            .UseChirpsTestSilo())).ToList();
        var clients = silos.ConvertAll(static silo => silo.Services.GetRequiredService<IClusterClient>());
        var directories = silos.ConvertAll(static silo => silo.Services.GetRequiredService<MeshOptions>().Mesh.DataDirectory);

        await clients[0].GetStreamProvider("events").GetStream<int>(StreamId.Create("bids", "vase")).OnNextAsync(12);

        await UntilAsync(async () => await clients[0].GetGrain<ILot>("vase").HighestBid() == 12);
        Assert.Equal(0, await clients[1].GetGrain<ILot>("vase").HighestBid());
        await factory.DisposeAsync();
        await UntilAsync(() => Task.FromResult(!directories.Exists(Directory.Exists))); // the program's own thread may be the one that disposes of its host
    }

    /// <summary>Starts the application, places one bid, and expects the prices of all runs so far.</summary>
    private async Task RunAsync(int silos, int prices, params string[] more)
    {
        await using var app = await StartAsync(silos, more);
        using var client = app.CreateHttpClient("client", "http");
        using var last = app.CreateHttpClient($"silo-{silos}", "http");

        using var bid = await client.PostAsync($"/lots/lot-{prices}/bids/12", content: null, _timeout.Token);

        bid.EnsureSuccessStatusCode();
        await UntilAsync(async () => await client.GetFromJsonAsync<int>($"/lots/lot-{prices}") == 12);
        await UntilAsync(async () => (await ListAsync(last, "membership", "members")).Count(static member => (string?)member!["state"] == "Alive") == silos);
        await UntilAsync(async () => (await ListAsync(last, "api/channels", "channels")).Any(channel => (string?)channel!["name"] == "prices" && (int)channel["messages"]! >= prices));
        Assert.Equal("silo-1", (string?)Assert.Single(await ListAsync(last, "api/leases", "voters")));
        await app.StopAsync(_timeout.Token);
    }

    private async Task<DistributedApplication> StartAsync(int silos, string[] more)
    {
        Environment.SetEnvironmentVariable("DOTNET_CLI_TELEMETRY_OPTOUT", "true"); // Aspire starts the projects with dotnet run
        Environment.SetEnvironmentVariable("DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE", "true");
        Environment.SetEnvironmentVariable("ASPIRE_CLI_TELEMETRY_OPTOUT", "true");
        string[] settings = [$"Silos={silos}", $"Data={_directory}", "ASPIRE_VERSION_CHECK_DISABLED=true", "ASPIRE_DASHBOARD_TELEMETRY_OPTOUT=true", .. more];
        var builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.AuctionHost>(settings, _timeout.Token);
        try
        {
            var app = await builder.BuildAsync(_timeout.Token);
            await app.StartAsync(_timeout.Token);
            await app.ResourceNotifications.WaitForResourceHealthyAsync("client", _timeout.Token);
            return app;
        }
        catch
        {
            await builder.DisposeAsync();
            throw;
        }
    }

    private async Task<JsonArray> ListAsync(HttpClient silo, string route, string field) => (await silo.GetFromJsonAsync<JsonObject>($"/chirps/{route}", _timeout.Token))![field]!.AsArray();

    private async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (!await condition())
        {
            await timer.WaitForNextTickAsync(_timeout.Token);
        }
    }
}
