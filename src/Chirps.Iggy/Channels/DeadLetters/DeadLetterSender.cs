using Chirps.Channels.Backend;
using Chirps.Channels.Replaying;
using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Durable;
using Chirps.Node;

namespace Chirps.Channels.DeadLetters;

/// <summary>Resends dead letters to the group, reader or node that could not handle them. The progress is stored at the server.</summary>
internal static class DeadLetterSender
{
    /// <summary>How many dead letters of earlier calls are read again to recognize a second copy. Iggy stores one if a consumer fails between its dead letter and its progress.</summary>
    private const ulong ComparedMax = 10_000;

    /// <summary>Resends the dead letters that were not resent before.</summary>
    /// <param name="backend">The backend of the node.</param>
    /// <param name="store">The store.</param>
    /// <param name="channel">The dead-letter channel.</param>
    /// <param name="limit">The maximum number of messages to resend.</param>
    /// <param name="cancellationToken">Stops resending. The next call continues.</param>
    /// <returns>The number of resent messages.</returns>
    /// <exception cref="ChannelException">A message was not accepted. The next call continues with it.</exception>
    public static async Task<int> ResendAsync(ChannelBackend backend, IChannelStore store, string channel, int limit, CancellationToken cancellationToken)
    {
        var state = await store.DescribeAsync(channel, ExactEnds.All, cancellationToken).ConfigureAwait(false) ?? throw MeshChannels.UnknownChannel(channel);
        var sent = 0;
        var hasSilos = new Lazy<Task<bool>>(() => MayHaveSilosAsync(backend, store, channel[..^DurableChannels.DeadLetterSuffix.Length], cancellationToken));
        foreach (var partition in state.Partitions)
        {
            var stored = await store.LoadProgressAsync(channel, partition.Id, DurableChannels.Resender, cancellationToken).ConfigureAwait(false) ?? 0;
            var next = stored > partition.End ? 0 : stored;
            if (next == partition.End)
            {
                continue;
            }

            var seen = new HashSet<Guid>();
            var settings = new ReplaySettings { Partition = (int)partition.Id, From = ReplayStart.Offset(next - Math.Min(next, ComparedMax)) };
            var replay = new Replay(backend, channel, settings);
            await replay.StartAsync(cancellationToken).ConfigureAwait(false);
            await foreach (var item in replay.ReadAsync(cancellationToken).ConfigureAwait(false))
            {
                if (item.Gap is null && HeaderOf(item, backend) is { } header)
                {
                    var id = IdOf(header, item);
                    var isFirstCopy = seen.Add(id);
                    if (item.Offset < next)
                    {
                        continue;
                    }

                    if (!isFirstCopy)
                    {
                        await store.StoreProgressAsync(channel, partition.Id, DurableChannels.Resender, item.Offset + 1, cancellationToken).ConfigureAwait(false);
                        continue;
                    }

                    if (item.Dead is { } dead && dead.Target?.StartsWith(DurableChannels.UnnamedPrefix, StringComparison.Ordinal) == true && !await hasSilos.Value.ConfigureAwait(false))
                    {
                        throw new ChannelException(
                            ChannelFault.Refused,
                            $"{sent} messages were resent. The next one is for a stream subscription without a name, which would miss it, because the silos that read {dead.Channel} have stopped. "
                                + "Start the silos and their subscribers first");
                    }

                    var result = await SendAsync(backend, header, item, id).ConfigureAwait(false);
                    if (result.Outcome is not (Outcome.Persisted or Outcome.Queued))
                    {
                        throw new ChannelException(
                            ChannelFault.Unavailable, $"{sent} messages were resent. The one at partition {item.Partition}, offset {item.Offset}, was not accepted: {result.Reason}");
                    }

                    sent++;
                    await store.StoreProgressAsync(channel, partition.Id, DurableChannels.Resender, item.Offset + 1, cancellationToken).ConfigureAwait(false);
                    if (sent == limit)
                    {
                        return sent;
                    }
                }
            }
        }

        return sent;
    }

    /// <summary>Returns <see langword="false"/> if members have read a channel for subscriptions without a token, and all of them are gone.</summary>
    private static async Task<bool> MayHaveSilosAsync(ChannelBackend backend, IChannelStore store, string channel, CancellationToken cancellationToken)
    {
        var records = await store.ListReadersAsync(channel, cancellationToken).ConfigureAwait(false);
        var silos = backend.Members.IntersectBy(records.Select(static record => record.Name), DurableChannels.ReaderOfSilo).ToArray();
        return silos.Length == 0 || silos.Except(backend.GoneMembers).Any();
    }

    /// <summary>A dead letter of <c>chirps-durable</c> has no header of Chirps if another program has stored its message.</summary>
    private static DurableHeader? HeaderOf(ReplayItem item, ChannelBackend backend)
        => item is { Header: null, Dead: { } dead } ? new DurableHeader(DurableCodec.MessageIdOf(dead.IdOf(0)), backend.Self, dead.Channel, default) : item.Header;

    /// <summary>Returns the id of the resent message. It is derived from the dead letter, so that it is the same for each copy and each call.</summary>
    private static Guid IdOf(DurableHeader header, ReplayItem item) => item.Dead is { } dead ? DurableCodec.MessageIdOf(dead.IdOf(DurableCodec.IdOf(header.StoredId))) : Guid.NewGuid();

    private static ValueTask<SendResult> SendAsync(ChannelBackend backend, DurableHeader header, ReplayItem item, Guid id)
    {
        var hasNoKey = header.OrderingKey == DurableChannels.SingleKey(header.StoredId);
        var next = header with { ResentId = id, OrderingKey = hasNoKey ? DurableChannels.SingleKey(id) : header.OrderingKey };
        if (item.Dead is { Partition: not DeadLetterHeaders.NoPartition } from)
        {
            return backend.StoreAsync(from.Channel, next with { Group = from.Target }, item.Payload);
        }

        // Versions before 0.3 store the node of the subscriber as the sender.
        var node = item.Dead?.Consumer is { } name ? MemberId.Parse(name) : header.Sender;
        return backend.StoreAsync(DurableChannels.Inbox(node), next with { Target = node }, item.Payload);
    }
}
