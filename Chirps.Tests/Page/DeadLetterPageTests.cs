using Chirps.Tests.Node;
using Chirps.Tests.Silo;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Chirps.Tests.Page;

/// <summary>The dead letters of a real node, in a real browser.</summary>
[Collection(BrowserTests.Name)]
[Expects(LogEvent.ConsumerGaveUp)]
public sealed class DeadLetterPageTests(BrowserFixture browser) : IAsyncLifetime
{
    private const string Token = "a-token-of-good-length";
    private const string Markup = "<img src=x onerror=\"window.hacked=1\"><script>window.hacked=1</script>";

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-page-").FullName;
    private SiloUnderTest? _silo;
    private FailedOrders? _orders;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await browser.ClosePagesAsync();
        await (_orders?.DisposeAsync() ?? default);
        await (_silo?.DisposeAsync() ?? default);
        Directory.Delete(_directory, recursive: true);
    }

    [ChromiumFact]
    public async Task An_operator_opens_a_letter_resends_it_and_discards_a_selection_and_the_rest()
    {
        var page = await OpenAsync(1366, "tea", Markup, "jam", "milk", "salt");
        var letters = page.Locator(".letters li");
        page.Dialog += static async (_, dialog) => await dialog.AcceptAsync();
        await Expect(page.Locator("#problems .problem")).ToHaveTextAsync("dead letters: 5 wait in orders.dead.");
        await Expect(letters).ToHaveCountAsync(5);

        await letters.Nth(1).Locator("summary").ClickAsync();
        await Expect(letters.Nth(1).Locator("pre").First).ToHaveTextAsync(Markup);
        await Expect(letters.Nth(1).Locator("pre").Last).ToContainTextAsync("at Chirps.");
        Assert.Equal(0, await page.Locator("main img, main script").CountAsync());
        await letters.Nth(1).GetByRole(AriaRole.Button, new() { Name = "Resend" }).ClickAsync();
        await Expect(letters).ToHaveCountAsync(4);
        await MeshFixture.Eventually("it is handled", () => _orders!.Handled.SequenceEqual([Markup]));

        await letters.Nth(0).GetByRole(AriaRole.Checkbox).CheckAsync();
        await letters.Nth(2).GetByRole(AriaRole.Checkbox).CheckAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Discard selected" }).ClickAsync();
        await Expect(letters.Locator(".error")).ToContainTextAsync(["jam", "salt"]);
        await Expect(letters).ToHaveCountAsync(2);
        await page.GetByRole(AriaRole.Button, new() { Name = "Discard all" }).ClickAsync();
        await Expect(letters).ToHaveCountAsync(0);
        await Expect(page.Locator("#letters-note")).ToHaveTextAsync("Discarded 2 dead letters.");
        await _orders!.MeasureAsync();
        await Expect(page.Locator("#problems li")).ToHaveCountAsync(0);
    }

    [ChromiumFact]
    public async Task A_visitor_whose_session_has_ended_changes_nothing()
    {
        var page = await OpenAsync(390, new string('x', 3000));
        await page.Locator(".letters summary").ClickAsync();
        await Expect(page.Locator(".letters pre")).ToHaveCountAsync(2);
        Assert.Equal(390, await page.EvaluateAsync<int>("document.scrollingElement.scrollWidth"));

        await page.Context.ClearCookiesAsync();
        await page.Locator(".letter").GetByRole(AriaRole.Button, new() { Name = "Resend" }).ClickAsync();

        await Expect(page.Locator("#letters-note")).ToContainTextAsync("a token is required");
        Assert.Empty(_orders!.Handled);
    }

    private async Task<IPage> OpenAsync(int width, params string[] orders)
    {
        _silo = await SiloUnderTest.StartAsync("solo", _directory, $"--Chirps:Http:Token={Token}", "--Chirps:Mesh:Disk=Lasting");
        _orders = new FailedOrders(_silo);
        await _orders.FailAsync(orders);
        var page = await browser.OpenAsync(_silo.Address, width);
        await page.FillAsync("input[name=token]", Token);
        await page.Keyboard.PressAsync("Enter");
        return page;
    }
}
