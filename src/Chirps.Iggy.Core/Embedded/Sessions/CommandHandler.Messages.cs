using System.Runtime.InteropServices;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Embedded.Log;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Iggy.Protocol.Records;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Embedded.Sessions;

/// <summary>Commands to send and poll messages.</summary>
internal sealed partial class CommandHandler
{
    /// <summary>The partition in the response to a VSR client that polls a partition it does not own.</summary>
    private const uint NoPartition = uint.MaxValue;

    private async ValueTask<IggyStatus> SendAsync(Request request)
    {
        var status = TryRoute(request, out var send);
        if (status != IggyStatus.Ok)
        {
            return status;
        }

        using var converted = send.Converted;
        var result = await send.Partition.Log.AppendAsync(send.Messages, send.Count, request.Client.IsAlone).ConfigureAwait(false);
        // Raised after the append: waiting polls check again and must find the message.
        send.Open.Wake(send.Partition.Id);
        if (send.Topic.Name != server.Options.RenewalTopic)
        {
            Storage.Changes.Raise();
        }

        if (request.Client.WantsPlaces)
        {
            var place = new SendPlace(send.Partition.Id, result.FirstOffset);
            var forChirps = place with { Offsets = result.Offsets, FormerEnd = result.FormerEnd };
            SendPlace.Write(request.Reply, send.Stream, send.Topic.Id, request.Client.WantsEachPlace ? forChirps : place);
        }

        return IggyStatus.Ok;
    }

    private IggyStatus TryRoute(Request request, out RoutedSend routed)
    {
        routed = default;
        var routesAtClient = request.Client.Dialect.Messages.RoutesAtClient;
        var status = request.Client.Dialect.Messages.TryReadSend(request.Payload.Span, out var send);
        if (status != IggyStatus.Ok)
        {
            return status;
        }

        status = TryFind(send.Stream, send.Topic, out var stream, out var topic, out var open);
        var partition = status == IggyStatus.Ok ? open.Route(send.Partitioning) : null;
        if (partition is null)
        {
            var missing = status switch
            {
                not IggyStatus.Ok => status,
                _ when open.Partitions.Length == 0 => IggyStatus.TopicNotFound,
                _ => IggyStatus.PartitionNotFound,
            };
            return routesAtClient && !request.Client.Dialect.Messages.HasContext ? IggyStatus.ResourceNotFound : missing;
        }

        if (!May(request.Client, Sending, stream, topic))
        {
            return IggyStatus.Unauthorized;
        }

        if (request.IsOutdated(ContextOf(topic, partition.Id)))
        {
            return IggyStatus.PartitionReplaced;
        }

        if (send.Layout == MessageLayout.Classic)
        {
            routed = new RoutedSend(stream.Id, topic, open, partition, request.Payload[^send.Area.Length..], (int)send.Count, null);
            return IggyStatus.Ok;
        }

        var converted = new WireBuffer(send.Area.Length);
        foreach (var message in send.Messages)
        {
            ClassicMessage.Write(converted, message);
        }

        routed = new RoutedSend(stream.Id, topic, open, partition, MemoryMarshal.AsMemory(converted.Memory), (int)send.Count, converted);
        return IggyStatus.Ok;
    }

    private ValueTask<IggyStatus> PollAsync(Request request)
        => request.TryRead(out PollRequest poll) ? PollAsync(request, poll, server.Options.PollBytesMax) : new(IggyStatus.InvalidCommand);

    private async ValueTask<IggyStatus> PollAsync(Request request, PollRequest poll, long bytesMax)
    {
        var messages = request.Client.Dialect.Messages;
        var status = TryPlace(request.Client, poll.Stream, poll.Topic, poll.Consumer, poll.Partition, advancesRoundRobin: true, out var place);
        if (status == IggyStatus.PartitionNotOwned && !messages.HasContext)
        {
            new PollReplyWriter(request.Reply, messages.Layout, messages.RoutesAtClient ? NoPartition : 0, 0).Finish();
            return IggyStatus.Ok;
        }

        if (status != IggyStatus.Ok || request.IsOutdated(place.Context))
        {
            return status != IggyStatus.Ok ? status : IggyStatus.PartitionReplaced;
        }

        var read = Read(request, poll, place, bytesMax, request.Reply);
        if (poll.AutoCommit && read.Count > 0)
        {
            await Storage.Offsets.StoreAsync(place.Key, read.LastOffset).ConfigureAwait(false);
        }

        return IggyStatus.Ok;
    }

    /// <summary>Returns the offset at which a poll starts.</summary>
    private ulong StartOf(PollingStrategy strategy, uint count, in OffsetPlace place)
    {
        var log = place.Partition.ExistingLog;
        return strategy.Kind switch
        {
            PollingKind.Offset => strategy.Value,
            PollingKind.Timestamp when log is not null => log.OffsetAt(strategy.Value),
            PollingKind.Last when log is not null => log.NextOffset - Math.Min(log.NextOffset, count),
            PollingKind.Next => Storage.Offsets.Find(place.Key) + 1 ?? 0UL,
            _ => 0UL,
        };
    }

    /// <summary>Appends the response to a poll.</summary>
    /// <param name="request">The request.</param>
    /// <param name="poll">The poll.</param>
    /// <param name="place">The partition.</param>
    /// <param name="bytesMax">Maximum size of the messages, in bytes. A single message may exceed it.</param>
    /// <param name="reply">The buffer to append to.</param>
    private LogRead Read(Request request, in PollRequest poll, in OffsetPlace place, long bytesMax, WireBuffer reply)
    {
        var start = reply.Length;
        var offset = StartOf(poll.Strategy, poll.Count, place);
        var prefix = request.Client.Dialect.Messages.PollPrefixBytes;
        for (var count = poll.Count; ;)
        {
            var read = Read(request, place, offset, count, (int)Math.Min(bytesMax, server.Options.PollBytesMax), reply);
            var size = reply.Length - start - prefix;
            if (size <= bytesMax || read.Count <= 1)
            {
                return read;
            }

            // In VSR, messages that were stored separately have separate batch headers, which can exceed the limit. Reads fewer messages then.
            count = (uint)Math.Max(1, Math.Min(read.Count - 1, read.Count * bytesMax / size));
            reply.CutTo(start);
        }
    }

    private static LogRead Read(Request request, in OffsetPlace place, ulong offset, uint count, int bytesMax, WireBuffer reply)
    {
        var log = place.Partition.ExistingLog;
        var messages = request.Client.Dialect.Messages;
        var writer = new PollReplyWriter(reply, messages.Layout, place.Partition.Id, place.Partition.CurrentOffset, messages.HasContext ? place.Context : null);
        var read = log?.Read(offset, count, bytesMax, ref writer) ?? default;
        writer.Finish();
        return read;
    }

    /// <summary>A send with its partition.</summary>
    /// <param name="Stream">The stream's id.</param>
    /// <param name="Topic">The topic in the catalog.</param>
    /// <param name="Open">The topic.</param>
    /// <param name="Partition">The partition.</param>
    /// <param name="Messages">The messages in stored form.</param>
    /// <param name="Count">The number of messages.</param>
    /// <param name="Converted">The buffer of the messages if they were converted from another layout.</param>
    private readonly record struct RoutedSend(uint Stream, TopicState Topic, ServerTopic Open, ServerPartition Partition, Memory<byte> Messages, int Count, WireBuffer? Converted);
}
