using Chirps.Channels.Backend;
using Chirps.Channels.Stores;
using Chirps.Iggy.Durable;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Steering;

/// <summary>Adds partitions to a channel. Most keys then change their partition, so their new messages can overtake those that still wait in the former one.</summary>
internal sealed partial class PartitionCommand(ChannelBackend backend, IChannelStore store, string channel)
{
    /// <summary>A channel counts as unused after this time without a message.</summary>
    private static readonly TimeSpan _quietTime = TimeSpan.FromSeconds(20);

    /// <exception cref="StoreException">The store failed.</exception>
    public async Task<PartitionChange> RunAsync(int count, bool isForced, CancellationToken cancellationToken)
    {
        var existed = await store.DescribeAsync(channel, ExactEnds.None, cancellationToken).ConfigureAwait(false) is not null;
        if (await store.EnsureAsync(channel, backend.Link.LayoutOf(channel) with { Partitions = count }, cancellationToken).ConfigureAwait(false) == count)
        {
            return new PartitionChange(existed ? count : 0, count, Risk: null);
        }

        // A store adds to the number that it has, so two commands at once would add too many.
        var turn = GroupHold.TurnOf(backend, channel);
        await using var endTurn = turn.ConfigureAwait(false);
        if (!await turn.WaitAsync(cancellationToken).ConfigureAwait(false))
        {
            throw Refusal("another command for it is running, or the store accepts no writes");
        }

        var before = await DescribeAsync(cancellationToken).ConfigureAwait(false);
        var had = before.Partitions.Count;
        if (had >= count)
        {
            return had == count ? new PartitionChange(had, count, Risk: null) : throw Refusal($"it has {had}, and partitions cannot be removed");
        }

        var risk = await FindWaitingAsync(before, cancellationToken).ConfigureAwait(false) ?? await FindPublishingAsync(before, cancellationToken).ConfigureAwait(false);
        if (risk is not null && !isForced)
        {
            throw Refusal($"{risk}, so messages of one key could be handled out of order. Stop publishing, and try again when all are handled; or force it");
        }

        await store.AddPartitionsAsync(channel, count - had, CancellationToken.None).ConfigureAwait(false);
        LogAdded(backend.Log, channel, had, count);
        if (!await backend.Notices.AnnounceAsync(channel).ConfigureAwait(false))
        {
            await backend.Reading.PauseAsync(StoreLink.CacheTime, [], cancellationToken).ConfigureAwait(false);
        }

        var isUnchanged = (await DescribeAsync(cancellationToken).ConfigureAwait(false)).Ends().Take(had).SequenceEqual(before.Ends());
        return new PartitionChange(had, count, risk ?? (isUnchanged ? null : "messages were published during the change"));
    }

    private async Task<string?> FindWaitingAsync(ChannelState state, CancellationToken cancellationToken)
    {
        var readers = await new ChannelReports(store, state).LagOfAllAsync(backend.Members, backend.GoneMembers, cancellationToken).ConfigureAwait(false);
        return readers.MaxBy(static reader => reader.Lag) switch
        {
            { Lag: > 0 } slowest => $"'{slowest.Consumer}' has a lag of {slowest.Lag}",
            null when state.Summary.Messages > 0 => "no reader has handled its messages",
            _ => null,
        };
    }

    private async Task<string?> FindPublishingAsync(ChannelState state, CancellationToken cancellationToken)
    {
        foreach (var (node, work) in await backend.Inquiry.AskAllAsync(channel, backend.RequestTimeout, cancellationToken).ConfigureAwait(false))
        {
            if (work is not { Outbox: 0 })
            {
                return work is null ? $"the outbox of {node} is unknown, because that node does not answer or has an older version" : $"the outbox of {node} holds messages";
            }
        }

        foreach (var partition in state.Partitions.Where(static partition => partition.Messages > 0))
        {
            var newest = await store.FindOneAsync(channel, partition.Id, Seek.Newest, cancellationToken).ConfigureAwait(false);
            if (backend.Reading.Time.GetUtcNow() - newest?.StoredAt < _quietTime)
            {
                return $"a message was published in the last {_quietTime.TotalSeconds} s";
            }
        }

        return null;
    }

    private async Task<ChannelState> DescribeAsync(CancellationToken cancellationToken)
        => await store.DescribeAsync(channel, ExactEnds.All, cancellationToken).ConfigureAwait(false) ?? throw MeshChannels.UnknownChannel(channel);

    private ChannelException Refusal(string why) => new(ChannelFault.Conflict, $"channel '{channel}' keeps its partitions: {why}");

    [LoggerMessage(3284, LogLevel.Information, "Channel {Channel} had {Before} partitions, and now has {Partitions}")]
    private static partial void LogAdded(ILogger logger, string channel, int before, int partitions);
}
