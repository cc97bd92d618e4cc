using Chirps.Engine.Interest;

namespace Chirps.Node;

/// <content>Subscriptions that receive several topics in one queue.</content>
internal sealed partial class SubscriberTable
{
    /// <summary>Delivers the Control and Ephemeral messages of another topic to a subscription, until the result or the subscription is disposed.</summary>
    /// <exception cref="ArgumentException">The topic is not valid.</exception>
    public IDisposable AddTopic(MeshSubscription subscription, string topic)
    {
        Topics.Check(topic);
        if (topic == MeshSubscription.AllTopics || Topics.IsInternal(topic))
        {
            throw new ArgumentException($"The topic '{topic}' is reserved, and cannot be added to a subscription.", nameof(topic));
        }

        lock (_writing)
        {
            var topics = subscription.AddedTopics ??= new(StringComparer.Ordinal);
            if (topics.TryGetValue(topic, out var added))
            {
                topics[topic] = (added.Uses + 1, added.Announcement);
            }
            else if (!subscription.IsEnded && !Receives(subscription, topic))
            {
                Put(topic, [.. Of(topic), subscription]);
                var announcement = interest?.Announce(InterestKey.Of(topic));
                topics[topic] = (1, announcement);
                subscription.LastAnnouncement = announcement;
            }
        }

        return new AddedTopic(this, subscription, topic);
    }

    private bool Receives(MeshSubscription subscription, string topic)
        => subscription.Shape.IsPattern ? _patterns.AppendMatching([], topic).Contains(subscription) : subscription.Wants(topic);

    private void RemoveTopic(MeshSubscription subscription, string topic)
    {
        lock (_writing)
        {
            if (subscription.AddedTopics is not { } topics || !topics.Remove(topic, out var added))
            {
                return;
            }

            if (added.Uses > 1)
            {
                topics[topic] = (added.Uses - 1, added.Announcement);
                return;
            }

            added.Announcement?.Dispose();
            Unlist(topic, subscription);
        }
    }

    private void RemoveAddedTopics(MeshSubscription subscription)
    {
        foreach (var (topic, added) in subscription.AddedTopics ?? [])
        {
            added.Announcement?.Dispose();
            Unlist(topic, subscription);
        }

        subscription.AddedTopics = null;
    }

    private sealed class AddedTopic(SubscriberTable table, MeshSubscription subscription, string topic) : IDisposable
    {
        private bool _isDisposed;

        public void Dispose()
        {
            if (!Interlocked.Exchange(ref _isDisposed, true))
            {
                table.RemoveTopic(subscription, topic);
            }
        }
    }
}
