using System.Collections.Concurrent;
using Chirps.Grains.Cluster;
using Chirps.Grains.MeshStream;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Grains;

/// <summary>
/// Publishes received messages to the streams <see cref="ChirpsStreams.Messages"/>, for topics with subscriptions in the Orleans cluster. It accepts no others from the node, so that
/// their senders get <see cref="SendFailure.NoSubscriber"/>. Each topic has its own queue and pump, from its first message on.
/// </summary>
internal sealed partial class MessagePublisher(
    MeshNode node, ClusterView view, ClusterLink link, SubscriptionTable subscriptions, TopicAnnouncements announcements, MeshStreams streams, StreamStop stop, ILogger<MessagePublisher> logger)
        : IPublisher
{
    private static readonly TimeSpan _sweepPeriod = TimeSpan.FromSeconds(5);

    /// <summary>How long the pump of a topic that has no subscription by name waits for its next message.</summary>
    private static readonly TimeSpan _idleMax = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();

    // By topic, for the streams that all silos publish to. By stream, for those with only the messages of this node.
    private readonly ConcurrentDictionary<string, MessagePump> _pumps = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<StreamId, MessagePump> _ownPumps = new();
    private bool _isEnding;

    public async Task RunAsync(CancellationToken stopping)
    {
        await link.Synced;
        stop.AddBefore(EndAsync);
        subscriptions.Changed += Change;
        foreach (var stream in subscriptions.Subscribed)
        {
            Change(stream, SubscriptionChange.More);
        }

        // Receives nothing itself: it creates the pump of a topic in time for the first message.
        using var all = node.Subscribers.Add(MeshSubscription.AllTopics, capacity: 0, Prepare);
        announcements.SetAll(streams.MayWantAnyTopic);
        try
        {
            await LoopGuard.RunAsync("The clean-up of streams", SweepAllAsync, logger, TimeProvider.System, stopping);
        }
        finally
        {
            subscriptions.Changed -= Change;
            announcements.Close();
            foreach (var pump in _pumps.Values.Concat(_ownPumps.Values))
            {
                pump.Dispose();
            }
        }
    }

    /// <summary>Accepts no more messages, and waits until every subscription has the received ones.</summary>
    private async Task EndAsync(CancellationToken limit)
    {
        subscriptions.Changed -= Change;
        announcements.Close();
        lock (_gate)
        {
            _isEnding = true;
        }

        streams.Adapter.BeginStop();
        MessagePump[] pumps = [.. _pumps.Values, .. _ownPumps.Values];
        await Task.WhenAll(pumps.Select(static pump => pump.EndAsync())).WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // The pumps end at the rings of the streams, from which Orleans still has to deliver.
        await streams.Adapter.DrainAsync(limit);
        var left = streams.Adapter.Undelivered;
        if (left.Count > 0 || pumps.Any(static pump => pump.Waiting > 0))
        {
            var count = left.Values.Sum() + pumps.Sum(static pump => pump.Waiting);
            node.Counters.Losses.Count(LossCause.Stopped, count);
            LogLeft(logger, count, string.Join(", ", left.Keys.Concat(pumps.Where(static pump => pump.Waiting > 0).Select(static pump => pump.Stream)).Distinct()));
        }
    }

    /// <summary>Creates the pump of a topic that may have subscribers, unless it exists.</summary>
    /// <returns>Always <see langword="false"/>: the subscription that asks does not take the message.</returns>
    private bool Prepare(string topic)
    {
        if (_pumps.ContainsKey(topic))
        {
            return false;
        }

        var stream = ChirpsStreams.Messages(topic);
        if (streams.MayBeWanted(stream))
        {
            lock (_gate)
            {
                if (!_isEnding && !_pumps.ContainsKey(topic))
                {
                    _pumps[topic] = new MessagePump(stream, node.Subscribe(topic), IsWantedAsync(topic, stream), isOwn: false, node, view, link, streams, logger);
                }
            }
        }

        return false;
    }

    private async Task<bool?> IsWantedAsync(string topic, StreamId stream)
    {
        var isWanted = await streams.FindOutAsync(stream);
        if (isWanted == false)
        {
            // If the answer was there at once, this is still within Prepare, which has not added the pump yet. It would stay, confirm messages, and pass none on.
            await Task.Yield();
            Remove(topic, static _ => true);
        }

        return isWanted;
    }

    private void Change(StreamId stream, SubscriptionChange change)
    {
        if (change == SubscriptionChange.More)
        {
            // Every silo registers as a source at once, because a handler that hangs could delay a later registration.
            streams.Adapter.Prepare(stream);
        }

        var key = stream.GetKeyAsString()!;
        if (stream.GetNamespace() == ChirpsStreams.MessagesNamespace && change == SubscriptionChange.More)
        {
            // Stored messages may wait for this subscriber, and a new one that would create the pump may not come.
            _ = Prepare(key);
            announcements.Add(stream, key);
        }
        else if (stream.GetNamespace() == ChirpsStreams.MessagesNamespace && change == SubscriptionChange.None)
        {
            announcements.Remove(stream);
            Remove(key, static _ => true);
            streams.Adapter.Clear(stream);
        }
        else if (stream.GetNamespace() == ChirpsStreams.NodeMessagesNamespace && key.StartsWith($"{view.Self.Node}/", StringComparison.Ordinal))
        {
            ChangeOwn(stream, key[(key.IndexOf('/', StringComparison.Ordinal) + 1)..], change);
        }
    }

    private void ChangeOwn(StreamId stream, string topic, SubscriptionChange change)
    {
        lock (_gate)
        {
            if (change == SubscriptionChange.More && !_isEnding && !_ownPumps.ContainsKey(stream))
            {
                _ownPumps[stream] = new MessagePump(stream, node.Subscribe(topic), Task.FromResult<bool?>(true), isOwn: true, node, view, link, streams, logger);
                announcements.Add(stream, topic);
            }
            else if (change == SubscriptionChange.None && _ownPumps.TryRemove(stream, out var pump))
            {
                announcements.Remove(stream);
                pump.Dispose();
                streams.Adapter.Clear(stream);
            }
        }
    }

    private async Task SweepAllAsync(CancellationToken stopping)
    {
        using var timer = new PeriodicTimer(_sweepPeriod);
        while (await timer.WaitForNextTickAsync(stopping))
        {
            announcements.SetAll(streams.MayWantAnyTopic);
            await SweepAsync();
        }
    }

    /// <summary>
    /// Makes the pumps discard old messages. Removes those that are idle, and those whose topics have no subscribers left: a silo that might have had some has reported that it has none, or is gone.
    /// </summary>
    private async Task SweepAsync()
    {
        foreach (var (topic, pump) in _pumps)
        {
            pump.Wake();
            if (pump.Idle > _idleMax)
            {
                Remove(topic, static pump => pump.Idle > _idleMax);
            }
        }

        // All at once: when Orleans does not answer, each query takes half a minute.
        await Task.WhenAll(_pumps.Select(one => RemoveUnwantedAsync(one.Key, one.Value)));
        streams.RemoveIdle();
    }

    private async Task RemoveUnwantedAsync(string topic, MessagePump pump)
    {
        var stream = ChirpsStreams.Messages(topic);
        var isWanted = await streams.FindOutAsync(stream);
        if (isWanted != false)
        {
            pump.Settle(isWanted);
            return;
        }

        Remove(topic, _ => !streams.MayBeWanted(stream));
        // A subscription may have started just before, and found the old pump.
        _ = streams.MayBeWanted(stream) && Prepare(topic);
    }

    private void Remove(string topic, Predicate<MessagePump> condition)
    {
        lock (_gate)
        {
            if (_pumps.TryGetValue(topic, out var pump) && condition(pump))
            {
                _ = _pumps.TryRemove(topic, out _);
                pump.Dispose();
            }
        }
    }

    [LoggerMessage(4012, LogLevel.Warning, "The silo stops before its subscribers have handled {Count} messages of these streams: {Streams}")]
    private static partial void LogLeft(ILogger logger, long count, string streams);

    [LoggerMessage(4002, LogLevel.Error, "Lost {Count} messages of topic {Topic} after their delivery to this node: the stream did not accept them")]
    internal static partial void LogLost(ILogger logger, int count, string topic, Exception exception);
}
