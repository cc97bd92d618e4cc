using System.Security.Cryptography;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.State;
using Chirps.Consensus.Wire;

namespace Chirps.Consensus.Voting;

/// <summary>Runs the procedures of <see cref="VoterCore"/> with the real clock, network, disk and replica, one step at a time. Thread-safe.</summary>
internal sealed class StepRunner(ConsensusNode node, VoterCore voter, LocalReplica replica, MeshObserver observer, TimeProvider time, CancellationToken stopping)
{
    /// <summary>Held from the observation to the end of the effect, and never while waiting for another node.</summary>
    private readonly Turns _turn = new(1);

    /// <summary>Runs the steps. Not the node's thread, because they write files; and not the pool, because callers that wait for the founding may block all its threads.</summary>
    public WorkThread Thread { get; } = new("chirps-voter", node.Log.Logger);

    /// <summary>Runs a procedure to its end.</summary>
    /// <param name="decide">Its first step.</param>
    /// <param name="cancellationToken">Ends it between two steps. An effect is not canceled, because it changes the disk.</param>
    public async Task<Step.Done> RunAsync(Func<Situation, Step> decide, CancellationToken cancellationToken)
    {
        await Thread;
        while (true)
        {
            switch (await TakeStepAsync(decide, cancellationToken).ConfigureAwait(true))
            {
                case Step.Ask ask:
                    var replies = await node.Channel.SendAllAsync(ask.Requests, ask.Timeout, cancellationToken).ConfigureAwait(true);
                    decide = later => ask.Then(later, replies);
                    break;
                case Step.Wait wait:
                    await Task.Delay(wait.Time, Thread.Clock, cancellationToken).ConfigureAwait(true);
                    decide = wait.Then;
                    break;
                case Step.Done done:
                    return done;
            }
        }
    }

    /// <summary>Waits for the step in progress. Once the node is stopping, no other one follows.</summary>
    public async Task DrainAsync()
    {
        await Thread;
        await _turn.TakeAsync(CancellationToken.None).ConfigureAwait(true);
        _turn.Return();
    }

    private async Task<Step> TakeStepAsync(Func<Situation, Step> decide, CancellationToken cancellationToken)
    {
        await _turn.TakeAsync(cancellationToken).ConfigureAwait(true);
        try
        {
            stopping.ThrowIfCancellationRequested();
            await replica.RestartIfPossibleAsync().ConfigureAwait(true);
            var situation = await RefreshAsync().ConfigureAwait(true);
            var step = decide(situation);
            if (step.Effect is { } effect)
            {
                await ApplyAsync(effect, situation).ConfigureAwait(true);
                await RefreshAsync().ConfigureAwait(true);
            }

            return step;
        }
        finally
        {
            _turn.Return();
        }
    }

    /// <summary>Updates what this node knows, stores and publishes about the group.</summary>
    private async Task<Situation> RefreshAsync()
    {
        var report = await replica.ReportAsync(stopping).ConfigureAwait(true);
        var chance = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));
        var situation = new Situation(observer.Now, time.GetUtcNow(), chance, node.Group.Update(report), observer.OwnNotice)
        {
            IsWanted = node.Group.IsWanted,
            Remembered = node.Disk.Remembered,
            IsRecovering = node.Disk.IsRecovering,
            IsSuperseded = observer.IsSuperseded,
            IsSuspended = replica.IsSuspended,
            HasReplica = replica.Running is not null,
            Replica = report,
        };
        if (Recovery.Repair(situation) is { } repair)
        {
            await ApplyAsync(repair, situation).ConfigureAwait(true);
            return await RefreshAsync().ConfigureAwait(true);
        }

        try
        {
            node.Disk.Remember(situation.Mesh.ToRemember(situation.Remembered));
        }
        catch (IOException exception)
        {
            node.Log.LogFailed(exception); // a node with a full disk can still use the voters
        }

        situation = situation with { Remembered = node.Disk.Remembered };
        await observer.PublishAsync(voter.ToPublish(situation), stopping).ConfigureAwait(true);
        return situation;
    }

    private async Task ApplyAsync(Effect effect, Situation situation)
    {
        switch (effect)
        {
            case Effect.Remember remember:
                node.Disk.Remember(remember.Group);
                break;
            case Effect.Found found:
                replica.Found(found.Origin, found.IsCommanded);
                break;
            case Effect.Join join:
                replica.Join(join.Origin);
                observer.Changed.Raise();
                break;
            case Effect.Recover recover:
                await replica.RecoverAsync(recover.Origin, stopping).ConfigureAwait(true);
                break;
            case Effect.Suspend:
                await replica.SuspendAsync().ConfigureAwait(true);
                break;
            case Effect.Resume:
                replica.OpenStored();
                break;
            case Effect.Retire { Reason: RetireReason.Damaged }:
                node.Log.LogHealed(await replica.RetireAsync().ConfigureAwait(true));
                break;
            case Effect.Retire { Reason: RetireReason.SetBack }:
                node.Log.LogDiskSetBack(await replica.RetireAsync().ConfigureAwait(true));
                break;
            case Effect.Retire:
                node.Log.LogGaveUp(await replica.RetireAsync().ConfigureAwait(true));
                _ = AskToRaiseAsync(situation.Replica?.Revision ?? 0);
                break;
            case Effect.Reconfigure reconfigure:
                _ = ReconfigureAsync(replica.Running!.Raft, reconfigure);
                break;
        }
    }

    /// <summary>Posts the change before its first wait, so the next report of the replica contains it.</summary>
    private async Task ReconfigureAsync(RaftNode<ConsensusState> raft, Effect.Reconfigure effect)
    {
        raft.Post(RunningReplica.Group, (now, core, _) => core.SetLearners(now, effect.Learners));
        foreach (var learner in effect.Stalled)
        {
            node.Log.LogStalled(learner.ToString());
        }

        if (effect.Change is { } change)
        {
            var answer = await raft.ChangeAsync(RunningReplica.Group, change.Voter, change.Joins).WaitAsync(stopping).ConfigureAwait(false);
            node.Log.LogChanged(change.Voter.ToString(), change.Joins ? "joins" : "leaves", answer.Kind);
            if (answer.Kind == AnswerKind.Applied)
            {
                observer.Changed.Raise();
            }
        }
    }

    /// <summary>Makes the next fences of the remaining group higher than those of the group that this node has left.</summary>
    private async Task AskToRaiseAsync(long revision)
    {
        VoterRequest request = new ChangeRequest(new RaiseCommand(revision + (long)node.Options.LeaseTime.TotalMicroseconds));
        while (!stopping.IsCancellationRequested)
        {
            var replies = await node.Channel.SendAllAsync(node.Group.Voters.Select(one => (one.Node, request)), Step.RequestTimeout, CancellationToken.None).ConfigureAwait(false);
            if (replies.OfType<CommandReply>().Any())
            {
                return;
            }

            await Task.Delay(Step.LongPause, time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
