using System.Diagnostics.Metrics;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Links;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Node;

/// <summary>Peers that do not acknowledge, and a node with little send memory.</summary>
public sealed class SendMemoryTests : IDisposable
{
    private const int Memory = 12_000;

    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly LinkSettings _settings;

    public SendMemoryTests()
        => _settings = new LinkSettings(1, 4, new LimitOptions(), new MeshMetrics(_services.GetRequiredService<IMeterFactory>()), static _ => { }) { Memory = new SendMemory(Memory) };

    public void Dispose() => _services.Dispose();

    [Fact]
    public async Task Blocked_peers_leave_memory_for_others_and_their_senders_get_QueueFull()
    {
        // Each peer gets half of the remaining memory.
        Assert.Equal(6, await SendUntilFull("b"));
        Assert.Equal(3, await SendUntilFull("c"));
        Assert.Equal(2, await SendUntilFull("d"));
        Assert.Equal(1, await SendUntilFull("e"));
        Assert.Equal(0, await SendUntilFull("f"));
    }

    [Fact]
    public async Task Settled_messages_free_their_memory()
    {
        var link = Link("b");
        await SendUntilFull(link);

        link.GiveUp(FailureReason.NodeDead);

        Assert.Equal(6, await SendUntilFull(link));
    }

    [Fact]
    public void A_waiting_send_expires_behind_others_with_later_deadlines()
    {
        var link = Link("b");
        TimeSpan[] deadlines = [TimeSpan.Zero, TimeSpan.FromHours(1), TimeSpan.Zero, TimeSpan.MaxValue, TimeSpan.MinValue];
        var sends = Array.ConvertAll(deadlines, deadline => link.Send(default, "t", new SendSettings(deadline), CancellationToken.None));

        link.CheckSends();

        Assert.Equal([true, false, true, false, true], Array.ConvertAll(sends, static send => send.IsCompleted));
    }

    [Fact]
    public void The_only_payload_may_have_any_length()
    {
        var lane = _settings.Memory.AddLane();

        Assert.True(lane.TryTake(2 * Memory));
        Assert.False(lane.TryTake(1));
        lane.Return(SendMemory.Of(2 * Memory));
        Assert.True(lane.TryTake(1));
    }

    private PeerLink Link(string peer) => new(MemberId.Parse("a"), MemberId.Parse(peer), 1, _settings);

    private Task<int> SendUntilFull(string peer) => SendUntilFull(Link(peer));

    /// <summary>Sends to a peer without a connection; each message takes 1,000 bytes.</summary>
    /// <returns>How many of them wait.</returns>
    private static async Task<int> SendUntilFull(PeerLink link)
    {
        for (var waiting = 0; ; waiting++)
        {
            var send = link.Send(new byte[1000 - SendMemory.SendBytes], "t", new SendSettings(MeshFixture.WaitTimeout), CancellationToken.None);
            if (send.IsCompleted)
            {
                var result = await send;
                Assert.Equal((Outcome.Rejected, FailureReason.QueueFull), (result.Outcome, result.Reason));
                return waiting;
            }
        }
    }
}
