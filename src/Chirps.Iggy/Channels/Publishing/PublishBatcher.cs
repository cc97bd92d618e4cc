using System.Buffers;
using System.Runtime.CompilerServices;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Node;

namespace Chirps.Channels.Publishing;

/// <summary>
/// Queues messages by partition, and passes them to the <see cref="ChannelWriter"/> in batches. Each partition has one request at a time, with the messages that arrived during the previous one, so
/// they are stored in the order of the calls. Thread-safe.
/// </summary>
/// <param name="source">Finds the store.</param>
/// <param name="writer">Sends a batch.</param>
/// <param name="rules">Handles messages that were not stored.</param>
/// <param name="timeout">The maximum time to find the partitions of a channel, or to create it.</param>
/// <param name="time">The clock.</param>
internal sealed class PublishBatcher(IStoreSource source, ChannelWriter writer, IPublishRules rules, TimeSpan timeout, TimeProvider time)
{
    /// <summary>Idle channels are forgotten when there are this many, or twice as many as were busy the last time.</summary>
    internal const int KeptChannels = 1024;

    private const int BatchMessages = 512;
    private const int BatchBytes = 4 * 1024 * 1024;

    private static readonly TimeSpan _repeatPause = TimeSpan.FromMilliseconds(100);

    /// <summary>Protects all queues. Never held during a call of the writer or the rules.</summary>
    private readonly Lock _gate = new();

    private readonly Dictionary<string, ChannelQueue> _channels = new(StringComparer.Ordinal);
    private int _pruneAt = KeptChannels;

    /// <summary>The number of channels that it knows, for tests.</summary>
    internal int Channels => _channels.Count;

    /// <summary>Adds a message. Its <see cref="OutgoingMessage.Result"/> is always completed, here or by the rules.</summary>
    public void Add(OutgoingMessage message)
    {
        ChannelQueue channel;
        PartitionQueue? started = null;
        var resolves = false;
        lock (_gate)
        {
            channel = QueueOf(message.Channel);

            // Even if the partitions are known by now, a new message must not overtake the unrouted ones.
            if (!channel.IsResolving && KnowsPartitions(channel))
            {
                started = channel.Route(message);
            }
            else
            {
                channel.Unrouted.Enqueue(message);
                resolves = !channel.IsResolving;
                channel.IsResolving = true;
            }
        }

        if (started is not null)
        {
            _ = SendAllAsync(channel, started);
        }
        else if (resolves)
        {
            _ = ResolveAsync(channel);
        }
    }

    /// <summary>Completes messages that have no result yet. They are not sent afterwards.</summary>
    public void Withdraw(IEnumerable<OutgoingMessage> messages)
    {
        lock (_gate)
        {
            foreach (var message in messages)
            {
                message.Complete(message.UncertainSends > 0 ? Outcome.Unknown : Outcome.Rejected, FailureReason.NotConnected);
            }
        }
    }

    private ChannelQueue QueueOf(string name)
    {
        if (_channels.TryGetValue(name, out var known))
        {
            return known;
        }

        if (_channels.Count >= _pruneAt)
        {
            foreach (var (idle, _) in _channels.Where(static one => one.Value is { IsResolving: false, Sending: 0 }).ToArray())
            {
                _channels.Remove(idle);
            }

            _pruneAt = Math.Max(KeptChannels, 2 * _channels.Count);
        }

        return _channels[name] = new ChannelQueue(name);
    }

    /// <summary>An inbox has one partition on every server. For other channels, another server can have a different number, and operators can add some.</summary>
    private bool KnowsPartitions(ChannelQueue channel)
        => DurableChannels.IsInbox(channel.Name)
            || (channel.Known is { Store: { } store } known && store == source.Store && time.GetElapsedTime(known.At) < StoreLink.CacheTime && !source.IsOutdated(channel.Name, known.Partitions));

    /// <summary>Requests the number of partitions of a channel, and routes the messages that wait for it.</summary>
    private async Task ResolveAsync(ChannelQueue channel)
    {
        for (var isResolving = true; isResolving;)
        {
            // The routed messages are older. If they fail and this request fails too, they must reach the outbox first.
            await DrainedAsync(channel).ConfigureAwait(false);

            // Read before the request: if the server changes in the meantime, the answer belongs to the previous one and is requested again.
            var store = source.Store;
            var found = await RequestPartitionsAsync(channel).ConfigureAwait(false);
            var started = new List<PartitionQueue>();
            lock (_gate)
            {
                channel.Known = found is { } partitions ? (store, partitions, time.GetTimestamp()) : default;
                if (KnowsPartitions(channel))
                {
                    started.AddRange(TakeAll(channel.Unrouted).Select(channel.Route).OfType<PartitionQueue>());
                }

                isResolving = channel.IsResolving = channel.Unrouted.Count > 0;
            }

            started.ForEach(partition => _ = SendAllAsync(channel, partition));
        }
    }

    private Task DrainedAsync(ChannelQueue channel)
    {
        lock (_gate)
        {
            return channel.Sending == 0 ? Task.CompletedTask : channel.Drained.Next;
        }
    }

    /// <returns>The number of partitions; <see langword="null"/> if the unrouted messages were passed to the rules instead.</returns>
    private async Task<int?> RequestPartitionsAsync(ChannelQueue channel)
    {
        Exception? failure = null;
        try
        {
            if (!await rules.MustWaitAsync(channel.Name, partition: null).ConfigureAwait(false))
            {
                using var deadline = new CancellationTokenSource(timeout, time);
                return await source.PartitionsAsync(channel.Name, deadline.Token).ConfigureAwait(false);
            }
        }
        catch (Exception exception)
        {
            failure = exception;
        }

        var isRepeated = failure is not null && rules.Repeats(failure, isUnknown: false);
        await (isRepeated ? RepeatAsync(channel, []) : rules.NotStoredAsync(channel.Name, TakeAll(channel.Unrouted), failure, isUnknown: false)).ConfigureAwait(false);
        return null;
    }

    /// <summary>Puts messages before the unrouted ones, because the next store may have other partitions. They are routed when the caller has paused and ended its request.</summary>
    private Task RepeatAsync(ChannelQueue channel, IEnumerable<OutgoingMessage> earlier)
    {
        bool resolves;
        lock (_gate)
        {
            foreach (var message in earlier.Concat(TakeAll(channel.Unrouted)).Where(static message => !message.Result.IsCompleted))
            {
                channel.Unrouted.Enqueue(message);
            }

            (resolves, channel.IsResolving) = (!channel.IsResolving, true);
        }

        if (resolves)
        {
            _ = ResolveAsync(channel);
        }

        return Task.Delay(_repeatPause, time);
    }

    private async Task SendAllAsync(ChannelQueue channel, PartitionQueue partition)
    {
        bool hasSent;
        do
        {
            hasSent = await SendNextAsync(channel, partition).ConfigureAwait(false);
        }
        while (hasSent);
    }

    /// <summary>Passes failed messages to the rules, and then those that wait behind them and would otherwise overtake them.</summary>
    private async Task FailAsync(ChannelQueue channel, PartitionQueue partition, List<OutgoingMessage> failed, Exception failure, bool isUnknown)
    {
        lock (_gate)
        {
            // The channel may have been deleted and created again with another number of partitions.
            channel.Known = default;
            failed.ForEach(message => message.UncertainSends -= isUnknown ? 0 : 1);
        }

        // Taken first: a message that is published after the receipt of a failed one gets its own attempt.
        var waiting = TakeAll(partition.Waiting);
        if (rules.Repeats(failure, isUnknown))
        {
            await RepeatAsync(channel, [.. failed, .. waiting]).ConfigureAwait(false);
            return;
        }

        try
        {
            await rules.NotStoredAsync(channel.Name, failed, failure, isUnknown).ConfigureAwait(false);
        }
        finally
        {
            await rules.NotStoredAsync(channel.Name, waiting, failure, isUnknown: false).ConfigureAwait(false);
        }
    }

    /// <summary>Fills the batch of a partition. If no message waits, the partition is no longer sending.</summary>
    private bool TakeBatch(ChannelQueue channel, PartitionQueue partition)
    {
        var (batch, bytes) = (partition.Batch, 0L);
        batch.Clear();
        lock (_gate)
        {
            while (batch.Count < BatchMessages && partition.Waiting.TryPeek(out var next) && (batch.Count == 0 || bytes + next.Bytes <= BatchBytes))
            {
                if (!partition.Waiting.Dequeue().Result.IsCompleted)
                {
                    batch.Add(next);
                    bytes += next.Bytes;
                    next.UncertainSends++;
                }
            }

            if (batch.Count > 0)
            {
                return true;
            }

            partition.IsSending = false;
            channel.Sending--;
            if (channel.Sending == 0)
            {
                channel.Drained.Raise();
            }

            return false;
        }
    }

    private OutgoingMessage[] TakeAll(Queue<OutgoingMessage> queue)
    {
        lock (_gate)
        {
            OutgoingMessage[] all = [.. queue];
            queue.Clear();
            return all;
        }
    }

    /// <summary>Sends a batch and completes its messages.</summary>
    /// <returns><see langword="false"/> if no message was waiting.</returns>
    [AsyncMethodBuilder(typeof(SharedPoolBuilder<>))]
    private async ValueTask<bool> SendNextAsync(ChannelQueue owner, PartitionQueue queue)
    {
        if (!TakeBatch(owner, queue))
        {
            return false;
        }

        var (channel, partition, batch) = (owner.Name, queue.Number, queue.Batch);
        var encoded = ArrayPool<IggyMessage>.Shared.Rent(batch.Count);
        try
        {
            if (await rules.MustWaitAsync(channel, partition).ConfigureAwait(false))
            {
                await rules.NotStoredAsync(channel, batch, null, isUnknown: false).ConfigureAwait(false);
                return true;
            }

            for (var index = 0; index < batch.Count; index++)
            {
                encoded[index] = batch[index].Encoded;
            }

            var chosen = batch.Exists(static message => message.HasChosenId) ? writer.FindingDuplicates : writer;
            var result = await chosen.WriteAsync(channel, partition, encoded.AsMemory(0, batch.Count), queue.ChosenAmong).ConfigureAwait(false);
            foreach (var part in result.Parts)
            {
                var messages = part.Count == batch.Count ? batch : batch[part.Start..(part.Start + part.Count)];
                if (part.Refusal is null)
                {
                    CompleteStored(messages, partition, part);
                    rules.Stored(channel);
                }
                else
                {
                    messages.ForEach(static message => message.UncertainSends--);
                    await rules.NotStoredAsync(channel, messages, part.Refusal, isUnknown: false).ConfigureAwait(false);
                }
            }

            if (result.Failure is not null)
            {
                await FailAsync(owner, queue, batch[result.Settled..], result.Failure, result.IsUnknown).ConfigureAwait(false);
            }
        }
        catch (Exception failure)
        {
            // An unexpected error. Complete the remaining messages, so that no sender waits forever.
            await FailAsync(owner, queue, batch.FindAll(static message => !message.Result.IsCompleted), failure, isUnknown: true).ConfigureAwait(false);
        }
        finally
        {
            ArrayPool<IggyMessage>.Shared.Return(encoded, clearArray: true);
        }

        return true;
    }

    private static void CompleteStored(List<OutgoingMessage> messages, uint partition, in WrittenPart part)
    {
        var hasOffsets = part.Place switch
        {
            null => false,
            { Offsets: { } each } => each.Count == messages.Count,

            // Some stores report the offset of the first message only. If one of the messages may have been stored before, the offsets of the others cannot be derived from it.
            _ => part.IsExact || messages.Count == 1 || !messages.Exists(static message => message.HasChosenId),
        };
        var nextNew = hasOffsets ? part.Place!.Value.FormerEnd : null;
        for (var index = 0; index < messages.Count; index++)
        {
            var message = messages[index];
            ulong? offset = hasOffsets ? part.Place!.Value.OffsetOf(index) : null;
            var wasStored = nextNew is not null && offset != nextNew;
            nextNew += wasStored ? 0ul : 1ul;

            // After an uncertain send, the store may have recognized this node's own repetition.
            message.Complete(Outcome.Persisted, partition: partition, offset: offset, isDuplicate: wasStored && message.UncertainSends == 1);
        }
    }

    private sealed class ChannelQueue(string name)
    {
        private readonly Dictionary<uint, PartitionQueue> _partitions = [];

        public string Name { get; } = name;

        /// <summary>The messages that wait until the number of partitions is known.</summary>
        public Queue<OutgoingMessage> Unrouted { get; } = new();

        /// <summary>The number of partitions, with the server that reported it and the time.</summary>
        public (IChannelStore? Store, int Partitions, long At) Known { get; set; }

        public bool IsResolving { get; set; }

        /// <summary>The number of partitions that are sending.</summary>
        public int Sending { get; set; }

        /// <summary>Raised when <see cref="Sending"/> becomes zero.</summary>
        public ChangeSignal Drained { get; } = new();

        /// <summary>Adds a message to the queue of its partition.</summary>
        /// <returns>The partition, if the caller must start to send it.</returns>
        public PartitionQueue? Route(OutgoingMessage message)
        {
            var number = DurableChannels.PartitionOf(Name, message.OrderingKey, Known.Partitions);
            if (!_partitions.TryGetValue(number, out var partition))
            {
                _partitions[number] = partition = new PartitionQueue(number);
            }

            partition.Waiting.Enqueue(message);
            if (partition.IsSending)
            {
                return null;
            }

            partition.IsSending = true;
            partition.ChosenAmong = Known.Partitions;
            Sending++;
            return partition;
        }
    }

    private sealed class PartitionQueue(uint number)
    {
        public uint Number { get; } = number;

        /// <summary>The number of partitions with which the messages were routed.</summary>
        public int ChosenAmong { get; set; }

        public Queue<OutgoingMessage> Waiting { get; } = new();

        /// <summary>The messages of the current request. Reused for the next one.</summary>
        public List<OutgoingMessage> Batch { get; } = [];

        public bool IsSending { get; set; }
    }
}
