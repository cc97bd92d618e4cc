using System.Collections.Concurrent;
using Chirps.Engine.Interest;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Node.Interest;
using Chirps.Node.Tracing;

namespace Chirps.Node;

/// <summary>The subscribers of each topic. Delivery never waits: if a queue is full, only its subscriber loses the message.</summary>
internal sealed partial class SubscriberTable(int defaultCapacity, long capacityBytes, MeshMetrics metrics, string node = "", InterestAnnouncer? interest = null) : IDurableSubscribers
{
    /// <summary>A larger payload is copied into its array by the subscriber, so that the transport's thread need not.</summary>
    private const int OwnArrayBytesMax = 1024;

    private readonly Lock _writing = new();
    private readonly TopicNames _names = new();

    // The arrays are replaced, never changed: delivery reads them without a lock. Writers hold _writing.
    private readonly ConcurrentDictionary<string, MeshSubscription[]> _byTopic = new(StringComparer.Ordinal);

    private readonly PatternTable _patterns = new();
    private readonly ConcurrentDictionary<string, Func<InboundMessage, RefusalReason?>> _internalHandlers = new(StringComparer.Ordinal);
    private readonly LinkedList<MeshSubscription> _subscriptions = [];
    private volatile MeshSubscription[] _toAll = [];
    private volatile int _count; // zero without subscribers: then the topic need not even be decoded
    private volatile bool _hasLocalOnly;
    private bool _isClosed;

    public MeshSubscription Add(string topic, int capacity, Func<string, bool>? filter = null)
    {
        if (topic == MeshSubscription.AllTopics)
        {
            return Add(topic, shape: default, capacity, filter, filter is null ? InterestKey.All : null);
        }

        Topics.Check(topic);
        return Add(topic, shape: default, capacity, filter, Topics.IsInternal(topic) ? null : InterestKey.Of(topic));
    }

    /// <summary>Subscribes to the Control and Ephemeral messages of the topics that match a pattern.</summary>
    /// <exception cref="ArgumentException">The pattern is not valid.</exception>
    public MeshSubscription AddPattern(string pattern, int capacity)
    {
        var shape = Topics.ParsePattern(pattern);
        return Add(pattern, shape, capacity, filter: null, InterestKey.Of(pattern, shape));
    }

    /// <summary>Returns whether a topic that is not internal has a subscriber.</summary>
    public bool HasSubscriber(string topic) => Matching(topic).Length > 0 || Of(topic).Length > 0;

    /// <summary>Returns whether a topic is subscribed by its name. Calls no filter.</summary>
    public bool HasSubscriberByName(string topic) => Array.Exists(Of(topic), static one => one.IsWanted is null);

    /// <summary>Ends a subscription for other nodes, for stored messages and in reports. It still receives what this node sends.</summary>
    public void MakeLocalOnly(MeshSubscription subscription)
    {
        lock (_writing)
        {
            (subscription.IsLocalOnly, _hasLocalOnly) = (true, true);
            subscription.Announcement?.Dispose();
        }

        RaiseChanged(subscription);
    }

    /// <summary>Delivers a message to all subscribers of its topic.</summary>
    /// <remarks><paramref name="frames"/> may give the payload's buffer to the subscribers, so the payload must not be used after this returns.</remarks>
    /// <returns><see langword="null"/> if at least one queue has accepted the message, otherwise the reason why none has.</returns>
    public RefusalReason? Deliver(
        MemberId from, Profile profile, Guid id, ReadOnlySpan<byte> topic, ReadOnlySpan<byte> payload, in TraceContext trace = default, bool isBroadcast = false, FrameAssembler? frames = null,
        ReadOnlySpan<byte> headers = default)
        => Deliver(from, profile, id, topic, payload, trace, isBroadcast, frames, headers, out _);

    /// <summary>The same; <paramref name="isWanted"/> is set if only subscriptions have the message that may turn out to have no reader, see <see cref="MeshSubscription.IsWanted"/>.</summary>
    public RefusalReason? Deliver(
        MemberId from, Profile profile, Guid id, ReadOnlySpan<byte> topic, ReadOnlySpan<byte> payload, in TraceContext trace, bool isBroadcast, FrameAssembler? frames, ReadOnlySpan<byte> headers,
        out Task<bool?>? isWanted)
    {
        isWanted = null;
        if (_count == 0)
        {
            return RefuseWithoutSubscriber(isLoss: !isBroadcast);
        }

        var name = _names.Of(topic);
        var isInternal = Topics.IsInternal(name);
        if (isInternal && _internalHandlers.TryGetValue(name, out var take))
        {
            return DeliverInternal(take, new Arrival(from, profile, id, name, trace), payload, headers, frames);
        }

        var isLoss = !isBroadcast && !isInternal;
        var toAll = isInternal ? [] : Matching(name); // first: their filters may subscribe by name
        var named = Of(name);
        if (_hasLocalOnly && from.ToString() != node)
        {
            (named, toAll) = (Array.FindAll(named, IsPublic), Array.FindAll(toAll, IsPublic));
        }

        if (named.Length + toAll.Length == 0)
        {
            return RefuseWithoutSubscriber(isLoss);
        }

        var isPlain = payload.Length <= OwnArrayBytesMax && headers.IsEmpty && !trace.IsPresent && !MeshTracing.Source.HasListeners();
        MessageBody? body = null;
        var (taken, isFull) = (false, false);
        for (var index = 0; index < named.Length + toAll.Length; index++)
        {
            var subscription = index < named.Length ? named[index] : toAll[index - named.Length];
            InboundMessage message;
            if (isPlain && subscription.KeepsPayloads)
            {
                message = new InboundMessage(from, name, profile, id, isBroadcast, payload);
            }
            else if (body is null)
            {
                // One activity for the receipt, however many subscribers there are. It ends with the body, when the last subscriber is done.
                body = MessageBody.Rent(payload, headers, trace, frames);
                CompactFor(named, body);
                CompactFor(toAll, body);
                message = new InboundMessage(from, name, profile, id, isBroadcast, body);
                body.StartTrace(node, message);
            }
            else
            {
                message = new InboundMessage(from, name, profile, id, isBroadcast, body);
            }

            if (subscription.TryPost(message))
            {
                taken = true;
            }
            else if (!subscription.IsEnded)
            {
                isFull = true;
                RecordDrop(subscription, from, profile, isBroadcast);
            }
        }

        body?.Release();
        if (!taken && isFull)
        {
            return RefusalReason.SubscriberFull;
        }

        if (!taken)
        {
            // All subscriptions have ended since they were looked up.
            return RefuseWithoutSubscriber(isLoss);
        }

        isWanted = toAll.Length == 0 && Array.TrueForAll(named, static one => one.IsWanted is not null) ? named[0].IsWanted : null;
        metrics.MessageReceived(profile, payload.Length);
        return null;
    }

    /// <summary>Registers the handler of an internal topic. It is called directly on the transport's thread, without a queue.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="take">Takes over a message, or disposes of it and returns the reason. Must not block.</param>
    public IDisposable Take(string topic, Func<InboundMessage, RefusalReason?> take)
    {
        lock (_writing)
        {
            _internalHandlers[topic] = take;
            Count();
        }

        return new Registration(this, topic, take);
    }

    public IEnumerable<MeshSubscription> Readers => All().Where(static one => IsPublic(one) && !Topics.IsInternal(one.Topic) && !one.Shape.IsPattern);

    public event Action? Changed;

    public bool Offer(
        MeshSubscription subscription, MemberId from, Guid id, string topic, ReadOnlySpan<byte> payload, in TraceContext trace, bool isBroadcast, IStoredSource source, ulong offset,
        ReadOnlySpan<byte> headers = default, Guid? resentId = null)
    {
        var body = MessageBody.Rent(payload, headers, trace);
        CompactFor([subscription], body);
        var message = new InboundMessage(from, topic, Profile.Durable, id, isBroadcast, body);
        body.StartTrace(node, message);
        body.SetSource(source, offset, resentId);
        body.Release();
        if (subscription.TryTake(message))
        {
            return true;
        }

        body.SetSource(null, 0);
        message.Dispose();
        return false;
    }

    public void CountStored(int bytes) => metrics.MessageReceived(Profile.Durable, bytes);

    /// <summary>Counts a repeated message, which was not delivered again.</summary>
    public void CountDuplicate() => metrics.DuplicateReceived();

    public IReadOnlyList<SubscriptionReport> Report() => [.. All().Where(IsPublic).Select(static subscription => subscription.Report())];

    public void Close()
    {
        lock (_writing)
        {
            _isClosed = true;
        }

        foreach (var subscription in All())
        {
            subscription.Dispose();
        }
    }

    private static bool IsPublic(MeshSubscription subscription) => !subscription.IsLocalOnly;

    private MeshSubscription Add(string topic, PatternShape shape, int capacity, Func<string, bool>? filter, InterestKey? announced)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(capacity);
        var subscription = new MeshSubscription(topic, capacity == 0 ? defaultCapacity : capacity, capacityBytes, Remove) { Filter = filter, Shape = shape };
        lock (_writing)
        {
            _subscriptions.AddLast(subscription.Entry);
            if (shape.IsPattern)
            {
                _patterns.Add(subscription);
            }
            else
            {
                Put(topic, [.. Of(topic), subscription]);
            }

            Count();
            subscription.Announcement = announced is { } key ? interest?.Announce(key) : null;
        }

        if (_isClosed)
        {
            subscription.Dispose(); // or its reader would wait forever
        }

        RaiseChanged(subscription);
        return subscription;
    }

    /// <summary>Refuses a message without a subscriber.</summary>
    /// <param name="isLoss">Not for broadcasts, which reach nodes that do not want their topic, and not for internal topics, with which nodes find out who answers.</param>
    private RefusalReason RefuseWithoutSubscriber(bool isLoss)
    {
        if (isLoss)
        {
            metrics.MessageDropped(LossReason.NoSubscriber);
        }

        return RefusalReason.NoSubscriber;
    }

    private static void CompactFor(ReadOnlySpan<MeshSubscription> subscriptions, MessageBody body)
    {
        foreach (var subscription in subscriptions)
        {
            if (subscription.Queue.WantsCompact(body.Bytes.Length))
            {
                body.Compact();
            }
        }
    }

    private RefusalReason? DeliverInternal(Func<InboundMessage, RefusalReason?> take, in Arrival arrival, ReadOnlySpan<byte> payload, ReadOnlySpan<byte> headers, FrameAssembler? frames)
    {
        var body = MessageBody.Rent(payload, headers, arrival.Trace, frames);
        var message = new InboundMessage(arrival.From, arrival.Topic, arrival.Profile, arrival.Id, isBroadcast: false, body);
        body.StartTrace(node, message);
        body.Release();
        if (take(message) is { } refusal)
        {
            if (refusal != RefusalReason.NoSubscriber)
            {
                metrics.MessageDropped(LossReason.SubscriberFull);
            }

            return refusal;
        }

        metrics.MessageReceived(arrival.Profile, payload.Length);
        return null;
    }

    private MeshSubscription[] Of(string topic) => _byTopic.TryGetValue(topic, out var subscriptions) ? subscriptions : [];

    private MeshSubscription[] All()
    {
        lock (_writing)
        {
            return [.. _subscriptions];
        }
    }

    /// <summary>Returns the subscriptions to all topics whose filters accept a topic, and those whose patterns match it. Not for internal topics.</summary>
    private MeshSubscription[] Matching(string topic)
    {
        var all = _toAll;
        return _patterns.AppendMatching(Array.TrueForAll(all, static one => one.Filter is null) ? all : Filtered(all, topic), topic);
    }

    private static MeshSubscription[] Filtered(MeshSubscription[] all, string topic)
    {
        MeshSubscription[] accepted = [];
        foreach (var subscription in all)
        {
            if (subscription.Filter?.Invoke(topic) != false)
            {
                accepted = [.. accepted, subscription];
            }
        }

        return accepted;
    }

    private void Remove(MeshSubscription subscription)
    {
        lock (_writing)
        {
            if (subscription.Entry.List is null)
            {
                return;
            }

            subscription.Announcement?.Dispose();
            RemoveAddedTopics(subscription);
            _subscriptions.Remove(subscription.Entry);
            if (subscription.Shape.IsPattern)
            {
                _patterns.Remove(subscription);
            }
            else
            {
                Unlist(subscription.Topic, subscription);
            }

            Count();
        }

        RaiseChanged(subscription);
    }

    private void RaiseChanged(MeshSubscription subscription)
    {
        if (!subscription.Shape.IsPattern)
        {
            Changed?.Invoke();
        }
    }

    private void Unlist(string topic, MeshSubscription subscription) => Put(topic, Array.FindAll(Of(topic), other => other != subscription));

    private void Put(string topic, MeshSubscription[] subscriptions)
    {
        if (subscriptions.Length > 0)
        {
            _byTopic[topic] = subscriptions;
        }
        else
        {
            _ = _byTopic.TryRemove(topic, out _);
        }

        _toAll = Of(MeshSubscription.AllTopics);
    }

    private void Count() => _count = _subscriptions.Count + _internalHandlers.Count;

    private readonly record struct Arrival(MemberId From, Profile Profile, Guid Id, string Topic, TraceContext Trace);

    private sealed class Registration(SubscriberTable table, string topic, Func<InboundMessage, RefusalReason?> take) : IDisposable
    {
        public void Dispose()
        {
            lock (table._writing)
            {
                // Removes only its own handler: another one may have replaced it.
                table._internalHandlers.TryRemove(new(topic, take));
                table.Count();
            }
        }
    }
}
