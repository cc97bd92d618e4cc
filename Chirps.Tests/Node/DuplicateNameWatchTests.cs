using Chirps.Node.Links;
using Chirps.Quic;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Node;

/// <summary>A node that meets its own name tells itself from another process, whatever addresses a proxy shows.</summary>
public sealed class DuplicateNameWatchTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly List<string> _reporters = [];

    [Fact]
    public async Task A_node_that_reaches_itself_reports_nothing()
    {
        var node = Watch("node");

        await ConnectAsync(node, node);

        Assert.Empty(_reporters);
        Assert.False(node.Yields);
    }

    [Fact]
    public async Task The_process_that_dials_yields_or_the_newer_one_if_both_do_until_the_contact_ends()
    {
        var older = Watch("older");
        _time.Advance(TimeSpan.FromSeconds(1));
        var newer = Watch("newer");

        await ConnectAsync(older, newer);
        Assert.Equal((true, false), (older.Yields, newer.Yields));

        await ConnectAsync(newer, older);
        Assert.Equal((false, true), (older.Yields, newer.Yields));

        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.False(newer.Yields);
    }

    [Fact]
    public async Task Two_processes_that_dial_each_other_both_report_once()
    {
        var (first, second) = (Watch("first"), Watch("second"));

        await ConnectAsync(first, second);
        await ConnectAsync(second, first);

        Assert.Equal(["first", "second"], _reporters);
    }

    [Fact]
    public async Task A_node_that_has_reached_itself_still_reports_another_process_that_it_dials()
    {
        var (first, second) = (Watch("first"), Watch("second"));
        await ConnectAsync(first, first);

        await ConnectAsync(first, second);

        Assert.Equal(["first", "second"], _reporters);
    }

    private DuplicateNameWatch Watch(string name) => new(_time, _ => _reporters.Add(name));

    private async Task ConnectAsync(DuplicateNameWatch dialing, DuplicateNameWatch dialed)
    {
        var (outgoing, incoming) = (new FakeConnection(), new FakeConnection { IsOutgoing = false });
        await dialing.ConnectedAsync(outgoing);
        var deciding = dialed.ConnectedAsync(incoming);
        var close = new CloseInfo(CloseKind.Local, DuplicateNameWatch.CloseCode, incoming.CloseReason!, PeerRefusal.None, null);
        dialed.Closed(incoming, close);
        dialing.Closed(outgoing, close with { Kind = CloseKind.Peer });
        _time.Advance(TimeSpan.FromSeconds(3));
        await deciding;
    }
}
