using Chirps.Consensus.Replication;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.State;
using Chirps.Consensus.Wire;
using Chirps.Engine.Time;

namespace Chirps.Consensus.Voting;

/// <summary>Answers the requests for leases and values with the local replica. Thread-safe.</summary>
internal sealed class LeaseServer(ConsensusNode node, TimeProvider time, CancellationToken stopping)
{
    /// <summary>The number of revoked leases in the reply to a renewal. The others follow when these are released.</summary>
    private const int RevokedMax = 1000;

    /// <summary>How long a replica that knows no leader lets a request wait. Other voters may know more.</summary>
    private static readonly TimeSpan _waitWithoutLeader = TimeSpan.FromSeconds(1);

    private readonly Quota _listing = new(LeaseListings.CountMax);
    private readonly LeaseListings _listings = new(Math.Min(256 * 1024, node.Channel.MessageBytes / 2), time);

    /// <summary>The answer to the requests that still wait when this node stops.</summary>
    public Answer Successor { get; set; } = new(AnswerKind.NotLeader);

    /// <summary>Runs on the node's thread, so it must not block. Only lists use the thread pool.</summary>
    public Task<Reply> AnswerAsync(RunningReplica running, VoterRequest? request) => request switch
    {
        RenewRequest renew => RenewAsync(running, renew.Session),
        ChangeRequest change => ChangeAsync(running, change),
        AcquireRequest acquire => AcquireAsync(running, acquire),
        ReadRequest { Key.Length: 0 } => ReadAsync(running, null, static _ => new ValueReply(default, 0)),
        ReadRequest read => WithinAsync(node.Quotas.ServedReads, () => ReadAsync(running, null, state => ValueOf(state, read.Key))),
        ReadHolderRequest read => WithinAsync(node.Quotas.ServedReads, () => ReadAsync(running, null, state => HolderOf(state, read.Name))),
        ListPageRequest { Listing: not 0 } page => Task.Run(() => _listings.Next(page)),
        ListRequest list => WithinAsync(_listing, () => ListAsync(running, isPaged: list is ListPageRequest)),
        ListValuesRequest list => WithinAsync(_listing, () => ListAsync(running, list)),
        WatchRequest when !node.Group.IsVoter => Task.FromResult<Reply>(new NotLeaderReply()),
        WatchValueRequest watch => WatchAsync(running, watch.Key, state => state.Get(watch.Key).Version == watch.KnownVersion ? null : ValueOf(state, watch.Key)),
        WatchLeaseRequest watch => WatchAsync(running, watch.Name, state => state.HolderOf(watch.Name).Fence == watch.KnownFence ? null : HolderOf(state, watch.Name)),
        ForwardRequest forward => WithinAsync(node.Quotas.Forwarded(forward.Request), () => ForwardAsync(running.Hook.Leader, forward)),
        _ => Task.FromResult<Reply>(DeclinedReply.Refused),
    };

    /// <summary>Answers a request if its quota has room. Otherwise the client repeats it after a pause.</summary>
    private async Task<Reply> WithinAsync(Quota quota, Func<Task<Reply>> answer)
    {
        if (!quota.TryTake())
        {
            node.Metrics.Deferred();
            return DeclinedReply.Busy;
        }

        try
        {
            return await answer().ConfigureAwait(WorkThread.IsCurrent);
        }
        finally
        {
            quota.Return();
        }
    }

    private static ValueReply ValueOf(ConsensusState state, string key)
    {
        var (value, version) = state.Get(key);
        return new ValueReply(value, version);
    }

    private static HolderReply HolderOf(ConsensusState state, string name)
    {
        var (node, fence) = state.HolderOf(name);
        return new HolderReply(node, fence);
    }

    private static async Task<Reply> ReadAsync(RunningReplica running, Func<MeshInstant, bool>? first, Func<ConsensusState, Reply> read)
    {
        Reply? reply = null;
        var answer = await running.Raft.ReadAsync(RunningReplica.Group, first, state => reply = read(state)).ConfigureAwait(WorkThread.IsCurrent);
        return reply ?? Reply.Declined(answer);
    }

    /// <summary>Answers a renewal. The process relies on the answer from the moment it sent the request, so a majority must first confirm that this node leads.</summary>
    private Task<Reply> RenewAsync(RunningReplica running, Guid session)
    {
        var keepsTime = AllVotersKeepSessionTimes();
        return ReadAsync(running, now => running.Hook.Expiry.TryRenew(now, session), state =>
        {
            var revoked = state.RevokedOf(session).Take(RevokedMax).ToArray();
            return new RenewReply(state.Has(session), [.. revoked.Select(static lease => lease.Fence)])
            {
                RevokedAttempts = [.. revoked.Select(static lease => lease.Attempt)],
                KeepsSessionTime = keepsTime,
            };
        });
    }

    /// <summary>Whether every node that could lead next knows the lease time of a session. A leader of version 1 uses its own.</summary>
    private bool AllVotersKeepSessionTimes()
    {
        var (mesh, voters) = (node.Group.Mesh, node.Group.Voters);
        var hasOldMember = mesh.Members.Any(static member => member is { IsAlive: true, View.IsLegacy: true });
        var hasOldVoter = voters.Any(voter => mesh.Find(voter.Node) is { View.IsLegacy: true } or { IsAlive: true, View: null });
        return !hasOldMember && !hasOldVoter;
    }

    private async Task<Reply> ChangeAsync(RunningReplica running, ChangeRequest request)
    {
        // A new group leads before its fences are raised, and its founder may have crashed in between.
        return await running.RaiseAsync().ConfigureAwait(WorkThread.IsCurrent) is { } declined
            ? Reply.Declined(declined)
            : await ProposeAsync(running, request.Command, request.ReplyFor).ConfigureAwait(WorkThread.IsCurrent);
    }

    private async Task<Reply> AcquireAsync(RunningReplica running, AcquireRequest request)
    {
        var (command, leader) = (request.Command, running.Hook.Leader);
        var reply = await ProposeAsync(running, command, AttemptReply.Of).ConfigureAwait(WorkThread.IsCurrent);
        if (reply is not AttemptReply { Status: StateCode.Waiting } || request.Wait <= TimeSpan.Zero)
        {
            return reply;
        }

        var part = new StatePart(command.Name, command.Session, command.Attempt);
        return await WithinAsync(node.Quotas.ServedWaits, () => WaitAsync(running, leader, part, request.Wait, reply, state =>
        {
            var attempt = AttemptReply.Of(state.StatusOf(command.Name, command.Session, command.Attempt));
            return attempt.Status == StateCode.Waiting ? null : attempt;
        })).ConfigureAwait(WorkThread.IsCurrent);
    }

    private async Task<Reply> ProposeAsync(RunningReplica running, StateCommand command, Func<CommandResult, Reply> replyFor)
    {
        var admission = running.Hook.Admission;
        Reply? checkedReply = null;
        var answer = await running.Raft.ProposeAsync(RunningReplica.Group, command.Encode(), Admit, (state, index) => admission.Proposed(command, state, index)).ConfigureAwait(WorkThread.IsCurrent);
        var reply = answer.Kind switch
        {
            AnswerKind.Applied => replyFor(answer.Result),
            AnswerKind.TooLarge => new LimitReply(Limit.Size, running.Raft.CommandBytesMax),
            _ => checkedReply ?? Reply.Declined(answer),
        };
        if (reply == DeclinedReply.Busy)
        {
            node.Metrics.Deferred();
        }

        return reply;

        bool Admit(Raft.RaftCore core, ConsensusState state, ulong applied)
        {
            checkedReply = admission.Check(command, core, state, applied);
            return checkedReply is null;
        }
    }

    private async Task<Reply> ListAsync(RunningReplica running, bool isPaged)
    {
        // Only the copy is made on the loop of the replica, which renewals need too.
        LeaseRow[] leases = [];
        var answer = await running.Raft.ReadAsync(RunningReplica.Group, state => leases = state.ListLeases()).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        if (answer.Kind != AnswerKind.Value)
        {
            return Reply.Declined(answer);
        }

        return isPaged ? _listings.First(leases) : new ListReply(LeaseListings.Sort(leases));
    }

    private async Task<Reply> ListAsync(RunningReplica running, ListValuesRequest request)
    {
        ValueRow[] values = [];
        var answer = await running.Raft.ReadAsync(RunningReplica.Group, state => values = state.ListValues(request.Prefix, request.After)).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        return answer.Kind == AnswerKind.Value ? ValuesReply.FirstPage(values, node.Channel.MessageBytes / 2) : Reply.Declined(answer);
    }

    private async Task<Reply> ForwardAsync(LeaderRoute leader, ForwardRequest forward)
    {
        if (leader.Node.IsDefault)
        {
            return new NotLeaderReply();
        }

        node.Metrics.Forwarded();
        using var either = CancellationTokenSource.CreateLinkedTokenSource(leader.Replaced, stopping);
        try
        {
            return await node.Channel.SendAsync(leader.Node, forward.Request, forward.Timeout, either.Token).ConfigureAwait(WorkThread.IsCurrent);
        }
        catch (OperationCanceledException)
        {
            return DeclinedReply.Unknown;
        }
    }

    private Task<Reply> WatchAsync(RunningReplica running, string name, Func<ConsensusState, Reply?> check)
        => WithinAsync(node.Quotas.ServedWaits, () => WaitAsync(running, running.Hook.Leader, new StatePart(name), VoterRequest.LongestWait, DeclinedReply.Busy, check));

    /// <summary>Waits until a part of the state satisfies a condition. If the leader changes or this node shuts down, the reply names the next leader, so that the client continues at once.</summary>
    /// <param name="running">The replica.</param>
    /// <param name="leader">The leader that it knew when the request arrived.</param>
    /// <param name="part">The part of the state.</param>
    /// <param name="wait">How long the client wants to wait.</param>
    /// <param name="unchanged">The reply when the time is over.</param>
    /// <param name="check">Returns the reply if the condition is satisfied.</param>
    private async Task<Reply> WaitAsync(RunningReplica running, LeaderRoute leader, StatePart part, TimeSpan wait, Reply unchanged, Func<ConsensusState, Reply?> check)
    {
        await node.Thread;
        var answer = new TaskCompletionSource<Reply>(); // completed by the replica, and awaited on this thread
        bool Condition(ConsensusState state) => check(state) is { } reply && answer.TrySetResult(reply);
        if (!running.Raft.Post(RunningReplica.Group, (_, _, state) => running.Hook.Add(state, part, Condition)))
        {
            return new NotLeaderReply();
        }

        var longest = leader.Node.IsDefault ? _waitWithoutLeader : VoterRequest.LongestWait;
        using var either = CancellationTokenSource.CreateLinkedTokenSource(leader.Replaced, stopping);
        await ((Task)answer.Task).WaitAsync(wait < longest ? wait : longest, node.Thread.Clock, either.Token).ConfigureAwait(WorkThread.StayQuietly);
        if (answer.Task.IsCompleted)
        {
            return await answer.Task.ConfigureAwait(WorkThread.IsCurrent);
        }

        running.Raft.Post(RunningReplica.Group, (_, _, _) => running.Hook.Remove(part, Condition));
        if (stopping.IsCancellationRequested)
        {
            return Reply.Declined(Successor);
        }

        return leader.Replaced.IsCancellationRequested ? new NotLeaderReply(running.Hook.Leader.Node) : unchanged;
    }
}
