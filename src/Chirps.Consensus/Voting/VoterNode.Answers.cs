using Chirps.Consensus.Replication;
using Chirps.Consensus.State;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Node.Raft;

namespace Chirps.Consensus.Voting;

/// <content>Answers the requests of other nodes and of this one.</content>
internal sealed partial class VoterNode
{
    private static readonly TimeSpan _longPoll = TimeSpan.FromSeconds(10);

    private readonly TaskCompletionSource _allAnswered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _unanswered = 1; // requests in progress, plus one until the node shuts down
    private Answer _successor = new(AnswerKind.NotLeader);

    /// <summary>Sends a request to a node, which can be this one, and waits for the reply.</summary>
    /// <returns>The reply; a <see cref="NoReply"/> if there was none.</returns>
    public async Task<Reply> SendAsync(MemberId node, VoterRequest request, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        var answer = await _requests.RequestAsync(node, request.Encode(), timeout, cancellationToken: cancellationToken).ConfigureAwait(false);
        return answer.Outcome == RaftOutcome.Answered ? request.DecodeReply(answer.Message) : new NoReply(answer.Outcome);
    }

    /// <summary>Answers the requests that have arrived. Runs on the transport's thread, so it must not block.</summary>
    private void Serve(IRaftGroup requests)
    {
        while (requests.TryReceive(out var delivery))
        {
            if (delivery.WantsAnswer && !delivery.Message.IsEmpty)
            {
                Interlocked.Increment(ref _unanswered);
                _ = AnswerAsync(requests, delivery);
            }
        }
    }

    private async Task AnswerAsync(IRaftGroup requests, RaftDelivery delivery)
    {
        try
        {
            var reply = await AnswerAsync(VoterRequest.Decode(delivery.Message)).ConfigureAwait(false);
            requests.Answer(delivery, reply.Encode());
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
        catch (Exception exception)
        {
            LogFailed(exception);
        }
        finally
        {
            Answered();
        }
    }

    private void Answered()
    {
        if (Interlocked.Decrement(ref _unanswered) == 0)
        {
            _allAnswered.TrySetResult();
        }
    }

    private async Task<Reply> AnswerAsync(VoterRequest? request)
    {
        if (request is GroupRequest aboutGroup)
        {
            return await AnswerGroupRequestAsync(aboutGroup).ConfigureAwait(false);
        }

        if (_running is not { } running)
        {
            return new NotLeaderReply();
        }

        return request switch
        {
            RenewRequest renew => await RenewAsync(running, renew.Session).ConfigureAwait(false),
            ChangeRequest change => await ChangeAsync(running, change).ConfigureAwait(false),
            AcquireRequest acquire => await AcquireAsync(running, acquire).ConfigureAwait(false),
            ReadRequest read => await ReadAsync(running, null, state => ValueOf(state, read.Key)).ConfigureAwait(false),
            ListRequest => await ReadAsync(running, null, static state => new ListReply([.. state.Leases.Select(static lease => new LeaseRow(lease.Name, lease.Fence, lease.Nodes))])).ConfigureAwait(false),
            WatchRequest when !IsVoter => new NotLeaderReply(),
            WatchValueRequest watch => await WatchAsync(running, watch).ConfigureAwait(false),
            WatchLeaseRequest watch => await WatchAsync(running, watch).ConfigureAwait(false),
            _ => DeclinedReply.Refused,
        };
    }

    /// <summary>Raises the fences of a new group above those of earlier ones.</summary>
    /// <returns><see langword="null"/> if they are; otherwise why not.</returns>
    private async ValueTask<Answer?> RaiseAsync(Running running)
    {
        if (running.IsRaised)
        {
            return null;
        }

        var isRaised = false;
        var answer = await running.Raft.ReadAsync(Group, state => isRaised = state.IsRaised).ConfigureAwait(false);
        if (answer.Kind == AnswerKind.Value && !isRaised)
        {
            // The only use of the time of day: earlier groups had lower fences, unless the clock was set back since then.
            var now = (_time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
            answer = await running.Raft.ProposeAsync(Group, new RaiseCommand(now).Encode()).ConfigureAwait(false);
            isRaised = answer.Kind == AnswerKind.Applied;
        }

        running.IsRaised = isRaised;
        return isRaised ? null : answer;
    }

    private static ValueReply ValueOf(ConsensusState state, string key)
    {
        var (value, version) = state.Get(key);
        return new ValueReply(value, version);
    }

    private static async Task<Reply> ReadAsync(Running running, Func<MeshInstant, bool>? first, Func<ConsensusState, Reply> read)
    {
        Reply? reply = null;
        var answer = await running.Raft.ReadAsync(Group, first, state => reply = read(state)).ConfigureAwait(false);
        return reply ?? Reply.Declined(answer);
    }

    /// <summary>Answers a renewal. The process relies on the answer from the moment it sent the request, so a majority must first confirm that this node leads.</summary>
    private static Task<Reply> RenewAsync(Running running, Guid session)
        => ReadAsync(running, now => running.Duty.Keeper.Hear(now, session), state => new RenewReply(state.Has(session), state.RevokedOf(session)));

    private async Task<Reply> ChangeAsync(Running running, ChangeRequest request)
    {
        // A new group leads before its fences are raised, and its founder may have crashed in between.
        var answer = await RaiseAsync(running).ConfigureAwait(false) ?? await running.Raft.ProposeAsync(Group, request.Command.Encode()).ConfigureAwait(false);
        return answer.Kind == AnswerKind.Applied ? request.ReplyFor(answer.Result) : Reply.Declined(answer);
    }

    private async Task<Reply> AcquireAsync(Running running, AcquireRequest request)
    {
        var command = request.Command;
        var answer = await running.Raft.ProposeAsync(Group, command.Encode()).ConfigureAwait(false);
        var reply = answer.Kind == AnswerKind.Applied ? AttemptReply.Of(answer.Result) : Reply.Declined(answer);
        if (reply is not AttemptReply { Status: StateCode.Waiting } || request.Wait <= TimeSpan.Zero)
        {
            return reply;
        }

        return await WaitAsync(running, command.Name, request.Wait < _longPoll ? request.Wait : _longPoll, state =>
        {
            var attempt = AttemptReply.Of(state.Look(command.Name, command.Session, command.Attempt));
            return attempt.Status == StateCode.Waiting ? null : attempt;
        }).ConfigureAwait(false) ?? reply;
    }

    private async Task<Reply> WatchAsync(Running running, WatchValueRequest request) => await WaitAsync(running, request.Key, _longPoll, state =>
    {
        var value = ValueOf(state, request.Key);
        return value.Version == request.KnownVersion ? null : value;
    }).ConfigureAwait(false) ?? DeclinedReply.Busy;

    private async Task<Reply> WatchAsync(Running running, WatchLeaseRequest request) => await WaitAsync(running, request.Name, _longPoll, state =>
    {
        var (node, fence) = state.HolderOf(request.Name);
        return fence == request.KnownFence ? null : new HolderReply(node, fence);
    }).ConfigureAwait(false) ?? DeclinedReply.Busy;

    /// <summary>Waits until the state of a name satisfies a condition. If this node shuts down meanwhile, the reply names the next leader, so that the client continues there at once.</summary>
    /// <returns>The reply; <see langword="null"/> if the time is over.</returns>
    private async Task<Reply?> WaitAsync(Running running, string name, TimeSpan time, Func<ConsensusState, Reply?> look)
    {
        var answer = new TaskCompletionSource<Reply?>(TaskCreationOptions.RunContinuationsAsynchronously);
        bool Question(ConsensusState state) => look(state) is { } reply && answer.TrySetResult(reply);
        if (!running.Raft.Post(Group, (_, _, state) => running.Duty.Ask(state, name, Question)))
        {
            return null;
        }

        try
        {
            return await answer.Task.WaitAsync(time, _time, _stopping.Token).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            running.Raft.Post(Group, (_, _, _) => running.Duty.Forget(name, Question));
            return null;
        }
        catch (OperationCanceledException)
        {
            return Reply.Declined(_successor);
        }
    }
}
