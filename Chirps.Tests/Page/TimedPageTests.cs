using Chirps.Channels.Timed;
using Chirps.Iggy.Backend;
using Chirps.Testing;
using Chirps.Tests.Silo;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Chirps.Tests.Page;

/// <summary>The delayed and recurring messages of a real node, in a real browser.</summary>
[Collection(BrowserTests.Name)]
public sealed class TimedPageTests(BrowserFixture browser) : IAsyncLifetime
{
    private readonly RunningSilo _silo = new();

    public Task InitializeAsync() => _silo.StartAsync("--Logging:LogLevel:Default=Warning", "--Chirps:Mesh:Disk=Lasting");

    public async Task DisposeAsync()
    {
        await browser.ClosePagesAsync();
        await _silo.DisposeAsync();
    }

    [ChromiumFact]
    public async Task An_operator_sees_both_kinds_and_cancels_a_delayed_message()
    {
        var (mesh, now) = (_silo.Services.GetRequiredService<IMesh>(), DateTimeOffset.UtcNow);
        await mesh.PublishAtAsync("orders.unpaid", 7, now.AddMinutes(30), new SendOptions(OrderingKey: "<b>alice</b>"));
        await mesh.PublishAtAsync("renewals", 8, now.AddYears(1));
        var store = _silo.Services.GetRequiredService<IggyBackendFactory>().Backend!.Link.Store!;
        var progress = new RecurringProgress("0 0 3 * * * UTC", now.AddHours(-26), now.AddHours(-2), now.AddHours(-26));
        await new RecurringLog(store, "chirps.recurring/reports.nightly").WriteAsync(progress, default);
        var page = await browser.OpenAsync(_silo.Silo.Address, 1366);
        page.Dialog += static async (_, dialog) => await dialog.AcceptAsync();
        var rows = page.Locator("#timed tbody tr");

        await Expect(rows).ToContainTextAsync(["overdue"]);
        await page.GetByRole(AriaRole.Button, new() { Name = "List delayed messages" }).ClickAsync();
        await Expect(rows).ToContainTextAsync(["reports.nightly", "<b>alice</b>", "renewals"]);
        await rows.Nth(1).GetByRole(AriaRole.Button, new() { Name = "Cancel" }).ClickAsync();

        await Expect(rows).ToHaveCountAsync(2);
        Assert.Equal(1, await mesh.MakeDelayedDueAsync());
    }
}
