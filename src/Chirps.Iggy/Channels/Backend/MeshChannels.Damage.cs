using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;

namespace Chirps.Channels.Backend;

/// <content>Messages that the store does not return.</content>
internal sealed partial class MeshChannels
{
    public Task<DamagedMessages> SkipDamagedAsync(string channel, int partition, ulong offset, bool isPreview, ulong? first, ulong? last, CancellationToken cancellationToken)
    {
        CheckName(channel, "channel");
        return DiscoverAndRequestAsync(async (_, store) =>
        {
            var state = await store.DescribeAsync(channel, ExactEnds.None, cancellationToken).ConfigureAwait(false) ?? throw UnknownChannel(channel);
            if (partition < 0 || partition >= state.Partitions.Count)
            {
                throw new ChannelException(ChannelFault.UnknownPartition, $"channel '{channel}' has no partition {partition}");
            }

            if (store is not ISkippingStore skipping
                || await skipping.FindDamageAsync(channel, (uint)partition, offset, cancellationToken).ConfigureAwait(false) is not { } range)
            {
                throw new ChannelException(ChannelFault.Conflict, $"nothing was given up: partition {partition} of channel '{channel}' has no damaged message at offset {offset}");
            }

            if (range != new OffsetRange(first ?? range.First, last ?? range.Last))
            {
                throw new ChannelException(ChannelFault.Conflict, $"nothing was given up: the damage is now at offsets {range.First} to {range.Last}. Run the command again");
            }

            if (!isPreview)
            {
                await skipping.GiveUpAsync(channel, (uint)partition, range, cancellationToken).ConfigureAwait(false);
            }

            return new DamagedMessages(range.First, range.Last, LossOf(channel));
        }, cancellationToken);
    }

    private static string LossOf(string channel) => channel switch
    {
        DurableChannels.Steering
            => "Each was a pause, resume, move or start of a group, which returns to its state before that. Check the groups with chirps lag, and repeat your command.",
        DurableChannels.GroupLog => "All groups claim their partitions again, forget their attempts, and repeat the messages after their oldest unfinished one.",
        _ when DurableChannels.IsOfSubscriptions(channel) => "The stream subscriptions that they began are lost, and those that they ended return.",
        _ when DurableChannels.IsOfSettled(channel) => "The dead letters that they marked as resent or discarded can wait again.",
        _ => "No reader gets them any more.",
    };
}
