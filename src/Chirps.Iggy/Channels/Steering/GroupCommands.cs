using System.Diagnostics;
using Chirps.Channels.Backend;
using Chirps.Channels.Groups;
using Chirps.Channels.Groups.Protocol;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Steering;

/// <summary>An operator's commands for one group, as <see cref="IDurableChannels"/> describes them. They throw <see cref="StoreException"/> if the store fails.</summary>
internal sealed partial class GroupCommands(ChannelBackend backend, IChannelStore store, string channel, string group)
{
    private static readonly TimeSpan _handlersTimeout = TimeSpan.FromSeconds(20);

    private SteeringLog Steering => backend.Reading.Steering;

    public async Task<bool> PauseAsync(CancellationToken cancellationToken)
    {
        var partitions = await CheckGroupAsync(cancellationToken).ConfigureAwait(false);
        await CheckVersionsAsync(cancellationToken).ConfigureAwait(false);
        var (record, revision) = await Steering.FindWithRevisionAsync(store, channel, group, cancellationToken).ConfigureAwait(false);
        if (record.Paused)
        {
            // Recorded again, because other nodes lack the pause if its record was damaged before they read it.
            await SteeringLog.AppendAsync(store, record with { Revision = revision }, cancellationToken).ConfigureAwait(false);
        }

        await SetPausedAsync(true, cancellationToken).ConfigureAwait(false);
        if (GroupConsumer.FindCaller(channel, group) is { } isRunning && !await OwnHandler.ReturnsSoonAsync(isRunning, cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        var turn = GroupHold.TurnOf(backend, channel);
        await using var endTurn = turn.ConfigureAwait(false);
        if (!await turn.WaitAsync(cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        var hold = new GroupHold(backend, channel, group, partitions);
        await using var endHold = hold.ConfigureAwait(false);
        return await HandlersEndAsync(hold, cancellationToken).ConfigureAwait(false);
    }

    public async Task ResumeAsync(CancellationToken cancellationToken)
    {
        // A pause outlasts the deletion of its channel.
        var (record, revision) = await Steering.FindWithRevisionAsync(store, channel, group, cancellationToken).ConfigureAwait(false);
        if (record.Paused)
        {
            await SetPausedAsync(false, cancellationToken).ConfigureAwait(false);
            return;
        }

        // Recorded although it changes nothing here, because a former host may return with an earlier pause.
        await CheckGroupAsync(cancellationToken).ConfigureAwait(false);
        await SteeringLog.AppendAsync(store, record with { Revision = revision }, cancellationToken).ConfigureAwait(false);
    }

    public async Task<GroupMove> MoveAsync(DateTimeOffset? time, GroupMoveSettings settings, CancellationToken cancellationToken)
    {
        if (DurableChannels.IsOfProvider(channel) && group == DurableChannels.ProviderGroup)
        {
            throw Conflict("belongs to a stream provider, whose subscribers have positions too. To get events again, subscribe with a token");
        }

        var partitions = await CheckGroupAsync(cancellationToken).ConfigureAwait(false);
        await CheckVersionsAsync(cancellationToken).ConfigureAwait(false);
        if (settings.IsPreview)
        {
            var position = await GroupPosition.ResolveAsync(store, channel, time, cancellationToken).ConfigureAwait(false);
            return await CountAsync(position, settings, cancellationToken).ConfigureAwait(false);
        }

        if (!(await FindAsync(cancellationToken).ConfigureAwait(false)).Paused && await FindRunningAsync(cancellationToken).ConfigureAwait(false) is { } node)
        {
            throw Conflict($"is running on {node}. Pause it first");
        }

        var turn = GroupHold.TurnOf(backend, channel);
        await using var endTurn = turn.ConfigureAwait(false);
        if (!await turn.WaitAsync(cancellationToken).ConfigureAwait(false))
        {
            throw Conflict("was not moved, because another command for its channel is running, or the store accepts no writes");
        }

        var hold = new GroupHold(backend, channel, group, partitions);
        await using var endHold = hold.ConfigureAwait(false);
        return await HandlersEndAsync(hold, cancellationToken).ConfigureAwait(false)
            ? await MoveHeldAsync(hold, time, settings, cancellationToken).ConfigureAwait(false)
            : throw Conflict("was not moved, because handlers are still running. The lag or event 3276 names them. They are canceled after their HandoverTimeout, or when their node stops");
    }

    /// <summary>Removes a group, or another reader with this name.</summary>
    public async Task<bool> RemoveAsync(CancellationToken cancellationToken)
    {
        _ = await store.DescribeAsync(channel, ExactEnds.None, cancellationToken).ConfigureAwait(false) ?? throw MeshChannels.UnknownChannel(channel);
        var before = await FindAsync(cancellationToken).ConfigureAwait(false);
        if (before.Paused)
        {
            throw Conflict("is paused, so its members may still run. Stop it on all nodes, and resume it first");
        }

        if (await FindRunningAsync(cancellationToken).ConfigureAwait(false) is not null)
        {
            throw new ChannelException(ChannelFault.Refused, $"group '{group}' is running, and would handle its messages again. Stop it on all nodes first");
        }

        var readers = await store.TryListReadersAsync(channel, cancellationToken).ConfigureAwait(false);
        if (readers.Any(reader => reader.Kind == ReaderKind.Group && reader.Name == group))
        {
            // If the group returns, a new revision gives its dead letters new ids.
            var (current, revision) = await Steering.FindWithRevisionAsync(store, channel, group, cancellationToken).ConfigureAwait(false);
            await SteeringLog.AppendAsync(store, current with { Revision = revision }, cancellationToken).ConfigureAwait(false);
        }

        await Steering.ChangeAsync(store, channel, group, static record => record with { Position = null }, cancellationToken).ConfigureAwait(false);
        await ForgetAsync(before.Position, cancellationToken).ConfigureAwait(false);
        return await store.RemoveReaderAsync(channel, group, cancellationToken).ConfigureAwait(false);
    }

    private async Task<bool> HandlersEndAsync(GroupHold hold, CancellationToken cancellationToken)
    {
        var start = Stopwatch.GetTimestamp();
        return await hold.WaitAsync(cancellationToken).ConfigureAwait(false)
            && await backend.Inquiry.EndsAsync(channel, group, _handlersTimeout - Stopwatch.GetElapsedTime(start), cancellationToken).ConfigureAwait(false);
    }

    private async Task<GroupMove> MoveHeldAsync(GroupHold hold, DateTimeOffset? time, GroupMoveSettings settings, CancellationToken cancellationToken)
    {
        var before = await FindAsync(cancellationToken).ConfigureAwait(false);
        var position = await GroupPosition.ResolveAsync(store, channel, time, cancellationToken).ConfigureAwait(false);
        var move = await CountAsync(position, settings, cancellationToken).ConfigureAwait(false);

        // The progress in the group log would win over an earlier position. From here on, a caller that gives up must not leave the move half done.
        if (position.Partitions.Length != hold.Claims.Count || (await Task.WhenAll(hold.Claims.Select(static claim => claim.ClearAsync())).ConfigureAwait(false)).Contains(false))
        {
            throw Interrupted(null);
        }

        try
        {
            await Steering.ChangeAsync(store, channel, group, record => record with { Position = position }, CancellationToken.None).ConfigureAwait(false);
            LogMoved(backend.Log, group, channel, move.Repeated, move.Skipped);
            await position.StoreOffsetsAsync(store, channel, group, CancellationToken.None).ConfigureAwait(false);
            await ForgetAsync(before.Position, CancellationToken.None).ConfigureAwait(false);
            if (settings.ClearHandled && store is IMarkingStore marks)
            {
                await marks.ClearHandledAsync(channel, group, CancellationToken.None).ConfigureAwait(false);
            }
        }
        catch (StoreException exception)
        {
            throw Interrupted(exception);
        }

        return hold.Claims.All(static claim => claim.IsFresh) ? move : throw Interrupted(null);
    }

    private async Task<GroupMove> CountAsync(GroupPosition target, GroupMoveSettings settings, CancellationToken cancellationToken)
    {
        var current = (await FindAsync(cancellationToken).ConfigureAwait(false)).Position;
        var oldest = await GroupPosition.ResolveAsync(store, channel, time: null, cancellationToken).ConfigureAwait(false);
        var log = await GroupProbe.ReadAsync(store, cancellationToken).ConfigureAwait(false);
        var marked = await FindMarkedAsync(settings, cancellationToken).ConfigureAwait(false);
        var (repeated, skipped, unmarked, isExact) = (0ul, 0ul, 0ul, true);
        foreach (var (partition, (from, end, _)) in target.Partitions.Index())
        {
            var progress = await GroupProgress.LoadAsync(store, channel, group, (uint)partition, log.ClaimOf(channel, group, partition)?.Progress, current, cancellationToken).ConfigureAwait(false);
            var done = Math.Min(end, Math.Max(oldest.Partitions.ElementAtOrDefault(partition).From, Math.Max(progress.Done ?? 0, progress.Further?.Done ?? 0)));
            var started = Math.Max(done, progress.Further?.Next ?? 0);
            repeated += started - Math.Min(started, from);
            skipped += from - Math.Min(from, done);
            var unmarkedEnd = Math.Min(started, marked?.Partitions.ElementAtOrDefault(partition).From ?? 0);
            unmarked += unmarkedEnd - Math.Min(unmarkedEnd, from);
            isExact &= started == done;
        }

        return new GroupMove(repeated, skipped, isExact, HasHandledMarks: store is IMarkingStore) { Unmarked = unmarked };
    }

    /// <summary>Returns the first messages whose marks cannot have expired, because a mark is younger than its message; <see langword="null"/> if the store has no marks.</summary>
    private async Task<GroupPosition?> FindMarkedAsync(GroupMoveSettings settings, CancellationToken cancellationToken)
    {
        var since = settings.ClearHandled ? DateTimeOffset.MaxValue : backend.Reading.Time.GetUtcNow() - backend.KeepHandled;
        return store is IMarkingStore ? await GroupPosition.ResolveAsync(store, channel, since, cancellationToken).ConfigureAwait(false) : null;
    }

    /// <returns>The number of partitions.</returns>
    private async Task<int> CheckGroupAsync(CancellationToken cancellationToken)
    {
        var state = await store.DescribeAsync(channel, ExactEnds.None, cancellationToken).ConfigureAwait(false) ?? throw MeshChannels.UnknownChannel(channel);
        var groups = (await store.ListReadersAsync(channel, cancellationToken).ConfigureAwait(false)).Where(static reader => reader.Kind == ReaderKind.Group).ToArray();
        return Array.Find(groups, one => one.Name == group) switch
        {
            null => throw new ChannelException(ChannelFault.UnknownGroup, $"channel '{channel}' has no group '{group}'.{Node.Similar.Hint(group, groups.Select(static one => one.Name))}"),
            { HasMembers: true } => throw Conflict("has members of another program or of Chirps 0.3, which would ignore this"),
            _ => state.Partitions.Count,
        };
    }

    private async Task CheckVersionsAsync(CancellationToken cancellationToken)
    {
        if (backend.HasOlderNodes)
        {
            throw Conflict("may have members of Chirps 0.3, which would ignore this. If a node has just started, try again");
        }

        if (await GroupProbe.FindRunningAsync(store, channel, group, GroupMemberId.IsOlder, cancellationToken).ConfigureAwait(false) is { } node)
        {
            throw Conflict($"has a member of an older version on {node}, which would ignore this. Upgrade or stop that node first");
        }
    }

    private async Task SetPausedAsync(bool isPaused, CancellationToken cancellationToken)
    {
        await Steering.ChangeAsync(store, channel, group, record => record with { Paused = isPaused }, cancellationToken).ConfigureAwait(false);
        await backend.Notices.AnnounceAsync(channel).ConfigureAwait(false);
    }

    private Task<SteeringRecord> FindAsync(CancellationToken cancellationToken) => Steering.FindAsync(store, channel, group, cancellationToken);

    private Task<string?> FindRunningAsync(CancellationToken cancellationToken) => GroupProbe.FindRunningAsync(store, channel, group, static _ => true, cancellationToken);

    private Task ForgetAsync(GroupPosition? former, CancellationToken cancellationToken) => former is null ? Task.CompletedTask : store.RemoveReaderAsync(channel, former.Reader, cancellationToken);

    private ChannelException Conflict(string why) => new(ChannelFault.Conflict, $"group '{group}' {why}");

    private ChannelException Interrupted(StoreException? cause)
        => new(ChannelFault.Unavailable, $"the move of group '{group}' was interrupted, and may have taken effect. Run it again. {cause?.Message}".TrimEnd(), cause?.InnerException);

    [LoggerMessage(3283, LogLevel.Information, "Group {Group} of channel {Channel} was moved. It repeats up to {Repeated} messages, and skips up to {Skipped}")]
    private static partial void LogMoved(ILogger logger, string group, string channel, ulong repeated, ulong skipped);
}
