using System.Text.Json.Nodes;
using Chirps.Tests.Architecture;
using DemoTools;
using Microsoft.Playwright;

namespace Chirps.Tests.Page;

/// <summary>Follows samples/Auction/README.md with real processes. <c>CHIRPS_ACCEPT=1</c> also writes its picture.</summary>
[Collection(BrowserTests.Name)]
public sealed class AuctionSampleTests(BrowserFixture browser) : IAsyncLifetime
{
    private const string Started = "      Application started. Press Ctrl+C to shut down.";
    private const string AllAlive = "a: aliveb: alivec: alive";

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-auction-").FullName;
    private readonly int[] _ports = [FreePort.Take(), FreePort.Take(), FreePort.Take()];
    private readonly int _seed = FreePort.Take();
    private readonly List<DemoProcess> _instances = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await browser.ClosePagesAsync();
        _instances.ForEach(static instance => instance.Dispose());
        Directory.Delete(_directory, recursive: true);
    }

    [ChromiumFact]
    public async Task No_bid_is_lost_before_or_after_an_instance_is_killed()
    {
        await StartAsync("a", $"--Chirps:Mesh:ListenAddress=127.0.0.1:{_seed}");
        string[] joining = ["--Chirps:Mesh:ListenAddress=127.0.0.1:0", $"--Chirps:Mesh:Seeds:Nodes:0=127.0.0.1:{_seed}"];
        await Task.WhenAll(StartAsync("b", joining), StartAsync("c", joining));
        var page = await browser.OpenAsync(new Uri($"http://127.0.0.1:{_ports[0]}/?ports={string.Join(',', _ports)}"), width: 1100, height: 610);
        await ShowsAsync(page, ".instance", "instance a", "instance b", "instance c");
        await ShowsAsync(page, ".members", AllAlive, AllAlive, AllAlive);
        await BidAsync(page, "$30");
        await Quic.Expect.Eventually("all three vote", async () => await CountVotersAsync() == 3);

        await _instances[0].KillAsync(CancellationToken.None);

        await ShowsAsync(page, ".instance", "instance b", "instance b", "instance c");
        await ShowsAsync(page, ".members", "a: dead", "a: dead", "a: dead");
        await BidAsync(page, "$60");
        if (Environment.GetEnvironmentVariable("CHIRPS_ACCEPT") == "1")
        {
            await page.ScreenshotAsync(new PageScreenshotOptions { Path = Path.Combine(Repository.Root, "docs", "pictures", "auction.png") });
        }
    }

    private static Task ShowsAsync(IPage page, string selector, params string[] texts) => Assertions.Expect(page.Locator(selector)).ToContainTextAsync(texts);

    private static async Task BidAsync(IPage page, string price)
    {
        await page.ClickAsync("#all");
        await ShowsAsync(page, "ol", price, price, price);
        await ShowsAsync(page, ".price", price, price, price);
    }

    private async Task<int?> CountVotersAsync()
    {
        using var http = new HttpClient();
        using var response = await http.GetAsync($"http://127.0.0.1:{_ports[1]}/chirps/api/leases");
        return JsonNode.Parse(await response.Content.ReadAsStringAsync())?["voters"]?.AsArray().Count;
    }

    private async Task StartAsync(string name, params string[] settings)
    {
        var configuration = new DirectoryInfo(AppContext.BaseDirectory).Name;
        var program = Path.Combine(Repository.Root, "artifacts", "bin", "Auction", configuration, "Auction.dll");
        var port = _ports[_instances.Count];
        _instances.Add(new DemoProcess(name, Path.Combine(_directory, $"{name}.log"), program, Started));
        await _instances[^1].StartAsync([$"--urls=http://127.0.0.1:{port}", $"--Chirps:Mesh:NodeId={name}", .. settings], CancellationToken.None);
    }
}
