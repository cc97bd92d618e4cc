using System.Text;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Node;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Iggy.Embedded;

namespace Chirps.Tests.Iggy.Durable;

/// <summary>Durable messages for nodes that are stopped, or do not exist yet.</summary>
public sealed class AbsentNodeTests : IAsyncLifetime
{
    private readonly DurableMesh _mesh = new();
    private ServerKit _server = null!;

    public async Task InitializeAsync() => _server = await ServerKit.StartAsync();

    public async Task DisposeAsync()
    {
        await _mesh.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task A_sender_that_has_never_seen_a_stopped_node_reaches_its_inbox_in_order()
    {
        await (await StartAsync("worker")).DisposeAsync();
        var sender = await StartAsync("sender");
        string[] texts = [.. Enumerable.Range(0, 50).Select(static number => $"{number}")];

        var results = await Task.WhenAll(texts.Select(text => sender.SendAsync(MemberId.Parse("worker"), Encoding.UTF8.GetBytes(text), Profile.Durable, "t").AsTask()));

        Assert.All(results, static result => Assert.Equal(Outcome.Persisted, result.Outcome));
        using var subscription = (await StartAsync("worker")).Subscribe("t");
        Assert.Equal(texts, await DurableMesh.TakeAsync(subscription, texts.Length));
    }

    [Fact]
    public async Task A_name_without_an_inbox_is_rejected_and_gets_none()
    {
        var (sender, typo) = (await StartAsync("sender"), MemberId.Parse("wroker"));

        var result = await sender.SendAsync(typo, "x"u8.ToArray(), Profile.Durable, "t");

        Assert.Equal((Outcome.Rejected, FailureReason.UnknownNode), (result.Outcome, result.Reason));
        Assert.Null(await _mesh.Channels(sender).FindAsync(DurableChannels.Inbox(typo)));
    }

    [Theory]
    [InlineData(false, "old while-stopped new")]
    [InlineData(true, "while-stopped new")]
    public async Task A_new_node_can_skip_earlier_broadcasts_and_still_gets_those_that_it_misses_later(bool skips, string expected)
    {
        // The node counts its own start as up to a few seconds before it created its inbox.
        var time = new ShiftedClock { Shift = TimeSpan.FromHours(-1) };
        await _server.DisposeAsync();
        _server = await ServerKit.StartAsync(time: time);
        var sender = await StartAsync("sender");
        await BroadcastAsync("old");
        time.Shift = TimeSpan.Zero;
        await (await StartAsync("pod", skips)).DisposeAsync();
        await BroadcastAsync("while-stopped");

        using var subscription = (await StartAsync("pod", skips)).Subscribe("t");
        await BroadcastAsync("new");

        Assert.Equal(expected.Split(' '), await DurableMesh.TakeAsync(subscription, expected.Split(' ').Length));

        async Task BroadcastAsync(string text) => await sender.BroadcastAsync(Encoding.UTF8.GetBytes(text), Profile.Durable, "t");
    }

    /// <summary>Starts a node without seeds, and waits until it has an inbox.</summary>
    private async Task<MeshNode> StartAsync(string name, bool skipsEarlierBroadcasts = false)
    {
        var options = _mesh.Options(name);
        (options.Backends.Iggy.Url, options.Backends.Iggy.SkipEarlierBroadcasts) = (_server.Url, skipsEarlierBroadcasts);
        var node = await _mesh.StartAsync(options);
        await _mesh.Link(node).PartitionsAsync(DurableChannels.Inbox(MemberId.Parse(name)));
        await _mesh.ReachesServer(node);
        return node;
    }

    private sealed class ShiftedClock : TimeProvider
    {
        public TimeSpan Shift { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Shift;
    }
}
