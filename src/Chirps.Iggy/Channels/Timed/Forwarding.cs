using System.Runtime.ExceptionServices;
using Chirps.Channels.Publishing;
using Chirps.Channels.Stores;
using Chirps.Channels.Timed.Core;
using Chirps.Iggy.Backend;

namespace Chirps.Channels.Timed;

/// <summary>Publishes due messages to their channels, and records that in the channel of their day. A repeat is safe, because the messages keep their ids.</summary>
internal sealed class Forwarding(StoreLink link)
{
    private readonly ChannelWriter _writer = new(link);

    /// <summary>Forwards one batch.</summary>
    /// <returns>The messages that their channels have refused, with the reason.</returns>
    /// <exception cref="StoreException">The store failed. Some messages may be published.</exception>
    public async Task<List<(Guid Id, string Why)>> ForwardAsync(IChannelStore store, DayLog day, WaitingMessage[] batch, CancellationToken cancellationToken)
    {
        var contents = await day.FetchAsync(store, batch, cancellationToken).ConfigureAwait(false);
        var refused = new List<(Guid Id, string Why)>();
        foreach (var channels in contents.GroupBy(static content => content.Channel).Chunk(16))
        {
            var results = await Task.WhenAll(channels.Select(channel => PublishAsync(channel.Key, [.. channel], cancellationToken))).ConfigureAwait(false);
            refused.AddRange(results.SelectMany(static result => result));
        }

        Guid[] forwarded = [.. batch.Select(static message => message.Id).Except(refused.Select(static one => one.Id))];
        if (forwarded.Length > 0)
        {
            var record = DelayedRecords.Forwarded(store.NewMessageId(), forwarded);
            await store.AppendAsync(day.Channel, 0, new[] { record }, new AppendWait { IsQuiet = true }, cancellationToken).ConfigureAwait(false);
        }

        return refused;
    }

    private async Task<IEnumerable<(Guid Id, string Why)>> PublishAsync(string channel, DelayedContent[] messages, CancellationToken cancellationToken)
    {
        int partitions;
        try
        {
            partitions = await link.PartitionsAsync(channel, cancellationToken).ConfigureAwait(false);
        }
        catch (StoreException refusal) when (refusal.IsRefusal)
        {
            return Refused(messages, refusal);
        }

        var routed = messages.GroupBy(message => DurableChannels.PartitionOf(channel, message.Header.OrderingKey ?? message.Header.Topic, partitions));
        var results = await Task.WhenAll(routed.Select(partition => AppendAsync(partition.Key, [.. partition]))).ConfigureAwait(false);
        return results.SelectMany(static result => result);

        async Task<IEnumerable<(Guid Id, string Why)>> AppendAsync(uint partition, DelayedContent[] ofPartition)
        {
            var encoded = Array.ConvertAll(ofPartition, static message => DurableCodec.ToIggy(message.Header, message.Payload));
            var result = await _writer.WriteAsync(channel, partition, encoded, partitions, cancellationToken).ConfigureAwait(false);
            if (result.Failure is not (null or StoreException { IsRefusal: true }))
            {
                ExceptionDispatchInfo.Throw(result.Failure);
            }

            var rejected = result.Parts.Where(static part => part.Refusal is not null).SelectMany(part => Refused([ofPartition[part.Start]], part.Refusal!));
            return result.Failure is null ? rejected : rejected.Concat(Refused(ofPartition[result.Settled..], result.Failure));
        }
    }

    private static IEnumerable<(Guid Id, string Why)> Refused(DelayedContent[] messages, Exception refusal)
    {
        var why = $"channel {messages[0].Channel} refuses them: {refusal.Message}";
        return messages.Select(message => (message.Id, why));
    }
}
