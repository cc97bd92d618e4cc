using System.Text;
using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.State;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Engine.Time;
using Chirps.Node;

namespace Chirps.Consensus.Voting;

/// <content>The loop that follows the mesh: it stores and publishes what this node knows, and joins and leaves groups.</content>
internal sealed partial class VoterNode
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _shortPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan _requestTimeout = TimeSpan.FromSeconds(1);

    private readonly ChangeSignal _changed = new();
    private volatile PublishedViews? _views;
    private volatile bool _isWanted;
    private volatile bool _hasJoined;
    private string _published = "";

    /// <summary>Records that something on this node uses the voters. A mesh that does not use leases has no voters, and no traffic between them.</summary>
    public void MarkWanted()
    {
        if (!_isWanted)
        {
            _isWanted = true;
            _changed.Raise();
        }
    }

    private async Task ReconcileAsync()
    {
        using var views = _mesh.WatchState(MeshNode.VoterKey);
        _ = _changed.FollowAsync(views.Changes, _stopping.Token);
        while (!_stopping.IsCancellationRequested)
        {
            var (changed, pause) = (_changed.Next, _pause);
            try
            {
                pause = await StepAsync().ConfigureAwait(false);
            }
            catch (Exception exception) when (_stopping.IsCancellationRequested || exception is ObjectDisposedException)
            {
                return; // the voter or the mesh node has stopped
            }
            catch (Exception exception)
            {
                LogFailed(exception);
            }

            await changed.WaitAsync(pause, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <returns>How long to wait before the next step.</returns>
    private async Task<TimeSpan> StepAsync()
    {
        var mesh = await ExclusiveAsync(RefreshAsync, _stopping.Token).ConfigureAwait(false);
        ReportProblem();
        if (_running is null)
        {
            // If a group exists, its leader asks this node to join when it is needed.
            return await TryFoundAsync(mesh).ConfigureAwait(false);
        }

        _waiting = null;
        if (Status is { Role: RaftRole.Leader })
        {
            return await ExclusiveAsync(ChangeVotersAsync, _stopping.Token).ConfigureAwait(false);
        }

        // Clients find a new voter only when it is published.
        var isChanging = Status is { Leader.Length: > 0 } status && mesh.Group?.Voters.SequenceEqual(VotersOf(status)) != true;
        return isChanging ? _shortPause : _pause;
    }

    /// <summary>Runs one operation at a time that uses the disk, or starts, stops or reconfigures the replica.</summary>
    private async Task<T> ExclusiveAsync<T>(Func<Task<T>> operation, CancellationToken cancellationToken)
    {
        await _changing.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            _stopping.Token.ThrowIfCancellationRequested();
            return await operation().ConfigureAwait(false);
        }
        finally
        {
            _changing.Release();
        }
    }

    /// <summary>Updates what this node knows, stores and publishes about the group. Call it exclusively.</summary>
    private async Task<MeshSnapshot> RefreshAsync()
    {
        if (_disk.IsRecovering)
        {
            await CompleteRecoveryAsync().ConfigureAwait(false);
        }

        if (await InspectAsync(static (core, _) => core.HasLostEntries).ConfigureAwait(false))
        {
            await StopReplicaAsync().ConfigureAwait(false);
            LogDiskSetBack(_disk.Retire(_time.GetUtcNow()));
        }

        var origin = _disk.Origin;
        var replica = await InspectAsync((core, _) => new GroupRecord(origin, core.Commit, core.CommittedConfiguration.Voters)).ConfigureAwait(false);
        var mesh = _known = Observe(VoterView.Of(Self, origin, _disk.Remembered, replica));
        if (mesh.MustRetire)
        {
            await RetireAsync().ConfigureAwait(false);
            mesh = _known = Observe(VoterView.Of(Self, _disk.Origin, _disk.Remembered));
        }

        try
        {
            _disk.Remember(mesh.ToRemember(_disk.Remembered));
        }
        catch (IOException exception)
        {
            LogFailed(exception); // a node with a full disk can still use the voters
        }

        var view = VoterView.Of(Self, _disk.Origin, _disk.Remembered) with { IsWanted = _isWanted && FoundingPlan.HasNoGroup(mesh) };
        var text = view.Encode();
        if (text != _published)
        {
            await _mesh.SetReservedAsync(MeshNode.VoterKey, Encoding.UTF8.GetBytes(text), _stopping.Token).ConfigureAwait(false);
            _published = text;
        }

        return mesh;
    }

    /// <summary>Returns the mesh as this node sees it now. Thread-safe.</summary>
    private MeshSnapshot Observe(VoterView own)
    {
        var (now, membership, published) = (_time.GetUtcNow(), _mesh.Membership, Published());
        return new MeshSnapshot(own.Self.Node, membership.Members.Select(member =>
        {
            var zone = MemberLabels.Of(member, published.ByOwner.GetValueOrDefault(member.Id)).Zone;
            if (member.Id == own.Self.Node)
            {
                return WithStop(new Participant(member.Id, member.Status, _time.GetElapsedTime(_startedAt), own) { Zone = zone }, member);
            }

            var hasPublished = published.ByProcess.TryGetValue((member.Id, member.Generation), out var view);
            var participant = new Participant(member.Id, member.Status, now - membership.Since(member), view)
            {
                Zone = zone,
                IsStarting = hasPublished && view is null,
                HasKeyValues = published.ByOwner.GetValueOrDefault(member.Id)?.Generation == member.Generation,
                HasRefusedToJoin = _refusedAt.ContainsKey(member.Id),
            };
            return WithStop(participant, member);
        }));
    }

    /// <summary>Returns what the members have published. Decoded again only after a key-value has changed.</summary>
    private PublishedViews Published()
    {
        var states = _mesh.ClusterState;
        if (_views is { } known && ReferenceEquals(known.States, states))
        {
            return known;
        }

        var views = new Dictionary<(MemberId, Generation), VoterView?>();
        foreach (var state in states)
        {
            if (state.Find(MeshNode.VoterKey) is { } entry)
            {
                var view = VoterView.Decode(Encoding.UTF8.GetString(entry.Value.Span));
                views[(state.Owner, state.Generation)] = view?.Self.Node == state.Owner ? view : null;
            }
        }

        return _views = new PublishedViews(states, views, states.ToDictionary(static state => state.Owner));
    }

    /// <summary>Starts a replica when the leader of a group wants to add this node as a voter. Call it exclusively.</summary>
    private bool Join(Origin origin)
    {
        if (origin.IsNone || _stop != StopPhase.None)
        {
            return false;
        }

        if (_disk.Origin.IsNone)
        {
            _disk.Join(origin, founds: false);
        }

        if (_disk.Origin != origin)
        {
            return false;
        }

        _running ??= Start(recovers: false);
        _hasJoined = true;
        _changed.Raise();
        return true;
    }

    /// <summary>Leaves this node's group after the mesh has chosen another one, because two groups could grant the same lease twice. The node can then join the remaining group.</summary>
    private async Task RetireAsync()
    {
        var revision = await InspectAsync(static (_, state) => state.Revision).ConfigureAwait(false);
        await StopReplicaAsync().ConfigureAwait(false);
        LogGaveUp(_disk.Retire(_time.GetUtcNow()));

        // The next fences of the remaining group must be higher than those granted here.
        _ = AskToRaiseAsync(revision + (long)_options.LeaseTime.TotalMicroseconds, _stopping.Token);
    }

    private async Task AskToRaiseAsync(long revision, CancellationToken stopping)
    {
        var request = new ChangeRequest(new RaiseCommand(revision));
        while (!stopping.IsCancellationRequested)
        {
            var replies = await Task.WhenAll(Voters.Select(voter => SendAsync(voter.Node, request, _requestTimeout, CancellationToken.None))).ConfigureAwait(false);
            if (replies.Any(static reply => reply is CommandReply))
            {
                return;
            }

            await Task.Delay(_pause, _time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Reads from the local replica, without asking the others.</summary>
    /// <returns>What was read; the default value if there is no replica, or it has stopped.</returns>
    private Task<T?> InspectAsync<T>(Func<RaftCore, ConsensusState, T> read) => InspectAsync((_, core, state) => read(core, state));

    /// <inheritdoc cref="InspectAsync{T}(Func{RaftCore, ConsensusState, T})" />
    private async Task<T?> InspectAsync<T>(Func<MeshInstant, RaftCore, ConsensusState, T> read)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (_running?.Raft is not { } raft || !raft.Post(Group, (now, core, state) => result.TrySetResult(read(now, core, state))))
        {
            return default;
        }

        // A replica that fails skips its inputs.
        while (!result.Task.IsCompleted && Status?.Failure is null && !raft.Failure.IsCompleted)
        {
            await ((Task)result.Task.WaitAsync(_pause, _stopping.Token)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _stopping.Token.ThrowIfCancellationRequested();
        }

        return result.Task.IsCompleted ? await result.Task.ConfigureAwait(false) : default;
    }

    [LoggerMessage(6025, LogLevel.Warning, "The disk of this voter lacks changes that it has confirmed, as after a restore from a backup. Its files were moved to {Directory}, and it copies the data from the other voters")]
    private partial void LogDiskSetBack(string directory);

    /// <summary>The decoded key-values of the members. A process that is still starting has the key, but no view.</summary>
    private sealed record PublishedViews(IReadOnlyList<NodeStateView> States, Dictionary<(MemberId, Generation), VoterView?> ByProcess, Dictionary<MemberId, NodeStateView> ByOwner);
}
