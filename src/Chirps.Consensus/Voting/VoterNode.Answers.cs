using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using Chirps.Consensus.Replication;
using Chirps.Consensus.State;
using Chirps.Node.Raft;

namespace Chirps.Consensus.Voting;

/// <content>Answers the requests of other nodes and of this one.</content>
internal sealed partial class VoterNode
{
    private static readonly TimeSpan _longPoll = TimeSpan.FromSeconds(10);

    private readonly TaskCompletionSource _allAnswered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _unanswered = 1; // requests in progress, plus one until the node shuts down
    private Answer _successor = new(AnswerKind.NotLeader);

    /// <summary>Answers the requests that have arrived. Runs on the transport's thread, so it must not block.</summary>
    private void Serve(IRaftGroup door)
    {
        while (door.TryReceive(out var delivery))
        {
            if (delivery.WantsAnswer && !delivery.Message.IsEmpty)
            {
                Interlocked.Increment(ref _unanswered);
                _ = AnswerAsync(door, delivery);
            }
        }
    }

    private async Task AnswerAsync(IRaftGroup door, RaftDelivery delivery)
    {
        try
        {
            var reply = await AnswerAsync(delivery, (Question)delivery.Message.Span[0], delivery.Message[1..]).ConfigureAwait(false);
            door.Answer(delivery, reply.Encode());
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

    private async Task<Reply> AnswerAsync(RaftDelivery delivery, Question question, ReadOnlyMemory<byte> body)
    {
        if (question == Question.Join)
        {
            var origin = Origin.Parse(Encoding.UTF8.GetString(body.Span));
            return new Reply(await Task.Run(() => JoinAsync(origin)).ConfigureAwait(false) ? AnswerKind.Applied : AnswerKind.Refused); // on the thread pool, because it writes files
        }

        if (_running is not { } running)
        {
            return new Reply(question == Question.IsBlank ? AnswerKind.Applied : AnswerKind.NotLeader);
        }

        var raft = running.Raft;
        switch (question)
        {
            case Question.Renew:
                return await RenewAsync(running, new Guid(body.Span)).ConfigureAwait(false);
            case Question.Change:
                // A new group leads before its fences are raised, and its founder may have crashed in between.
                return ToReply(await RaiseAsync(running).ConfigureAwait(false) ?? await raft.ProposeAsync(Group, body).ConfigureAwait(false));
            case Question.Acquire:
                return await AcquireAsync(running, TimeSpan.FromMilliseconds(BinaryPrimitives.ReadInt32LittleEndian(body.Span)), body[sizeof(int)..]).ConfigureAwait(false);
            case Question.Read:
                var (key, value) = (Encoding.UTF8.GetString(body.Span), default((ReadOnlyMemory<byte> Value, long Version)));
                var read = ToReply(await raft.ReadAsync(Group, state => value = state.Get(key)).ConfigureAwait(false));
                return read.Kind == AnswerKind.Value ? read with { Result = new CommandResult((int)StateCode.Done, value.Version), Value = value.Value } : read;
            case Question.List:
                LeaseRow[] leases = [];
                var listed = ToReply(await raft.ReadAsync(Group, state => leases = [.. state.Leases.Select(static lease => new LeaseRow(lease.Name, lease.Fence, lease.Nodes))]).ConfigureAwait(false));
                return listed.Kind == AnswerKind.Value ? listed with { Value = JsonSerializer.SerializeToUtf8Bytes(leases) } : listed;
            case Question.Watch:
                return await WatchAsync(running, Reply.Decode(body)).ConfigureAwait(false);
            default:
                return new Reply(AnswerKind.Refused);
        }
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
            answer = await running.Raft.ProposeAsync(Group, new StateCommand(StateOperation.Raise, Number: now).Encode()).ConfigureAwait(false);
            isRaised = answer.Kind == AnswerKind.Applied;
        }

        running.IsRaised = isRaised;
        return isRaised ? null : answer;
    }

    private static Reply ToReply(Answer answer) => answer.Kind == AnswerKind.NotLeader
        ? new Reply(answer.Kind, new CommandResult(0, (long)answer.Term), answer.Leader.ToString())
        : new Reply(answer.Kind, answer.Result);

    /// <summary>Answers a renewal. The process relies on the answer from the moment it sent the request, so a majority must first confirm that this node leads.</summary>
    private static async Task<Reply> RenewAsync(Running running, Guid session)
    {
        var (has, revoked) = (false, (IReadOnlyList<long>)[]);
        var answer = await running.Raft.ReadAsync(Group, now => running.Duty.Keeper.Hear(now, session), state => (has, revoked) = (state.Has(session), state.RevokedOf(session))).ConfigureAwait(false);
        return answer.Kind != AnswerKind.Value ? ToReply(answer) : new Reply(AnswerKind.Value, new CommandResult((int)(has ? StateCode.Done : StateCode.Ended)), Value: JsonSerializer.SerializeToUtf8Bytes(revoked));
    }

    private async Task<Reply> AcquireAsync(Running running, TimeSpan patience, ReadOnlyMemory<byte> body)
    {
        var reply = ToReply(await running.Raft.ProposeAsync(Group, body).ConfigureAwait(false));
        if ((StateCode)reply.Result.Code != StateCode.Waiting || patience <= TimeSpan.Zero || StateCommand.Decode(body) is not { } command)
        {
            return reply;
        }

        return await WaitAsync(running, command.Name, patience < _longPoll ? patience : _longPoll, state => state.Look(command.Name, command.Session, command.Number) is var result && (StateCode)result.Code != StateCode.Waiting
            ? new Reply(AnswerKind.Applied, result)
            : null).ConfigureAwait(false) ?? reply;
    }

    private async Task<Reply> WatchAsync(Running running, Reply known) => await WaitAsync(running, known.Text, _longPoll, state =>
    {
        if (known.Kind == AnswerKind.Value)
        {
            var (value, version) = state.Get(known.Text);
            return version == known.Result.Number ? null : new Reply(AnswerKind.Value, new CommandResult((int)StateCode.Done, version), Value: value);
        }

        var (node, fence) = state.HolderOf(known.Text);
        return fence == known.Result.Number ? null : new Reply(AnswerKind.Applied, new CommandResult((int)StateCode.Done, fence), node);
    }).ConfigureAwait(false) ?? new Reply(AnswerKind.Busy);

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
            return ToReply(_successor);
        }
    }
}
