using Chirps.Channels.Groups.Protocol;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Reading;
using Chirps.Channels.Steering;
using Chirps.Channels.Stores;
using Chirps.Channels.Subscribing;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Groups;

/// <summary>A member of a group, for <c>Consume</c> and for streams. It joins the group, and runs a function for each partition that it is granted. Thread-safe.</summary>
internal sealed partial class GroupMember : IAsyncDisposable
{
    public const string OutsideRemedy = "Give all nodes the same Chirps:Mesh:Seeds and Chirps:Mesh:Cluster. Separate applications need their own ServiceId, groups or store";

    /// <summary>Within this time, a member notices a pause that no node has announced: its next check, with a list that may be 2 s old.</summary>
    public static readonly TimeSpan NoticeTime = TimeSpan.FromSeconds(13);

    /// <summary>How often to check whether operators have added partitions or created the channel again.</summary>
    private static readonly TimeSpan _checkInterval = TimeSpan.FromSeconds(10);

    /// <summary>The same while the channel cannot be found, or others keep this member out.</summary>
    private static readonly TimeSpan _retryInterval = TimeSpan.FromMilliseconds(250);

    private readonly ReadServices _services;
    private readonly LocalMember _member;
    private readonly GroupSession _session;
    private readonly Func<CancellationToken, Task<bool>> _hasOlderMembers = static _ => Task.FromResult(false);
    private readonly Func<PartitionClaim, Task> _work;
    private readonly ChangeSignal _changed = new();
    private readonly ChangeSignal _channelChanged = new();
    private readonly CancellationTokenSource _leaving = new();
    private readonly Dictionary<Grant, PartitionClaim> _claims = []; // used only by FollowGrantsAsync
    private readonly OutsideWatch _outside = new();
    private Task _running = Task.CompletedTask;
    private volatile int _partitions;
    private bool _hasRegistered;
    private bool _isPaused;
    private string? _ignoringPause;
    private string _outsiders = "";
    private long _joinAt = long.MinValue;

    /// <param name="services">The services of the readers.</param>
    /// <param name="channel">The channel.</param>
    /// <param name="group">The group.</param>
    /// <param name="hasOlderMembers">Returns whether the group has members of version 0.3, which do not use the group log.</param>
    /// <param name="work">Works on a partition until the claim is revoked, and then releases it.</param>
    public GroupMember(ReadServices services, string channel, string group, Func<CancellationToken, Task<bool>> hasOlderMembers, Func<PartitionClaim, Task> work)
        : this(services, new LocalMember(channel, group, GroupMemberId.New(services.Backend()?.Membership.Self)), work) => _hasOlderMembers = hasOlderMembers;

    private GroupMember(ReadServices services, LocalMember member, Func<PartitionClaim, Task> work)
    {
        (_services, _member, _work) = (services, member, work);
        _session = services.Join(_member);
    }

    /// <summary>Called with the nodes that get no partition and the number of partitions, if this member is among them.</summary>
    public Action<string, int>? OnIdle { get; init; }

    /// <inheritdoc cref="ConsumerSettings.OnKeptOut"/>
    public Action<string?>? OnKeptOut { get; init; }

    /// <summary>Returns the message of a partition that has run for the longest time.</summary>
    public Func<int, RunningMessage?>? OldestRunning { get; init; }

    /// <summary>The time at which the group begins if it is new; <see langword="null"/> for the oldest message.</summary>
    public DateTimeOffset? BeginsAt { get; init; }

    /// <summary>Whether that is the start of this member, so that a later one would choose another time.</summary>
    public bool BeginsNow { get; init; }

    public string Channel => _member.Channel;

    /// <summary>Whether it creates the channel if that is missing.</summary>
    public bool CreatesChannel { get; init; } = true;

    /// <summary>The number of partitions of the channel; 0 until it is known.</summary>
    public int Partitions => _partitions;

    /// <summary>Whether it has a partition.</summary>
    public bool HasClaims => _session.Read(_ => _member.Grants.Count > 0);

    /// <summary>Starts a member that wants a fixed number of partitions, also of a paused group.</summary>
    public static GroupMember StartHolding(ReadServices services, LocalMember member, Func<PartitionClaim, Task> work)
    {
        var holder = new GroupMember(services, member, work);
        holder._running = holder.StartFollowing();
        return holder;
    }

    public void Start()
    {
        if (OnKeptOut is not null && _services.Backend() is { } backend)
        {
            // Unlike the warning, this accepts a dead node: it has crashed, or the mesh is split.
            _session.Change(() => (_member.IsKeptOut, _member.MayJoin) = (true, other => backend.NodeOfMember(other) is not null));
        }

        _services.Members[this] = true;
        _running = Task.WhenAll(Task.Run(() => _services.GuardAsync("Watching the channel of a group", WatchChannelAsync, _leaving.Token)), StartFollowing());
    }

    /// <summary>Returns the partitions that it owns, and the released ones in which a handler has ignored its token.</summary>
    public IEnumerable<OwnedWork> Describe()
    {
        var owned = _session.Read(_ => _member.Grants.Keys.ToArray());
        return owned.Union(Enumerable.Range(0, Partitions)).Select(partition => new OwnedWork(_member.Group, partition, OldestRunning?.Invoke(partition)))
            .Where(work => work.Running is not null || owned.Contains(work.Partition));
    }

    /// <summary>Leaves its partitions to other members for a time.</summary>
    public void Decline() => _session.Change(() => _member.DeclineAll(_services.Now + PartitionClaim.DeclineMilliseconds));

    /// <inheritdoc cref="ClaimTimeouts.Keep"/>
    public void KeepTimeout() => _session.KeepTimeout();

    /// <summary>Checks the channel now.</summary>
    public void Refresh() => _channelChanged.Raise();

    /// <summary>Revokes all claims, waits until their work has ended, and leaves the group.</summary>
    public async ValueTask DisposeAsync()
    {
        _session.Change(() => _member.IsLeaving = true);
        await _leaving.CancelAsync().ConfigureAwait(false);
        _changed.Raise();
        await _running.ConfigureAwait(false);
        if (_services.Members.TryRemove(this, out _) && BeginsNow && !_hasRegistered && _services.Connection is null)
        {
            LogStartNotStored(_services.Log, _member.Group, _member.Channel);
        }
    }

    private Task StartFollowing() => Task.Run(() => _services.GuardAsync("Following the grants of a group", FollowGrantsAsync, CancellationToken.None));

    private async Task FollowGrantsAsync()
    {
        var reportedIdle = "";
        while (true)
        {
            Task[] changes = [_session.Changed.Next, _changed.Next];
            var (grants, idle, hasLeft) = _session.Read(participant
                => (_member.Grants.Values.Where(static grant => !grant.IsReleased).ToArray(), _member.Idle, !participant.Members.Contains(_member)));
            foreach (var released in _claims.Keys.Except(grants).ToArray())
            {
                _claims.Remove(released);
            }

            foreach (var grant in grants)
            {
                if (!_claims.TryGetValue(grant, out var claim))
                {
                    _claims.EnsureCapacity(_claims.Count + 1); // a claim that has started must be recorded
                    claim = new PartitionClaim(_services, _session, _member, grant, _channelChanged);
                    _ = Task.Run(() => WorkAsync(claim));
                    _claims[grant] = claim;
                }

                claim.Update();
            }

            var idleNodes = idle.Contains(_member.Id) ? string.Join(", ", idle.Select(GroupMemberId.NodeOf)) : "";
            if (idleNodes.Length > 0 && idleNodes != reportedIdle)
            {
                OnIdle?.Invoke(idleNodes, Partitions);
            }

            reportedIdle = idleNodes;

            // Do not wait for a lost server: the others remove this member when its session expires.
            if (hasLeft || (_leaving.IsCancellationRequested && grants.Length == 0 && (_session.HasLapsed || _services.Connection is null)))
            {
                return;
            }

            await Task.WhenAny(changes).ConfigureAwait(false);
        }
    }

    private async Task WorkAsync(PartitionClaim claim)
    {
        try
        {
            await _work(claim).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            claim.Cancel();
            ChannelReader.LogBroken(_services.Log, exception);
        }

        claim.Release();
        _changed.Raise();
    }

    private async Task WatchChannelAsync()
    {
        using var problem = _services.Health.Track(ProblemKind.Channel, _member.Channel);
        using var keptOut = _services.Health.Track(ProblemKind.KeptOut, _member.Channel);
        (StoreConnection? Connection, ulong? Created, int? Partitions)? known = null;
        ChannelSummary? knownSteering = null;
        var isWaiting = false;
        while (!_leaving.IsCancellationRequested)
        {
            var (channelChanged, reconnected) = (_channelChanged.Next, _services.ServerChanged);
            var isMember = false;
            try
            {
                var store = _services.Source.Required();
                var channel = await _services.Channels.FindAsync(store, _member.Channel).WaitAsync(_leaving.Token).ConfigureAwait(false);
                var current = (StoreConnection.Of(store), channel?.CreatedAt, channel?.Partitions);
                if (known != current || channel is null)
                {
                    await RegisterAsync(store).ConfigureAwait(false);
                }

                var steering = await _services.Channels.FindAsync(store, DurableChannels.Steering).WaitAsync(_leaving.Token).ConfigureAwait(false);
                if (known != current || channel is null || steering != knownSteering)
                {
                    await FollowPauseAsync(store).ConfigureAwait(false);
                }

                (known, knownSteering) = (current, steering);
                ReportIgnoredPause();
                var wasWaiting = isWaiting;
                isWaiting = await _hasOlderMembers(_leaving.Token).ConfigureAwait(false);
                if (isWaiting && !wasWaiting)
                {
                    LogWaiting(_services.Log, _member.Group, _member.Channel);
                }

                var wanted = !isWaiting && !_isPaused && _services.Now >= _joinAt ? Math.Min(_partitions, GroupState.PartitionsMax) : 0;
                if (_session.Read(_ => _member.Partitions) != wanted)
                {
                    _session.Change(() => _member.Partitions = wanted);
                }

                var isAdmitted = _session.Read(_ => _member.MayJoin is null);
                if (wanted > 0)
                {
                    ReportOutsiders(keptOut, isAdmitted);
                }

                isMember = !isWaiting && isAdmitted;
                problem.Clear();
            }
            catch (Exception exception)
            {
                _services.Report(problem, exception);
            }

            var (pause, change) = isMember ? (_checkInterval, channelChanged) : (_retryInterval, reconnected);
            await _services.PauseAsync(pause, [change], _leaving.Token).ConfigureAwait(false);
            if (channelChanged.IsCompleted)
            {
                known = null;
            }
        }
    }

    /// <summary>Finds the partitions, and records the group at the server, where <c>chirps lag</c> finds it.</summary>
    private async Task RegisterAsync(IChannelStore store)
    {
        var (source, channel) = (_services.Source, _member.Channel);
        source.Forget(channel);
        _partitions = CreatesChannel
            ? await source.PartitionsAsync(channel, _leaving.Token).ConfigureAwait(false)
            : (await store.DescribeAsync(channel, ExactEnds.None, _leaving.Token).ConfigureAwait(false))?.Partitions.Count ?? 0;

        // Only once: if the channel is created again later, this group needs all its messages.
        if (!_hasRegistered && BeginsAt is { } time)
        {
            await _services.Steering.BeginAsync(store, channel, _member.Group, _partitions, time, _leaving.Token).ConfigureAwait(false);
        }
        else if (!_hasRegistered)
        {
            await GroupProgress.BeginAtOldestAsync(store, channel, _member.Group, _leaving.Token).ConfigureAwait(false);
        }

        await store.TryRegisterAsync(channel, ReaderKind.Group, _member.Group, _leaving.Token).ConfigureAwait(false);
        _hasRegistered = true;
    }

    private async Task FollowPauseAsync(IChannelStore store)
    {
        var wasPaused = _isPaused;
        _isPaused = (await _services.Steering.FindAsync(store, _member.Channel, _member.Group, _leaving.Token).ConfigureAwait(false)).Paused;
        if (_isPaused && !wasPaused)
        {
            LogPaused(_services.Log, _member.Group, _member.Channel);
        }
        else if (wasPaused && !_isPaused)
        {
            LogResumed(_services.Log, _member.Group, _member.Channel);

            // The members that have kept this one out may notice the end of the pause later.
            _joinAt = _outsiders.Length > 0 && _session.Read(_ => _member.IsKeptOut) ? _services.Now + (long)NoticeTime.TotalMilliseconds : long.MinValue;
        }
    }

    private void ReportIgnoredPause()
    {
        var reported = _ignoringPause;
        _ignoringPause = _isPaused ? _session.Read(_ => Array.Find(_member.Assignment, GroupMemberId.IsOlder)) : null;
        if (_ignoringPause is not null && _ignoringPause != reported)
        {
            LogPauseIgnored(_services.Log, _member.Group, _member.Channel, GroupMemberId.NodeOf(_ignoringPause));
        }
    }

    private void ReportOutsiders(DurableProblem keptOut, bool isAdmitted)
    {
        if (_services.Backend() is not { } backend)
        {
            return;
        }

        var reported = _outsiders;
        _outsiders = _session.Read(participant => _outside.Find(_services.Now, participant.State, _member, backend.NodeOfMember));
        if (isAdmitted)
        {
            keptOut.Clear();
            OnKeptOut?.Invoke(null);
        }
        else if (_outsiders.Length > 0)
        {
            keptOut.Report($"{_outsiders} read it from another mesh, and take this cluster's events until they have stopped. {OutsideRemedy}");
            OnKeptOut?.Invoke(_outsiders);
        }

        if (isAdmitted && _outsiders.Length > 0 && _outsiders != reported)
        {
            LogOutsiders(_services.Log, _member.Group, _member.Channel, _outsiders);
        }
    }

    [LoggerMessage(3308, LogLevel.Warning, "Group {Group} of channel {Channel} has members on {Nodes}, which are not in this mesh, and take a share of its messages")]
    private static partial void LogOutsiders(ILogger logger, string group, string channel, string nodes);

    [LoggerMessage(3285, LogLevel.Warning, "Group {Group} of channel {Channel} is paused, but its member on {Node} has an older version, and handles its messages")]
    private static partial void LogPauseIgnored(ILogger logger, string group, string channel, string node);

    [LoggerMessage(3306, LogLevel.Warning, "This member of group {Group} of channel {Channel} stops before it has reached the store. If the group is new, it skips the messages until its next start")]
    private static partial void LogStartNotStored(ILogger logger, string group, string channel);

    [LoggerMessage(3281, LogLevel.Information, "Group {Group} of channel {Channel} is paused. It gets no messages until you run chirps groups resume")]
    private static partial void LogPaused(ILogger logger, string group, string channel);

    [LoggerMessage(3282, LogLevel.Information, "Group {Group} of channel {Channel} was resumed")]
    private static partial void LogResumed(ILogger logger, string group, string channel);

    [LoggerMessage(3278, LogLevel.Information, "This member of group {Group} of channel {Channel} gets no messages until the members of version 0.3 have stopped")]
    private static partial void LogWaiting(ILogger logger, string group, string channel);
}
