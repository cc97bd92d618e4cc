using System.Globalization;
using System.Runtime.ExceptionServices;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Copying;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Embedded.Log;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Backend;

/// <summary>
/// Copies the messages in this node's store to the server that won the election: all messages in channels created by users, and in the channels of the nodes only what some reader has not
/// processed. Delivers at least once, in the order of each partition. The progress is saved in the store, which is not changed otherwise.
/// </summary>
/// <param name="node">The node that owns the store.</param>
/// <param name="target">The connection to the other server.</param>
/// <param name="winner">The other server.</param>
/// <param name="log">The logger.</param>
internal sealed partial class StoreHandover(INodeContext node, StoreLink target, AnnouncedServer winner, ILogger log)
{
    private const int BatchMessages = 512;
    private const int BatchBytes = 1024 * 1024;

    /// <summary>The maximum number of rounds while the store is still in use. Each round copies only what was stored during the previous one.</summary>
    private const int RoundsMax = 10;

    /// <summary>The name under which version 0.2.0 stored its progress, regardless of the receiver.</summary>
    private static readonly IggyConsumer _former = IggyConsumer.Of("chirps.handover");

    private readonly IggyConsumer _consumer = IggyConsumer.Of(string.Create(CultureInfo.InvariantCulture, $"chirps.handover/{winner.Store}"));
    private readonly ChannelWriter _writer = new(target);

    /// <summary>Copies most messages of channels created by users, while new ones are still being stored. The nodes' own channels are short and still being read, so they are copied last.</summary>
    /// <exception cref="StoreException">The other server cannot be reached or refused a request.</exception>
    public async Task MoveChannelsAsync(Storage store, CancellationToken cancellationToken)
    {
        for (var round = 0; round < RoundsMax && await MoveAsync(store, static topic => !DurableChannels.IsReserved(topic.Name), cancellationToken).ConfigureAwait(false) > BatchMessages; round++)
        {
        }
    }

    /// <summary>Copies all remaining messages, except the claims of groups, which apply only to this store. No message may be stored in the meantime.</summary>
    /// <exception cref="StoreException">The other server cannot be reached or refused a request.</exception>
    public async Task MoveAllAsync(Storage store, CancellationToken cancellationToken)
    {
        // Recorded first, because a member that has lost this server changes to the other one before the end.
        var broadcast = store.State.Find(target.Stream)?.Topics.Values.FirstOrDefault(static topic => topic.Name == DurableChannels.Broadcast);
        if (StoreIdentity.Of([.. broadcast?.Groups.Select(static group => ReaderRecords.RecordOf(group.Name)) ?? []]) is { Name: not null } identity)
        {
            await target.PartitionsAsync(DurableChannels.Broadcast, cancellationToken).ConfigureAwait(false);
            await identity.MergeIntoAsync(target.Required(), cancellationToken).ConfigureAwait(false);
        }

        await MoveAsync(store, static topic => topic.Name != DurableChannels.GroupLog, cancellationToken).ConfigureAwait(false);
    }

    private async Task<long> MoveAsync(Storage store, Func<TopicState, bool> isWanted, CancellationToken cancellationToken)
    {
        var moved = 0L;
        foreach (var topic in store.State.Find(target.Stream)?.Topics.Values.Where(isWanted) ?? [])
        {
            foreach (var partition in store.Find(topic)?.Partitions ?? [])
            {
                moved += await MoveAsync(store, topic, partition, cancellationToken).ConfigureAwait(false);
            }
        }

        if (moved > 0)
        {
            LogMoved(log, moved, winner.Host.ToString());
        }

        return moved;
    }

    private async Task<long> MoveAsync(Storage store, TopicState topic, ServerPartition partition, CancellationToken cancellationToken)
    {
        var place = new OffsetKey(topic.Key, partition.Key, _consumer);
        var next = Math.Max(store.Offsets.Find(place) is null ? NextOf(store, place with { Consumer = _former }) : NextOf(store, place), FirstUnfinished(store, topic, partition.Key));
        var moved = 0L;
        while (next < partition.Extent.NextOffset)
        {
            using var buffer = new WireBuffer();
            LogRead read;
            try
            {
                read = partition.Log.Read(next, BatchMessages, BatchBytes, buffer);
            }
            catch (LogCorruptException damage)
            {
                node.Losses.Count(LossCause.Gap, Losses.Between(next, damage.NextOffset));
                LogPassedOver(log, next, damage.NextOffset, topic.Name, partition.Id);
                next = damage.NextOffset;
                continue;
            }

            if (read.Count == 0)
            {
                break;
            }

            await SendAsync(topic, partition.Id, buffer.Memory, cancellationToken).ConfigureAwait(false);

            // Store the progress only after the other server has the messages. After a crash in between, a batch is sent twice, which is harmless because of the ids.
            await store.Offsets.StoreAsync(place, read.LastOffset).ConfigureAwait(false);
            next = read.LastOffset + 1;
            moved += read.Count;
        }

        return moved;
    }

    /// <summary>Returns the first offset that some member may not have processed. 0 for channels created by users, which can be read repeatedly.</summary>
    private ulong FirstUnfinished(Storage store, TopicState topic, uint partition)
    {
        if (DurableChannels.NodeOf(topic.Name) is { } owner)
        {
            return NextOf(store, new OffsetKey(topic.Key, partition, DurableChannels.Reader(owner)));
        }

        return topic.Name == DurableChannels.Broadcast
            ? node.Membership.Members.Min(member => NextOf(store, new OffsetKey(topic.Key, partition, DurableChannels.Reader(member.Id))))
            : 0;
    }

    private static ulong NextOf(Storage store, OffsetKey place) => store.Offsets.Find(place) is { } stored ? stored + 1 : 0;

    private async Task SendAsync(TopicState topic, uint partition, ReadOnlyMemory<byte> stored, CancellationToken cancellationToken)
    {
        // An inbox keeps the retention that its owner has set here.
        var channel = topic.Name;
        var partitions = await target.PartitionsAsync(channel, DurableChannels.IsInbox(channel) ? IggyStore.RetentionOf(topic.ExpiryMicroseconds) : null, cancellationToken).ConfigureAwait(false);
        foreach (var group in Decode(stored).GroupBy(message => CopiedMessages.PartitionOf(channel, message, partition, partitions)))
        {
            foreach (var send in CopiedMessages.Split(group))
            {
                var result = await _writer.WriteAsync(channel, group.Key, send, cancellationToken).ConfigureAwait(false);
                foreach (var refusal in result.Parts.Select(part => part.Refusal).OfType<StoreException>())
                {
                    LogNotMoved(log, refusal.Message);
                }

                if (result.Failure is { } failure)
                {
                    ExceptionDispatchInfo.Throw(failure);
                }
            }
        }
    }

    private static List<IggyMessage> Decode(ReadOnlyMemory<byte> stored)
    {
        var messages = new List<IggyMessage>();
        for (var at = 0; ClassicMessage.TryRead(stored.Span[at..], out var size, out var view) == IggyStatus.Ok; at += size)
        {
            var payloadAt = at + ClassicMessage.HeaderBytes;
            messages.Add(new IggyMessage(stored.Slice(payloadAt, view.Payload.Length))
            {
                Id = view.Id,
                UserHeaders = stored.Slice(payloadAt + view.Payload.Length, view.UserHeaders.Length),
                OriginMicroseconds = view.OriginMicroseconds,
            });
        }

        return messages;
    }

    [LoggerMessage(3214, LogLevel.Information, "Handed over {Count} stored durable messages to the server on {Host}")]
    private static partial void LogMoved(ILogger logger, long count, string host);

    [LoggerMessage(3215, LogLevel.Warning, "Handing over stored durable messages failed. They remain on this node, and it will be retried: {Why}")]
    internal static partial void LogNotMoved(ILogger logger, string why);

    [LoggerMessage(3216, LogLevel.Error, "Messages from offset {Offset} up to, not including, {NextOffset} of channel {Channel}, partition {Partition}, are damaged on disk and were not handed over")]
    private static partial void LogPassedOver(ILogger logger, ulong offset, ulong nextOffset, string channel, uint partition);
}
