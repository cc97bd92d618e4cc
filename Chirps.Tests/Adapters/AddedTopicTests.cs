using System.Collections.Concurrent;
using Chirps.Node;

namespace Chirps.Tests.Adapters;

/// <summary><see cref="IMeshSubscription.AddTopic"/>, on which the groups of SignalR are built.</summary>
public sealed class AddedTopicTests(WebMesh mesh) : IClassFixture<WebMesh>
{
    private readonly ConcurrentQueue<string> _received = new();

    [Theory]
    [InlineData("own.a", "added")]
    [InlineData("own.a", "own.a")]
    [InlineData("own.*", "own.b")]
    public async Task A_message_of_an_added_topic_arrives_once(string pattern, string topic)
    {
        var subscription = Subscribe(pattern);
        subscription.AddTopic(topic);
        subscription.AddTopic(topic);
        await subscription.Announced;

        await EmitAsync(topic);
        await subscription.DisposeAsync();

        Assert.Equal([topic], _received);
    }

    [Fact]
    public async Task A_topic_stays_until_each_addition_is_disposed()
    {
        using var subscription = Subscribe("own");
        var (first, second) = (subscription.AddTopic("twice"), subscription.AddTopic("twice"));
        await subscription.Announced;

        first.Dispose();
        first.Dispose();
        Assert.Equal(1, await EmitAsync("twice"));
        second.Dispose();
        Assert.Equal(0, await EmitAsync("twice"));
    }

    [Fact]
    public void An_ended_subscription_announces_no_topic()
    {
        var before = mesh.Get<MeshNode>(1).Interest.Count;
        var subscription = Subscribe("own");
        using var earlier = subscription.AddTopic("earlier");

        subscription.Dispose();
        using var later = subscription.AddTopic("later");

        Assert.Equal(before, mesh.Get<MeshNode>(1).Interest.Count);
    }

    [Theory]
    [InlineData("")]
    [InlineData("*")]
    [InlineData("chirps.ping")]
    public void An_invalid_or_reserved_topic_is_refused(string topic)
    {
        using var subscription = Subscribe("own");

        Assert.Throws<ArgumentException>(() => subscription.AddTopic(topic));
    }

    private async Task<int> EmitAsync(string topic) => (await mesh.Nodes[0].EmitAsync("", MessageProfile.Control, topic)).Accepted;

    private IMeshSubscription Subscribe(string pattern) => mesh.Nodes[1].SubscribeMatching<string>(pattern, (_, message, _) =>
    {
        _received.Enqueue(message.Topic);
        return default;
    });
}
