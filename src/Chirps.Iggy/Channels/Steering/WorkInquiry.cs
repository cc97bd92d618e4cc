using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Chirps.Channels.Groups;
using Chirps.Channels.Groups.Protocol;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Node.Requests;

namespace Chirps.Channels.Steering;

/// <summary>Asks nodes what the store does not know of a channel, and answers that for this node. Thread-safe.</summary>
internal sealed class WorkInquiry(INodeContext node, ReadServices reading)
{
    private const string Topic = "chirps.channels.work";

    /// <summary>The page asks for many channels at once, which share one reading of the group log.</summary>
    private const long LogMilliseconds = 500;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _callsPause = TimeSpan.FromMilliseconds(200);

    private readonly Lock _gate = new();
    private (Task<GroupState>? State, long At) _log;

    public void Start() => node.Requests.Respond(Topic, Answer, isAnnounced: false);

    /// <summary>Asks all members that can publish. The work of one that does not answer is <see langword="null"/>.</summary>
    public Task<(MemberId Node, NodeWork? Work)[]> AskAllAsync(string channel, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var publishers = node.Membership.Members.Where(member => member.IsPresent && MayPublish(member.Id));
        return Task.WhenAll(publishers.Select(async member => (member.Id, await AskAsync(member.Id.ToString(), channel, timeout, cancellationToken).ConfigureAwait(false))));

        bool MayPublish(MemberId member) => node.ClusterState.Of(member) is not { } state || MemberVersion.IsAtMost05(state) || state.Find(SharedSettings.Durable) is not null;
    }

    /// <summary>Waits for the open calls of a group's members. A handler that ignores its token keeps running after its partition was released, and is not waited for.</summary>
    /// <returns>Whether no member that answers has such a call or handler.</returns>
    public async Task<bool> EndsAsync(string channel, string group, TimeSpan timeout, CancellationToken cancellationToken)
    {
        for (var start = Stopwatch.GetTimestamp(); ; await Task.Delay(_callsPause, cancellationToken).ConfigureAwait(false))
        {
            var answers = (await AskAllAsync(channel, _timeout, cancellationToken).ConfigureAwait(false)).Select(static one => one.Work).OfType<NodeWork>().ToArray();
            var isCalling = answers.Any(work => work.Calling?.Contains(group) == true);
            if (!isCalling || Stopwatch.GetElapsedTime(start) >= timeout)
            {
                return !isCalling && !answers.SelectMany(static work => work.Owned).Any(one => one.Group == group && one.Running is not null);
            }
        }
    }

    /// <summary>Adds the pause, the owners and their running messages to the lag of a group.</summary>
    /// <exception cref="StoreException">The store failed.</exception>
    public async Task<ConsumerLag> CompleteAsync(IChannelStore store, string channel, ConsumerLag lag, CancellationToken cancellationToken)
    {
        if (!lag.IsGroup)
        {
            return lag;
        }

        var steering = await reading.Steering.FindAsync(store, channel, lag.Consumer, cancellationToken).ConfigureAwait(false);
        var log = await RecentLogAsync(store).WaitAsync(cancellationToken).ConfigureAwait(false);
        var owners = lag.Partitions.Select(OwnerOf).OfType<string>().Distinct();
        var asking = owners.Select(async owner => (owner, await AskAsync(owner, channel, _timeout, cancellationToken).ConfigureAwait(false)));
        var answers = (await Task.WhenAll(asking).ConfigureAwait(false)).ToDictionary();
        return lag with { IsPaused = steering.Paused, Partitions = [.. lag.Partitions.Select(Complete)] };

        string? OwnerOf(PartitionLag partition) => log.ClaimOf(channel, lag.Consumer, partition.Partition)?.Member is { } id && !GroupMemberId.IsHold(id) ? GroupMemberId.NodeOf(id) : null;

        PartitionLag Complete(PartitionLag partition)
        {
            var owner = OwnerOf(partition);
            if (owner is null || answers[owner] is not { } work)
            {
                return partition with { Owner = owner, IsOwnerSilent = owner is not null };
            }

            // The claims of a crashed process stay in the log while no member runs.
            var owned = Array.Find(work.Owned, one => one.Group == lag.Consumer && one.Partition == partition.Partition);
            return owned is null ? partition : partition with { Owner = owner, Running = owned.Running };
        }
    }

    private static async Task<GroupState> ReadLogAsync(IChannelStore store)
    {
        try
        {
            return await GroupProbe.ReadAsync(store, CancellationToken.None).ConfigureAwait(false);
        }
        catch (StoreException)
        {
            // Members report a log that cannot be read. It must not hide their lag.
            return new GroupState();
        }
    }

    private Task<GroupState> RecentLogAsync(IChannelStore store)
    {
        lock (_gate)
        {
            if (_log.State is null || Environment.TickCount64 - _log.At >= LogMilliseconds)
            {
                _log = (ReadLogAsync(store), Environment.TickCount64);
            }

            return _log.State;
        }
    }

    private async Task<NodeWork?> AskAsync(string name, string channel, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (name == node.Self.ToString())
        {
            return WorkOn(channel);
        }

        if (!MemberId.TryParse(name, out var id) || !node.Membership.TryGet(id, out var member) || !member.IsPresent)
        {
            return null;
        }

        using var answer = await node.Requests.AskAsync(id, Topic, Encoding.UTF8.GetBytes(channel), timeout, cancellationToken).ConfigureAwait(false);
        try
        {
            var work = answer.Outcome == RequestOutcome.Answered ? JsonSerializer.Deserialize(answer.Body.Span, SteeringJson.Default.NodeWork) : null;
            return work?.Owned?.All(static one => one is not null) == true ? work : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private bool Answer(InboundRequest request)
    {
        // This runs on a transport thread, so answer on another one.
        _ = Task.Run(() => request.Answer(RequestKind.Answer, JsonSerializer.SerializeToUtf8Bytes(WorkOn(Encoding.UTF8.GetString(request.Body.Span)), SteeringJson.Default.NodeWork)));
        return true;
    }

    private NodeWork WorkOn(string channel) => new(reading.Backend()?.Status.Outbox.Messages ?? 0, [.. reading.MembersOf(channel).SelectMany(static member => member.Describe())])
    {
        Calling = [.. reading.Calls.Where(one => one.Key.Channel == channel && one.Value.Any).Select(static one => one.Key.Group)],
    };
}

/// <param name="Outbox">The number of messages in the node's outbox, for all channels.</param>
/// <param name="Owned">The partitions of the channel that it owns.</param>
internal sealed record NodeWork(int Outbox, OwnedWork[] Owned)
{
    /// <summary>The groups with <see cref="OpenCalls"/>; <see langword="null"/> from 0.6.0.</summary>
    public string[]? Calling { get; init; }
}

/// <summary>A partition that a node owns for a group, with the message that has run for the longest time.</summary>
internal sealed record OwnedWork(string Group, int Partition, RunningMessage? Running);
