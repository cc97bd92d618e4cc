using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Records;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Embedded.Sessions;

/// <summary>Commands for stored offsets.</summary>
internal sealed partial class CommandHandler
{
    private IggyStatus GetOffset(Request request)
    {
        if (!request.TryRead(out GetOffsetRequest get))
        {
            return IggyStatus.InvalidCommand;
        }

        // The response is empty for anything that does not exist. Clients that are not members of a group may also read its offsets.
        var status = TryFind(get.Stream, get.Topic, out var stream, out var topic, out var open);
        if (status != IggyStatus.Ok
            || !May(request.Client, Polling, stream, topic)
            || TryKey(request.Client, topic, open, get.Consumer, get.Partition, advancesRoundRobin: false, out var place)
                is not (IggyStatus.Ok or IggyStatus.NotAMember or IggyStatus.PartitionNotOwned)
            || place.Partition is not { } partition)
        {
            return IggyStatus.Ok;
        }

        // An empty response would make the reader start at the beginning, although the new partition may have its offset.
        if (request.IsOutdated(place.Context))
        {
            return IggyStatus.PartitionReplaced;
        }

        if (Storage.Offsets.Find(place.Key) is { } stored)
        {
            new OffsetInfo(partition.Id, partition.CurrentOffset, stored).Write(request.Reply);
        }

        return IggyStatus.Ok;
    }

    private async ValueTask<IggyStatus> StoreOffsetAsync(Request request)
    {
        if (!request.TryRead(out StoreOffsetRequest store))
        {
            return IggyStatus.InvalidCommand;
        }

        var status = TryPlace(request.Client, store.Stream, store.Topic, store.Consumer, store.Partition, advancesRoundRobin: false, out var place);
        if (status != IggyStatus.Ok || request.IsOutdated(place.Context))
        {
            return status != IggyStatus.Ok ? status : IggyStatus.PartitionReplaced;
        }

        // The key belongs to this log. If the partition is purged after the check, the offset goes with the log.
        var log = place.Partition.Log;
        if (store.Offset >= log.NextOffset || (store.Read is { } read && log.Lacks(read.Offset, read.StoredAt)))
        {
            return IggyStatus.InvalidOffset;
        }

        await Storage.Offsets.StoreAsync(place.Key, store.Offset).ConfigureAwait(false);
        return IggyStatus.Ok;
    }

    private async ValueTask<IggyStatus> DeleteOffsetAsync(Request request)
    {
        if (!request.TryRead(out DeleteOffsetRequest delete))
        {
            return IggyStatus.InvalidCommand;
        }

        var status = TryPlace(request.Client, delete.Stream, delete.Topic, delete.Consumer, delete.Partition, advancesRoundRobin: false, out var place);
        if (status != IggyStatus.Ok || request.IsOutdated(place.Context))
        {
            return status != IggyStatus.Ok ? status : IggyStatus.PartitionReplaced;
        }

        if (Storage.Offsets.Remove(place.Key) is not { } removal)
        {
            return IggyStatus.ConsumerOffsetNotFound;
        }

        await removal.ConfigureAwait(false);
        return IggyStatus.Ok;
    }

    private IggyStatus TryPlace(ClientSession client, in IggyIdentifier streamId, in IggyIdentifier topicId, IggyConsumer consumer, uint? named, bool advancesRoundRobin, out OffsetPlace place)
    {
        place = default;
        var status = TryFind(streamId, topicId, out var stream, out var topic, out var open);
        if (status != IggyStatus.Ok)
        {
            return status;
        }

        if (IsForeign(client, consumer, topic.Name) || !May(client, Polling, stream, topic))
        {
            return IggyStatus.Unauthorized;
        }

        return TryKey(client, topic, open, consumer, named, advancesRoundRobin, out place);
    }

    /// <summary>Finds the partition, and the key of its stored offset.</summary>
    private static IggyStatus TryKey(ClientSession client, TopicState topic, ServerTopic open, IggyConsumer consumer, uint? named, bool advancesRoundRobin, out OffsetPlace place)
    {
        place = default;
        if (!consumer.IsGroup)
        {
            return Place(topic, open, consumer, named ?? 0, IggyStatus.Ok, out place);
        }

        if (CatalogState.Find(topic, consumer.Id) is not { } group)
        {
            return IggyStatus.GroupNotFound;
        }

        var (chosen, status) = open.With(group, members => Choose(members, client.Id, named, advancesRoundRobin));
        return Place(topic, open, IggyConsumer.Group(group.Key), chosen, status, out place);
    }

    private static (uint Partition, IggyStatus Status) Choose(GroupMembers members, uint client, uint? named, bool advancesRoundRobin)
    {
        var owned = members.PartitionsOf(client);
        if (!members.Contains(client))
        {
            return (named ?? 0, IggyStatus.NotAMember);
        }

        if (named is { } partition)
        {
            return (partition, owned.Contains(partition) ? IggyStatus.Ok : IggyStatus.PartitionNotOwned);
        }

        uint? first = owned.Count > 0 ? owned[0] : null;
        var next = advancesRoundRobin ? members.NextPartition(client) : first;
        return (next ?? 0, next is null ? IggyStatus.PartitionNotOwned : IggyStatus.Ok);
    }

    private static IggyStatus Place(TopicState topic, ServerTopic open, IggyConsumer consumer, uint partitionId, IggyStatus status, out OffsetPlace place)
    {
        var partition = open.Find(partitionId);
        place = partition is null ? default : new OffsetPlace(partition, new OffsetKey(topic.Key, partition.Key, consumer), ContextOf(topic, partitionId));
        return partition is null && status == IggyStatus.Ok ? IggyStatus.PartitionNotFound : status;
    }

    /// <summary>Returns the context of a partition. Its creation time serves as the incarnation, because it differs if the partition is created again.</summary>
    private static PartitionContext ContextOf(TopicState topic, uint partition)
        => new(partition < topic.Partitions.Length ? Math.Max(1, topic.Partitions[(int)partition].CreatedMicroseconds) : 1);

    private readonly record struct OffsetPlace(ServerPartition Partition, OffsetKey Key, PartitionContext Context);
}
