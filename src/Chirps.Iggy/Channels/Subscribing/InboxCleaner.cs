using Chirps.Channels.Crashes;
using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Subscribing;

/// <summary>Removes the inboxes and offsets of nodes that do not return, and lets the store clean up. One node does it for the whole mesh.</summary>
internal sealed partial class InboxCleaner : IAsyncDisposable
{
    /// <summary>How long the owner must have been away. If it returns later, it creates its inbox again.</summary>
    public static readonly TimeSpan Absence = TimeSpan.FromHours(1);

    private static readonly TimeSpan _period = TimeSpan.FromMinutes(5);

    private readonly INodeContext _node;
    private readonly StoreLink _link;
    private readonly Func<int> _ownOffsets;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly Dictionary<MemberId, long> _awaySince = [];
    private readonly GuardedLoop _loop;

    public InboxCleaner(INodeContext node, StoreLink link, Func<int> ownOffsets, TimeProvider time, ILogger log)
    {
        (_node, _link, _ownOffsets, _time, _log) = (node, link, ownOffsets, time, log);
        _loop = new GuardedLoop("Removing inboxes of nodes that are gone", RunAsync, log, time);
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    /// <summary>Checks all inboxes once.</summary>
    /// <param name="absence">How long the owner must have been away.</param>
    /// <param name="cancellationToken">Stops the check.</param>
    /// <exception cref="StoreException">The server cannot be reached or refused a request.</exception>
    internal async Task CleanAsync(TimeSpan absence, CancellationToken cancellationToken)
    {
        if (_link.Store is not { } store)
        {
            return;
        }

        var channels = await store.ListAsync(cancellationToken).ConfigureAwait(false);
        await _link.CleanUpAsync(channels, _ownOffsets(), cancellationToken).ConfigureAwait(false);
        var offsets = new BroadcastOffsets(store);
        foreach (var channel in channels)
        {
            if (DurableChannels.NodeOf(channel.Name) is { } owner && IsGone(owner, absence))
            {
                await CleanAsync(store, offsets, channel.Name, owner, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private async Task RunAsync(CancellationToken stopping)
    {
        using var timer = new PeriodicTimer(_period, _time);
        while (await timer.WaitForNextTickAsync(stopping).ConfigureAwait(false))
        {
            try
            {
                // For a hosted server, only its host may do this.
                if (_link.Host.IsDefault ? _node.IsCaretaker() : _link.Host == _node.Self)
                {
                    await CleanAsync(Absence, stopping).ConfigureAwait(false);
                }
            }
            catch (StoreException exception)
            {
                ChannelReader.LogWaiting(_log, exception.Message);
            }
        }
    }

    private bool IsGone(MemberId owner, TimeSpan absence)
    {
        if (_node.Membership.TryGet(owner, out var member) && member.IsPresent)
        {
            _awaySince.Remove(owner);
            return false;
        }

        _awaySince.TryAdd(owner, _time.GetTimestamp());
        return _time.GetElapsedTime(_awaySince[owner]) >= absence;
    }

    private async Task CleanAsync(IChannelStore store, BroadcastOffsets offsets, string inbox, MemberId owner, CancellationToken cancellationToken)
    {
        var next = await store.LoadProgressAsync(inbox, 0, DurableChannels.ReaderOf(owner), cancellationToken).ConfigureAwait(false) ?? 0;
        if (await store.DescribeAsync(inbox, 0, cancellationToken).ConfigureAwait(false) is not { } partition)
        {
            return;
        }

        var unread = Math.Min(partition.Messages, partition.End - Math.Min(partition.End, next));
        var limit = _node.Options.Backends.Iggy.DeleteInboxesAfter;
        if (unread == 0)
        {
            await RetireOffsetsAsync(store, offsets, owner, cancellationToken).ConfigureAwait(false);
            if (await store.DeleteIfUnchangedAsync(inbox, partition.End, cancellationToken).ConfigureAwait(false))
            {
                LogRemoved(_log, owner.ToString());
            }
        }
        else if (limit > TimeSpan.Zero && _time.GetUtcNow() - (await store.FindOneAsync(inbox, 0, Seek.Offset(next), cancellationToken).ConfigureAwait(false))?.StoredAt >= limit)
        {
            await RetireOffsetsAsync(store, offsets, owner, cancellationToken).ConfigureAwait(false);
            await store.DeleteAsync(inbox, cancellationToken).ConfigureAwait(false);
            _node.Losses.Count(LossCause.Gap, (long)unread);
            LogDeleted(_log, unread, owner.ToString(), limit, _node.Options.Backends.KeyToName("Backends:Iggy:DeleteInboxesAfter"));
        }

        _link.Forget(inbox);
        _awaySince.Remove(owner);
    }

    /// <summary>Deletes a node's offsets in the broadcasts, and records those of its silo in other channels. After its inbox, nothing else has its name.</summary>
    private async Task RetireOffsetsAsync(IChannelStore store, BroadcastOffsets offsets, MemberId owner, CancellationToken cancellationToken)
    {
        await offsets.DeleteAsync(owner, cancellationToken).ConfigureAwait(false);
        await BacklogGuard.ForgetAsync(store, DurableChannels.Broadcast, DurableChannels.ReaderOf(owner), cancellationToken).ConfigureAwait(false);
        var silo = DurableChannels.ReaderOfSilo(owner);
        await store.RemoveReadersAsync(DurableChannels.Broadcast, DurableChannels.SeenPrefixOf(silo), cancellationToken).ConfigureAwait(false);
        await _link.RetireReaderAsync(silo, cancellationToken).ConfigureAwait(false);
    }

    [LoggerMessage(3260, LogLevel.Information, "Removed the inbox of node {Node}, which is gone and has read all its messages")]
    private static partial void LogRemoved(ILogger logger, string node);

    [LoggerMessage(
        3261,
        LogLevel.Warning,
        "Deleted {Count} unread messages with the inbox of node {Node}: the node is gone, and the oldest message waited for more than {Limit} ({Setting})")]
    private static partial void LogDeleted(ILogger logger, ulong count, string node, TimeSpan limit, string setting);
}
