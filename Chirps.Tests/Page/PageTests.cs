using Chirps.Hosting.Http;
using Chirps.Hosting.Page;
using Chirps.Iggy.Durable;
using DemoTools;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Chirps.Tests.Page;

/// <summary>The page in a real browser, with a simulated mesh.</summary>
[Collection(BrowserTests.Name)]
public sealed class PageTests(BrowserFixture browser) : IAsyncLifetime
{
    private const string Animations = "document.getAnimations().filter(one => one.animationName === 'flow').length";
    private const string Attack = "<img src=x onerror=\"window.hacked=1\"><script>window.hacked=1</script>";

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => browser.ClosePagesAsync();

    [ChromiumFact]
    public async Task A_change_appears_in_picture_table_and_timeline_without_a_reload()
    {
        var mesh = new SimulatedMesh(3);
        await using var host = await PageHost.StartAsync(mesh);
        var page = await browser.OpenAsync(host.Address);
        await Expect(page.Locator(".node")).ToHaveCountAsync(3);
        await page.EvaluateAsync("window.sameDocument = true");

        mesh.Become("node-3", MemberState.Suspect, "node-2");
        mesh.Become("node-3", MemberState.Dead, "node-2");

        await Expect(page.Locator(".node[data-id=node-3]")).ToHaveAttributeAsync("aria-label", "node-3, Dead");
        await Expect(page.Locator("#members tr[data-id=node-3]")).ToContainTextAsync("Dead");
        await Expect(page.Locator("#timeline li").First).ToContainTextAsync("node-3 Suspect → Dead");
        await Expect(page.Locator("#timeline li").First).ToContainTextAsync("declared by node-2");
        await Expect(page.Locator(".tile.dead")).ToContainTextAsync("1");
        await Expect(page).ToHaveTitleAsync("(1) node-1 · Chirps");
        Assert.True(await page.EvaluateAsync<bool>("window.sameDocument"));
        await page.Context.CloseAsync();
    }

    [ChromiumFact]
    public async Task Problems_are_listed_with_their_remedies_and_the_worst_member_is_shown()
    {
        var mesh = new SimulatedMesh(5);
        await using var host = await PageHost.StartAsync(mesh);
        var page = await browser.OpenAsync(host.Address);
        await Expect(page.Locator("#verdict")).ToHaveTextAsync("node-1 is ready. All 5 members are alive.");

        mesh.Become("node-4", MemberState.Suspect, "node-2");
        mesh.Become("node-3", MemberState.Dead, "node-2");
        mesh.Troubles = ["durable messages: no server can be reached"];
        mesh.Waiting = new PageOutbox(100, 100);

        await Expect(page.Locator("#verdict")).ToHaveTextAsync("node-1 is not ready. 4 problems:");
        await Expect(page.Locator("#problems .problem")).ToHaveTextAsync(
            ["durable messages: no server can be reached.", "node-3 is dead.", "node-4 is suspect.", "100 durable messages wait for their server, and new ones are rejected: the outbox is full."]);
        await Expect(page.Locator("#problems .remedy")).ToContainTextAsync(["chirps channels", "chirps status", "Wait", "empties by itself"]);
        await Expect(page.Locator("#detail .facts")).ToContainTextAsync("Incarnation0Phi0.4");
        await Expect(page.Locator("#detail h2")).ToContainTextAsync("node-3");
        await Expect(page.Locator(".node").Last).ToHaveAttributeAsync("data-id", "node-3");
        await Expect(page.Locator(".line.dead text")).ToHaveTextAsync("dead");
        await page.Context.CloseAsync();
    }

    [ChromiumFact]
    public async Task Traffic_makes_a_line_thicker_and_moves_along_it_unless_the_reader_wants_no_motion()
    {
        var mesh = new SimulatedMesh(3) { Traffic = { ["node-2"] = 1 << 20 } };
        await using var host = await PageHost.StartAsync(mesh);
        var moving = await browser.OpenAsync(host.Address, motion: ReducedMotion.NoPreference);
        var still = await browser.OpenAsync(host.Address);

        await Expect(moving.Locator(".flow.moving")).ToHaveCountAsync(2); // in both directions
        await Expect(still.Locator(".flow.moving")).ToHaveCountAsync(2);
        Assert.Equal(2, await moving.EvaluateAsync<int>(Animations));
        Assert.Equal(0, await still.EvaluateAsync<int>(Animations));
        var thickness = await still.EvaluateAsync<double[]>("[...document.querySelectorAll('.line .stroke')].map(line => parseFloat(getComputedStyle(line).strokeWidth))");
        Assert.Equal([4.4, 1.2], thickness);
        await moving.Context.CloseAsync();
        await still.Context.CloseAsync();
    }

    [ChromiumFact]
    public async Task The_keyboard_alone_reaches_and_selects_a_member_in_picture_and_table()
    {
        await using var host = await PageHost.StartAsync(new SimulatedMesh(5));
        var page = await browser.OpenAsync(host.Address);
        await Expect(page.Locator(".node")).ToHaveCountAsync(5);

        await page.Keyboard.PressAsync("Tab");
        await Expect(page.Locator(".skip")).ToBeFocusedAsync();
        await TabTo(page, "#members tbody tr");
        await page.Keyboard.PressAsync("End");
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.Locator("#detail h2")).ToContainTextAsync("node-5");
        await Expect(page.Locator("#members tr[data-id=node-5]")).ToHaveAttributeAsync("aria-selected", "true");

        await TabTo(page, ".node");
        await page.Keyboard.PressAsync("Home");
        await page.Keyboard.PressAsync("ArrowRight");
        await page.Keyboard.PressAsync("ArrowRight");
        await Expect(page.Locator("#tip")).ToContainTextAsync("node-3");
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.Locator("#detail h2")).ToContainTextAsync("node-3");
        await Expect(page.Locator(".node[data-id=node-3]")).ToHaveAttributeAsync("aria-selected", "true");
        await page.Context.CloseAsync();
    }

    [ChromiumFact]
    public async Task Markup_from_peers_is_shown_as_text()
    {
        var mesh = new SimulatedMesh(3);
        mesh.SetState("node-1", $"k{Attack}", Attack);
        await using var host = await PageHost.StartAsync(mesh);
        var page = await browser.OpenAsync(host.Address);
        var refused = new List<string>();
        page.Console += (_, message) => refused.AddRange(message.Text.Contains("Content Security Policy", StringComparison.Ordinal) ? [message.Text] : []);
        mesh.Rename("node-3", Attack);

        await Expect(page.Locator("#detail .keys td").First).ToHaveTextAsync(Attack);
        await Expect(page.Locator("#detail .keys tbody th").First).ToHaveTextAsync($"k{Attack}");
        await Expect(page.Locator("#members tbody")).ToContainTextAsync(Attack);
        await page.Locator(".node").Last.HoverAsync();
        Assert.Equal(0, await page.Locator("main img, main script, .tip img").CountAsync());
        Assert.False(await page.EvaluateAsync<bool>("'hacked' in window"));
        Assert.Empty(refused);
        await page.Context.CloseAsync();
    }

    [ChromiumFact]
    public async Task The_table_sorts_and_filters()
    {
        var mesh = new SimulatedMesh(12);
        mesh.Become("node-7", MemberState.Suspect, "node-1");
        await using var host = await PageHost.StartAsync(mesh);
        var page = await browser.OpenAsync(host.Address);
        var rows = page.Locator("#members tbody tr");
        await Expect(rows).ToHaveCountAsync(12);
        await Expect(rows.First).ToHaveAttributeAsync("data-id", "node-7");

        await page.Locator("#members thead button").First.ClickAsync();
        await page.Locator("#members thead button").First.ClickAsync();
        await Expect(rows.First).ToHaveAttributeAsync("data-id", "node-12");
        await Expect(page.Locator("#members th[aria-sort=descending]")).ToContainTextAsync("Node");

        await page.FillAsync("#filter", "node-1");
        await Expect(rows).ToHaveCountAsync(4);
        await page.FillAsync("#filter", "");
        await page.Locator("#states .chip", new() { HasText = "Alive" }).ClickAsync();
        await Expect(rows).ToHaveCountAsync(1);
        await Expect(page.Locator("#members-count")).ToHaveTextAsync("1 of 12");
        await page.Context.CloseAsync();
    }

    [ChromiumFact]
    public async Task A_hundred_members_are_all_shown_with_their_names()
    {
        await using var host = await PageHost.StartAsync(new SimulatedMesh(100));
        var page = await browser.OpenAsync(host.Address);

        await Expect(page.Locator(".node")).ToHaveCountAsync(100);
        await Expect(page.Locator("#members tbody tr")).ToHaveCountAsync(100);
        await Expect(page.Locator(".node .name", new() { HasText = "node-100" })).ToBeVisibleAsync();
        Assert.Equal(100, await page.EvaluateAsync<int>("new Set([...document.querySelectorAll('.node')].map(node => node.style.transform)).size"));
        Assert.True(await page.EvaluateAsync<bool>(
            "(() => { const box = document.querySelector('.picture').getBoundingClientRect(); return [...document.querySelectorAll('.node .name, .node .shape')].every(part "
                + "=> { const r = part.getBoundingClientRect(); return r.width === 0 || (r.left >= box.left && r.right <= box.right && r.top >= box.top && r.bottom <= box.bottom); }); })()"));
        await page.Context.CloseAsync();
    }

    [ChromiumFact]
    public async Task The_picture_omits_the_common_prefix_of_long_names()
    {
        var mesh = new SimulatedMesh(14);
        Enumerable.Range(1, 14).ToList().ForEach(number => mesh.Rename($"node-{number}", $"eu-west-orders-{number}"));
        await using var host = await PageHost.StartAsync(mesh);
        var page = await browser.OpenAsync(host.Address);

        await Expect(page.Locator("#mesh-note")).ToHaveTextAsync("13 of 13 connected; all names begin with eu-west-orders-");
        await Expect(page.Locator(".node[data-id=eu-west-orders-9] .name")).ToHaveTextAsync("9");
        await page.Context.CloseAsync();
    }

    [ChromiumFact]
    public async Task On_a_laptop_the_table_of_members_is_not_cut_off_and_the_channels_are_on_the_first_screen()
    {
        var mesh = new SimulatedMesh(5);
        mesh.Rename("node-3", "auction-frontend-7d9c6b5f84-x2k9q");
        await using var host = await PageHost.StartAsync(mesh, more: Channels);
        var page = await browser.OpenAsync(host.Address, 1366, 768);
        await Expect(page.Locator("#members tbody tr")).ToHaveCountAsync(5);

        await Expect(page.Locator("#durable tbody tr:visible")).ToBeInViewportAsync();
        Assert.Equal(0, await page.Locator("#members").EvaluateAsync<int>("table => table.scrollWidth - table.clientWidth"));
        await page.Context.CloseAsync();
    }

    [ChromiumFact]
    public async Task On_a_phone_nothing_is_wider_than_the_screen()
    {
        var mesh = new SimulatedMesh(100);
        mesh.SetState("node-1", new string('k', 200), new string('v', 3000));
        mesh.Rename("node-9", new string('n', 64));
        await using var host = await PageHost.StartAsync(mesh, more: Channels);
        var page = await browser.OpenAsync(host.Address, 390, 844, ColorScheme.Dark);
        await Expect(page.Locator("#members tbody tr")).ToHaveCountAsync(100);
        await Expect(page.Locator("#detail .keys")).ToBeVisibleAsync();
        await Expect(page.Locator("#durable")).ToContainTextAsync("orders");

        Assert.Equal(390, await page.EvaluateAsync<int>("document.scrollingElement.scrollWidth"));
        await page.Locator(".node[data-id=node-50]").DispatchEventAsync("click");
        await Expect(page.Locator("#detail h2")).ToContainTextAsync("node-50");
        await page.Context.CloseAsync();
    }

    [ChromiumFact]
    public async Task A_page_that_loses_its_node_shows_the_time_of_its_data_and_reconnects()
    {
        var mesh = new SimulatedMesh(3);
        var port = FreePort.Take();
        var host = await PageHost.StartAsync(mesh, port: port);
        var page = await browser.OpenAsync(host.Address);
        await Expect(page.Locator("#stream")).ToHaveTextAsync("live");

        await host.DisposeAsync();
        await Expect(page.Locator("#lost")).ToContainTextAsync(new System.Text.RegularExpressions.Regex(@"data from \d\d:\d\d:\d\d"));
        await Expect(page.Locator("#stream")).ToHaveTextAsync("connection lost");

        mesh.Become("node-2", MemberState.Left);
        await using var again = await PageHost.StartAsync(mesh, port: port);
        await Expect(page.Locator("#lost")).ToBeHiddenAsync();
        await Expect(page.Locator("#members tr[data-id=node-2]")).ToContainTextAsync("Left");
        await page.Context.CloseAsync();
    }

    [ChromiumFact]
    public async Task Channels_show_their_readers_and_oldest_message_before_the_failing_schedules_and_a_missing_server_is_reported()
    {
        await using var with = await PageHost.StartAsync(new SimulatedMesh(3), more: Channels);
        await using var without = await PageHost.StartAsync(new SimulatedMesh(3));
        var page = await browser.OpenAsync(with.Address);
        var other = await browser.OpenAsync(without.Address);

        await Expect(page.Locator("#durable tbody th:visible")).ToHaveTextAsync("orders");
        await Expect(page.Locator("#durable .behind:visible")).ToContainTextAsync("3 chirps.stream.node-1");
        await Expect(page.Locator("#durable .owners:visible")).ToHaveTextAsync("node-2 owns 0");
        await Expect(page.Locator("#durable td .bad:visible")).ToContainTextAsync("kept for 15 min");
        await Expect(page.Locator("#schedules tbody tr")).ToContainTextAsync(["reportfailing since", "backup"]);
        await Expect(page.Locator("main h2:visible")).ToContainTextAsync(["Durable channels", "Schedules", "Members"]);
        await page.GetByText("1 internal channel").ClickAsync();
        await Expect(page.Locator("#durable tbody th:visible")).ToHaveTextAsync(["orders", "chirps.broadcast"]);
        await Expect(other.Locator("#durable-note")).ToHaveTextAsync("no durable server");
        await page.Context.CloseAsync();
        await other.Context.CloseAsync();
    }

    private static void Channels(WebApplication app)
    {
        app.MapGet("/api/channels", () => Results.Content(
            """{"server":{"connected":true,"url":"127.0.0.1:40123","host":"node-1","stream":"demo"},"outbox":{"messages":0,"bytes":0,"messagesMax":100000,"bytesMax":268435456},"channels":[{"name":"orders","messages":1812,"sizeBytes":345622,"partitions":[],"retention":"00:15:00"},{"name":"chirps.broadcast","messages":5,"sizeBytes":900,"partitions":[]}]}""",
            "application/json"));
        var partition = new PartitionLag(0, StoredOffset: 1808, NextOffset: 1812, Lag: 3) { Owner = "node-2" };
        var lag = new ConsumerLagReply("chirps.stream.node-1", Group: false, 3, [partition]) { OldestStoredAt = DateTimeOffset.UnixEpoch };
        app.MapGet("/api/lag", (string channel) => Results.Json(new LagReply(channel, [lag])));
        var night = new DateTimeOffset(2026, 6, 1, 3, 0, 0, TimeSpan.Zero);
        var backup = new ScheduleInfo("1", "backup", "0 3 * * *", night, night.AddDays(1));
        app.MapGet("/api/leases/schedules", () => Results.Json<ScheduleInfo[]>([backup, backup with { Name = "report", FailingSince = night }]));
    }

    private static async Task TabTo(IPage page, string selector)
    {
        for (var tabs = 0; tabs < 60 && !await page.EvaluateAsync<bool>("selector => document.activeElement.matches(selector)", selector); tabs++)
        {
            await page.Keyboard.PressAsync("Tab");
        }

        Assert.True(await page.EvaluateAsync<bool>("selector => document.activeElement.matches(selector)", selector), $"{selector} is not reached by Tab");
    }
}
