using System.Diagnostics.Metrics;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Node;
using Chirps.Node.Requests;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Node;

public sealed class SubscriberTableTests : IDisposable
{
    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly MeshMetrics _metrics;
    private readonly SubscriberTable _table;

    public SubscriberTableTests()
    {
        _metrics = new MeshMetrics(_services.GetRequiredService<IMeterFactory>());
        _table = new SubscriberTable(4, 1 << 20, _metrics);
    }

    public void Dispose()
    {
        _metrics.Dispose();
        _services.Dispose();
    }

    [Fact]
    public void Without_subscribers_messages_are_refused_before_their_topic_is_decoded()
    {
        _table.Take(RequestFrame.AskTopic, static _ => null).Dispose();
        Deliver("a"u8);
        var before = GC.GetAllocatedBytesForCurrentThread();

        Deliver("b"u8);

        Assert.Equal(0, GC.GetAllocatedBytesForCurrentThread() - before);
    }

    [Fact]
    public void A_subscription_that_ends_during_a_delivery_is_reported_as_missing_and_not_as_full()
    {
        var ending = _table.Add(MeshSubscription.AllTopics, 0);
        using var other = _table.Add(MeshSubscription.AllTopics, 0, _ =>
        {
            ending.Dispose();
            return false;
        });

        Assert.Equal(RefusalReason.NoSubscriber, Deliver("a"u8));
    }

    [Fact]
    public void A_replaced_handler_that_ends_does_not_remove_its_successor()
    {
        var taken = 0;
        var former = _table.Take(RequestFrame.AskTopic, static _ => null);
        using var next = _table.Take(RequestFrame.AskTopic, message =>
        {
            message.Dispose();
            taken++;
            return null;
        });

        former.Dispose();
        Deliver("chirps.ask"u8);

        Assert.Equal(1, taken);
    }

    private RefusalReason? Deliver(ReadOnlySpan<byte> topic) => _table.Deliver(MemberId.Parse("a"), Profile.Control, Guid.Empty, topic, []);
}
