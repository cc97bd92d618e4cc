using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Tests.Node;

/// <summary>The queue of a subscriber is bounded in bytes, and independent of other subscribers.</summary>
public sealed class SubscriberQueueTests : IAsyncLifetime
{
    private readonly MeshFixture _mesh = new();
    private MeshNode _node = null!;

    public async Task InitializeAsync()
    {
        var options = _mesh.Options("a");
        options.Limits.SubscriberQueueBytes = 1000;
        _node = await _mesh.StartAsync(options);
    }

    public async Task DisposeAsync() => await _mesh.DisposeAsync();

    [Fact]
    public async Task A_message_that_one_subscriber_disposes_of_twice_stays_whole_for_the_others()
    {
        using var careless = _node.Subscribe("t");
        using var careful = _node.Subscribe("t");
        await SendAsync(100, fill: 1);
        var first = await careless.Messages.ReadAsync();
        using var second = await careful.Messages.ReadAsync();

        first.Dispose();
        first.Dispose();
        await SendAsync(100, fill: 2);
        first.Dispose();

        Assert.True(first.Payload.IsEmpty);
        Assert.Equal(Enumerable.Repeat((byte)1, 100), second.Payload.ToArray());
        using var next = await careful.Messages.ReadAsync();
        Assert.Equal(Enumerable.Repeat((byte)2, 100), next.Payload.ToArray());
    }

    [Theory]
    [InlineData(500, 2)]
    [InlineData(501, 1)]
    [InlineData(5000, 1)] // a first message always has room
    [InlineData(0, 10)]
    [Expects(LogEvent.SubscriptionDropped, "message_drops:subscriber_full")]
    public async Task Messages_wait_up_to_a_number_of_bytes(int bytes, int expected)
    {
        using var subscription = _node.Subscribe("t");

        var results = new List<SendResult>();
        for (var number = 0; number < 10; number++)
        {
            results.Add(await SendAsync(bytes));
        }

        Assert.Equal((expected, 10 - expected), (subscription.Received, subscription.Dropped));
        Assert.All(results.Skip(expected), static result => Assert.Equal(FailureReason.SubscriberFull, result.Reason));
    }

    [Fact]
    [Expects(LogEvent.SubscriptionDropped, "message_drops:subscriber_full")]
    public async Task Reading_frees_space()
    {
        using var subscription = _node.Subscribe("t");
        _ = await SendAsync(900);
        Assert.Equal(FailureReason.SubscriberFull, (await SendAsync(900)).Reason);

        (await subscription.Messages.ReadAsync()).Dispose();

        Assert.Equal(Outcome.Delivered, (await SendAsync(900)).Outcome);
    }

    private async Task<SendResult> SendAsync(int bytes, byte fill = 0)
        => await _node.SendAsync(MemberId.Parse("a"), Enumerable.Repeat(fill, bytes).ToArray(), Profile.Control, "t");

    [Theory]
    [InlineData(64, 1024, 64)]
    [InlineData(64, 150, 18)]
    [InlineData(64, 0, 64)]
    public void A_queue_is_limited_to_its_share_of_a_small_container(int configured, int available, int expected)
        => Assert.Equal(expected, MemoryShare.AtMost(configured, available));
}
