using System.Runtime.CompilerServices;
using Chirps.Channels.Stores;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.Publishing;

/// <summary>
/// Appends messages to partitions of channels and reports the result of each message. Creates missing channels. A message that the store rejects does not affect
/// the others. Thread-safe; to keep an order, wait for each call before the next one.
/// </summary>
internal sealed class ChannelWriter(IStoreSource source, AppendWait wait = default)
{
    /// <summary>This writer with <see cref="AppendWait.FindsDuplicates"/>.</summary>
    public ChannelWriter FindingDuplicates => field ??= new ChannelWriter(source, wait with { FindsDuplicates = true });

    /// <summary>Appends messages in order to a fixed partition. Does not throw.</summary>
    public ValueTask<WriteResult> WriteAsync(string channel, uint partition, ReadOnlyMemory<IggyMessage> messages, CancellationToken cancellationToken = default)
        => WriteAsync(channel, partition, messages, chosenAmong: 0, cancellationToken);

    /// <summary>Appends messages in order. Does not throw.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="messages">The messages, at least one.</param>
    /// <param name="chosenAmong">The number of partitions among which the keys have selected this one; 0 if that does not matter.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    [AsyncMethodBuilder(typeof(SharedPoolBuilder<>))]
    public async ValueTask<WriteResult> WriteAsync(string channel, uint partition, ReadOnlyMemory<IggyMessage> messages, int chosenAmong, CancellationToken cancellationToken = default)
    {
        WriteResult first;
        try
        {
            Appended appended;
            try
            {
                appended = await source.Required().AppendAsync(channel, partition, messages, wait, cancellationToken).ConfigureAwait(false);
            }
            catch (StoreException exception) when (exception.Fault == StoreFault.NoChannel)
            {
                source.Forget(channel);
                var partitions = await source.PartitionsAsync(channel, cancellationToken).ConfigureAwait(false);
                if (chosenAmong != 0 && partitions != chosenAmong)
                {
                    // The keys belong to other partitions in the new channel.
                    return new WriteResult([], new StoreException(StoreFault.NoPartition, $"Channel {channel} was created again with another number of partitions."));
                }

                appended = await source.Required().AppendAsync(channel, partition, messages, wait, cancellationToken).ConfigureAwait(false);
            }

            first = new WriteResult([new WrittenPart(0, appended.Count, appended.Place, null) { IsExact = appended.IsExact }], null);
        }
        catch (StoreException refusal) when (refusal.IsFinal && messages.Length == 1)
        {
            return new WriteResult([new WrittenPart(0, 1, null, refusal)], null);
        }
        catch (StoreException refusal) when (refusal.IsFinal)
        {
            // Halving finds the rejected message, so that the others are stored.
            first = await WriteAsync(channel, partition, messages[..(messages.Length / 2)], chosenAmong, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            if (failure is StoreException { Fault: StoreFault.NoPartition })
            {
                // The channel was created again with fewer partitions. After the next request for their number, the messages go to other ones.
                source.Forget(channel);
            }

            return new WriteResult([], failure);
        }

        return first.Failure is not null || first.Settled == messages.Length
            ? first
            : first.FollowedBy(await WriteAsync(channel, partition, messages[first.Settled..], chosenAmong, cancellationToken).ConfigureAwait(false));
    }
}
