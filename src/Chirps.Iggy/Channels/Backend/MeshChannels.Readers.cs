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
        return await RequestAsync((backend, store) => Task.WhenAll(lags.Select(lag => backend.Inquiry.CompleteAsync(store, channel, lag, cancellationToken)))).ConfigureAwait(false);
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

    private Task<T> CommandAsync<T>(string channel, string group, Func<GroupCommands, Task<T>> command, CancellationToken cancellationToken)
    {
        CheckName(channel, "channel");
        CheckName(group, "group");
        return DiscoverAndRequestAsync((backend, store) => command(new GroupCommands(backend, store, channel, group)), cancellationToken);
    }
}
