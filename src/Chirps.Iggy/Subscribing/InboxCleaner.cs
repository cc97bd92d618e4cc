using Chirps.Engine.Membership;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Iggy.Protocol.Records;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Backend;

/// <summary>Removes the inboxes and offsets of nodes that do not return, and watches the limits of the server. One node does it for the whole mesh.</summary>
internal sealed partial class InboxCleaner : IAsyncDisposable
{
    /// <summary>How long the owner must have been away. If it returns later, it creates its inbox again.</summary>
    public static readonly TimeSpan Absence = TimeSpan.FromHours(1);

    private const int BatchMessages = 512;

    private static readonly TimeSpan _period = TimeSpan.FromMinutes(5);

    private readonly INodeContext _node;
    private readonly IggyLink _link;
    private readonly Func<int> _ownOffsets;
    private readonly ServerLimits _limits;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly Dictionary<MemberId, long> _awaySince = [];
    private readonly GuardedLoop _loop;

    public InboxCleaner(INodeContext node, IggyLink link, Func<int> ownOffsets, TimeProvider time, ILogger log)
    {
        (_node, _link, _ownOffsets, _time, _log) = (node, link, ownOffsets, time, log);
        _limits = new ServerLimits(log);
        _loop = new GuardedLoop("Removing inboxes of nodes that are gone", RunAsync, log, time);
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    /// <summary>Checks all inboxes once.</summary>
    /// <param name="absence">How long the owner must have been away.</param>
    /// <param name="cancellationToken">Stops the check.</param>
    /// <exception cref="IggyException">The server cannot be reached or refused a request.</exception>
    internal async Task CleanAsync(TimeSpan absence, CancellationToken cancellationToken)
    {
        if (_link.Client is not { } client)
        {
            return;
        }

        var topics = await client.GetTopicsAsync(_link.Stream, cancellationToken).ConfigureAwait(false);
        if (client is { IsEmbedded: false, Dialect: IggyDialect.Vsr })
        {
            _limits.Check(_link.Stream, [.. topics.Select(static topic => topic.Name)], _ownOffsets());
        }

        foreach (var topic in topics)
        {
            if (topic.Name.StartsWith(DurableChannels.RemovedPrefix, StringComparison.Ordinal))
            {
                await RemoveAsync(client, topic.Name, cancellationToken).ConfigureAwait(false);
            }
            else if (DurableChannels.NodeOf(topic.Name) is { } owner && IsGone(owner, absence))
            {
                await CleanAsync(client, topic, owner, cancellationToken).ConfigureAwait(false);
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
                if (_link.Host.IsDefault ? MeshHosting.IsCaretaker(_node) : _link.Host == _node.Self)
                {
                    await CleanAsync(Absence, stopping).ConfigureAwait(false);
                }
            }
            catch (Exception exception) when (exception is IggyException or ObjectDisposedException)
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

    private async Task CleanAsync(IggyClient client, TopicInfo topic, MemberId owner, CancellationToken cancellationToken)
    {
        var next = await FirstUnreadAsync(client, topic.Name, owner, cancellationToken).ConfigureAwait(false);
        var (unread, oldest) = await FindUnreadAsync(client, topic.Name, owner, next, cancellationToken).ConfigureAwait(false);
        var limit = _node.Options.Backends.Iggy.DeleteInboxesAfter;
        if (unread > 0 && limit > TimeSpan.Zero && _time.GetUtcNow() - oldest >= limit)
        {
            await RetireOffsetsAsync(client, owner, cancellationToken).ConfigureAwait(false);
            await client.DeleteTopicAsync(_link.Stream, topic.Name, cancellationToken).ConfigureAwait(false);
            _node.Losses.Count(LossCause.Gap, (long)unread);
            LogDeleted(_log, unread, owner.ToString(), limit);
        }
        else if (unread == 0 && await IsReadAsync(client, topic.Name, next, cancellationToken).ConfigureAwait(false))
        {
            await RetireOffsetsAsync(client, owner, cancellationToken).ConfigureAwait(false);

            // A message that arrives at this moment must not be deleted. After renaming, the channel receives no more messages, so that the remaining ones can be moved.
            var removed = DurableChannels.RemovedPrefix + owner;
            await client.UpdateTopicAsync(_link.Stream, topic.Name, removed, topic.Settings with { Options = default }, cancellationToken).ConfigureAwait(false);
            await RemoveAsync(client, removed, cancellationToken).ConfigureAwait(false);
            LogRemoved(_log, owner.ToString());
        }

        _link.Forget(topic.Name);
        _awaySince.Remove(owner);
    }

    /// <summary>Deletes a node's offsets in the broadcasts, and records those of its silo in other channels. After its inbox, nothing else has its name.</summary>
    private async Task RetireOffsetsAsync(IggyClient client, MemberId owner, CancellationToken cancellationToken)
    {
        await BroadcastOffsets.DeleteAsync(client, _link.Stream, owner, cancellationToken).ConfigureAwait(false);
        var silo = IggyConsumer.Of(DurableChannels.SiloPrefix + owner);
        var topics = client.IsEmbedded ? [] : await client.GetTopicsAsync(_link.Stream, cancellationToken).ConfigureAwait(false);
        foreach (var topic in topics.Where(static topic => !DurableChannels.IsInbox(topic.Name)))
        {
            var store = new ProgressStore(client, _link.Stream, topic.Name);
            if (await store.HasOffsetAsync(silo, (int)topic.Partitions, cancellationToken).ConfigureAwait(false))
            {
                await store.RecordOffsetAsync(silo, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Moves unread messages back to the inbox, then deletes the removed topic.</summary>
    private async Task RemoveAsync(IggyClient client, string removed, CancellationToken cancellationToken)
    {
        if (!MemberId.TryParse(removed[DurableChannels.RemovedPrefix.Length..], out var owner))
        {
            return;
        }

        var writer = new ChannelWriter(_link, onCaveat: _link.ReportCaveat);
        var next = await FirstUnreadAsync(client, removed, owner, cancellationToken).ConfigureAwait(false);
        while (true)
        {
            using var polled = await client.PollAsync(DurableChannels.Reader(owner), _link.Stream, removed, 0, PollingStrategy.FromOffset(next), BatchMessages, false, cancellationToken)
                .ConfigureAwait(false);
            if (polled.Count == 0)
            {
                break;
            }

            var messages = new List<IggyMessage>(polled.Count);
            foreach (var message in polled)
            {
                messages.Add(new IggyMessage(message.Payload.ToArray()) { Id = message.Id, UserHeaders = message.UserHeaders.ToArray(), OriginMicroseconds = message.OriginMicroseconds });
                next = message.Offset + 1;
            }

            if ((await writer.WriteAsync(DurableChannels.Inbox(owner), 0, messages.ToArray(), cancellationToken).ConfigureAwait(false)).Failure is { } failure)
            {
                // The renamed channel remains, and the next check continues with it.
                throw failure;
            }
        }

        if (await IsReadAsync(client, removed, next, cancellationToken).ConfigureAwait(false))
        {
            await client.DeleteTopicAsync(_link.Stream, removed, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Whether an inbox has no message from an offset on. An empty poll does not prove it: after a full disk, Iggy 0.8 counts messages and returns none.</summary>
    private async Task<bool> IsReadAsync(IggyClient client, string channel, ulong next, CancellationToken cancellationToken)
    {
        var topic = await client.GetTopicFromPrimariesAsync(_link.Stream, channel, null, cancellationToken).ConfigureAwait(false);
        return topic is not null && topic.Partitions.All(partition => partition.Messages == 0 || ChannelStart.EndOf(partition) <= next);
    }

    private async Task<(ulong Count, DateTimeOffset Oldest)> FindUnreadAsync(IggyClient client, string channel, MemberId owner, ulong next, CancellationToken cancellationToken)
    {
        using var polled = await client.PollAsync(DurableChannels.Reader(owner), _link.Stream, channel, 0, PollingStrategy.FromOffset(next), 1, false, cancellationToken).ConfigureAwait(false);
        foreach (var message in polled)
        {
            return (polled.CurrentOffset + 1 - message.Offset, IggyTime.ToInstant(message.BrokerMicroseconds));
        }

        return default;
    }

    private async Task<ulong> FirstUnreadAsync(IggyClient client, string channel, MemberId owner, CancellationToken cancellationToken)
        => await new ProgressStore(client, _link.Stream, channel).LoadAsync(DurableChannels.Reader(owner), 0, cancellationToken).ConfigureAwait(false) ?? 0;

    [LoggerMessage(3260, LogLevel.Information, "Removed the inbox of node {Node}, which is gone and has read all its messages")]
    private static partial void LogRemoved(ILogger logger, string node);

    [LoggerMessage(
        3261,
        LogLevel.Warning,
        "Deleted {Count} unread messages with the inbox of node {Node}: the node is gone, and the oldest message waited for more than {Limit} (Backends:Iggy:DeleteInboxesAfter)")]
    private static partial void LogDeleted(ILogger logger, ulong count, string node, TimeSpan limit);
}
