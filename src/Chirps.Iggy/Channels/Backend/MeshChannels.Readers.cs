using Chirps.Channels.Replaying;
using Chirps.Channels.Steering;
using Chirps.Channels.Stores;
using Chirps.Iggy.Durable;

namespace Chirps.Channels.Backend;

/// <content>The readers and groups of a channel.</content>
internal sealed partial class MeshChannels
{
    /// <summary>A time further ahead than clocks differ is a mistake, usually of the time zone, and would skip all messages.</summary>
    private static readonly TimeSpan _clockTolerance = TimeSpan.FromMinutes(1);

    public async Task<IReadOnlyList<ConsumerLag>> LagAsync(string channel, IReadOnlyList<string>? consumers, CancellationToken cancellationToken)
    {
        var lags = await CountLagAsync(channel, consumers, cancellationToken).ConfigureAwait(false);
        return await Task.WhenAll(lags.Select(async lag =>
        {
            var dated = await WithOldestAsync(channel, lag, cancellationToken).ConfigureAwait(false);
            return await RequestAsync((backend, store) => backend.Inquiry.CompleteAsync(store, channel, dated, cancellationToken)).ConfigureAwait(false);
        })).ConfigureAwait(false);
    }

    public Task<bool> RemoveReaderAsync(string channel, string reader, CancellationToken cancellationToken)
    {
        CheckName(reader, "reader");
        return CommandAsync(channel, reader, commands => commands.RemoveAsync(cancellationToken), cancellationToken);
    }

    public Task<bool> PauseGroupAsync(string channel, string group, CancellationToken cancellationToken)
        => CommandAsync(channel, group, commands => commands.PauseAsync(cancellationToken), cancellationToken);

    public Task ResumeGroupAsync(string channel, string group, CancellationToken cancellationToken) => CommandAsync(channel, group, async commands =>
    {
        await commands.ResumeAsync(cancellationToken).ConfigureAwait(false);
        return true;
    }, cancellationToken);

    public Task<GroupMove> MoveGroupAsync(string channel, string group, ReplayStart position, GroupMoveSettings settings, CancellationToken cancellationToken)
    {
        DateTimeOffset? time = position.Kind switch
        {
            ReplayStartKind.Now => DateTimeOffset.MaxValue,
            ReplayStartKind.Offset => throw new ArgumentException("position: cannot be an offset, because that applies to one partition only"),
            ReplayStartKind.Instant when position.InstantValue - find()?.Reading.Time.GetUtcNow() > _clockTolerance
                => throw new ArgumentException($"position: {position.InstantValue:u} is in the future"),
            ReplayStartKind.Instant => position.InstantValue,
            _ => null,
        };
        return CommandAsync(channel, group, commands => commands.MoveAsync(time, settings, cancellationToken), cancellationToken);
    }

    /// <summary>Returns the lag without pauses, owners and running messages.</summary>
    internal Task<IReadOnlyList<ConsumerLag>> CountLagAsync(string channel, IReadOnlyList<string>? consumers, CancellationToken cancellationToken)
    {
        CheckName(channel, "channel");
        foreach (var consumer in consumers ?? [])
        {
            CheckName(consumer, "consumer");
        }

        return DiscoverAndRequestAsync(async (backend, store) =>
        {
            var reports = new ChannelReports(store, await store.DescribeAsync(channel, ExactEnds.All, cancellationToken).ConfigureAwait(false) ?? throw UnknownChannel(channel));
            var measuring = consumers is { Count: > 0 } ? reports.LagOfNamedAsync(consumers, cancellationToken) : reports.LagOfAllAsync(backend.Members, backend.GoneMembers, cancellationToken);
            return await measuring.ConfigureAwait(false);
        }, cancellationToken);
    }

    /// <summary>Adds <see cref="ConsumerLag.OldestStoredAt"/>. That reads one message from each partition in which the reader is behind.</summary>
    internal Task<ConsumerLag> WithOldestAsync(string channel, ConsumerLag lag, CancellationToken cancellationToken) => RequestAsync(async (_, store) =>
    {
        var times = new List<DateTimeOffset?>();
        foreach (var partition in lag.Partitions.Where(static partition => partition.Lag > 0))
        {
            try
            {
                times.Add(await store.TimeFromAsync(channel, (uint)partition.Partition, partition.NextOffset - partition.Lag, cancellationToken).ConfigureAwait(false));
            }
            catch (StoreException exception) when (exception.IsRefusal)
            {
                // Readers report a partition that cannot be read. It must not hide their lag.
            }
        }

        return lag with { OldestStoredAt = times.Min() };
    });

    private Task<T> CommandAsync<T>(string channel, string group, Func<GroupCommands, Task<T>> command, CancellationToken cancellationToken)
    {
        CheckName(channel, "channel");
        CheckName(group, "group");
        return DiscoverAndRequestAsync((backend, store) => command(new GroupCommands(backend, store, channel, group)), cancellationToken);
    }
}
