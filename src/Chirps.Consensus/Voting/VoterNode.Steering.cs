using System.Text;
using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.State;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Consensus.Voting;

/// <content>Founds and joins groups, and changes the voters.</content>
internal sealed partial class VoterNode
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _shortPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan _askTime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _seedTime = TimeSpan.FromSeconds(5);

    private readonly SemaphoreSlim _woken = new(0);
    private volatile bool _isWanted;
    private string _told = "";
    private DateTimeOffset _seedAskedAt;
    private bool _isFirstSeed;

    /// <summary>Requests a group of voters for this node. A mesh that does not use leases has no voters, and no traffic between them.</summary>
    public void Want()
    {
        if (!_isWanted)
        {
            _isWanted = true;
            _woken.Release();
        }
    }

    private async Task SteerAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            var pause = _pause;
            try
            {
                pause = await StepAsync().ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception exception)
            {
                LogFailed(exception);
            }

            await Task.WhenAny(_woken.WaitAsync(pause, _stopping.Token)).ConfigureAwait(false);
        }
    }

    /// <returns>How long to wait before the next step.</returns>
    private async Task<TimeSpan> StepAsync()
    {
        var newest = Newest();
        if (_running is null)
        {
            // If a group exists, wait until its leader asks this node to join.
            await TellAsync().ConfigureAwait(false);
            var isWanted = newest is null && (_isWanted || Array.Exists(Views(), static view => view.IsWanted));
            if (!isWanted || !await MayFoundAsync().ConfigureAwait(false))
            {
                return isWanted && _isWanted ? _shortPause : _pause;
            }

            await FoundAsync().ConfigureAwait(false);
            return _shortPause;
        }

        if (newest is not null && newest.Origin.CompareTo(_disk.Origin) > 0)
        {
            await GiveUpAsync().ConfigureAwait(false);
            return _shortPause;
        }

        await TellAsync().ConfigureAwait(false);
        return Status is { Role: RaftRole.Leader } status && await ChangeVotersAsync(_running.Raft, VotersOf(status)).ConfigureAwait(false) ? _shortPause : _pause;
    }

    /// <summary>Publishes the disk of this node and the voters that it knows.</summary>
    private async Task TellAsync()
    {
        var status = Status;
        var voters = status is null ? [] : VotersOf(status);
        var isWanted = _isWanted && status is null;
        var mark = $"{Self} {_disk.Origin} {string.Join(',', voters)} {isWanted}";
        if (mark != _told)
        {
            var view = new VoterView(Self, _disk.Origin, status?.Commit ?? 0, voters, isWanted);
            await _mesh.SetReservedAsync(MeshNode.VoterKey, Encoding.UTF8.GetBytes(view.Encode()), _stopping.Token).ConfigureAwait(false);
            _told = mark;
        }
    }

    /// <summary>Whether this node has to found a group now. Waits until holders of leases from a lost group have noticed their loss, and members that know a group have had time to report it.</summary>
    private async Task<bool> MayFoundAsync()
    {
        if (_time.GetUtcNow() - _startedAt < SessionKeeper.PatienceFor(_options.LeaseTime))
        {
            return false;
        }

        if (_options.Voters.Count == 0)
        {
            return _mesh.Options.Mesh.Seeds.Nodes.Count == 0 || await IsFirstSeedAsync().ConfigureAwait(false);
        }

        if (_options.Voters[0] != _transport.Self.ToString())
        {
            return false;
        }

        var replies = await Task.WhenAll(_options.Voters.Skip(1).Select(name => SendAsync(MemberId.Parse(name), new IsBlankRequest(), _askTime, _stopping.Token))).ConfigureAwait(false);
        var answered = Array.FindAll(replies, static reply => reply is not NoReply);
        return Array.TrueForAll(answered, static reply => reply is AcceptedReply) && answered.Length + 1 > _options.Voters.Count / 2;
    }

    /// <summary>Whether this node is the first seed. Resolves names only every few seconds.</summary>
    private async Task<bool> IsFirstSeedAsync()
    {
        if (_time.GetUtcNow() - _seedAskedAt > _seedTime)
        {
            _isFirstSeed = await FirstSeed.IsSelfAsync(_mesh, _time, _stopping.Token).ConfigureAwait(false);
            _seedAskedAt = _time.GetUtcNow();
        }

        return _isFirstSeed;
    }

    private async Task FoundAsync()
    {
        await _changing.WaitAsync(_stopping.Token).ConfigureAwait(false);
        try
        {
            if (_running is not null)
            {
                return;
            }

            var now = _time.GetUtcNow();
            _disk.Join(Origin.Found(now, Chance()), founds: true);
            Start(recovers: false);
            _running!.Raft.Campaign(Group);
            while (await RaiseAsync(_running).ConfigureAwait(false) is not null)
            {
                await Task.Delay(_shortPause / 10, _time, _stopping.Token).ConfigureAwait(false);
            }

            LogFounded();
        }
        finally
        {
            _changing.Release();
        }
    }

    /// <summary>Starts a replica when the leader of a group wants to add this node as a voter.</summary>
    private async Task<bool> JoinAsync(Origin origin)
    {
        await _changing.WaitAsync(_stopping.Token).ConfigureAwait(false);
        try
        {
            if (_running is null && !origin.IsNone)
            {
                _disk.Join(origin, founds: false);
                Start(recovers: false);
            }

            return _disk.Origin == origin;
        }
        finally
        {
            _changing.Release();
        }
    }

    /// <summary>Leaves this node's group after an older one was found, because two groups could grant the same lease twice. The nodes can then join the remaining group.</summary>
    private async Task GiveUpAsync()
    {
        await _changing.WaitAsync(_stopping.Token).ConfigureAwait(false);
        try
        {
            var revision = await LookAsync(_running!.Raft, static (_, state) => state.Revision).ConfigureAwait(false);
            await _running.Raft.DisposeAsync().ConfigureAwait(false);
            _running = null;
            LogGaveUp(_disk.Retire(_time.GetUtcNow()));

            // The next fences of the remaining group must be higher than those granted here.
            _ = AskToRaiseAsync(revision + (long)_options.LeaseTime.TotalMicroseconds);
        }
        finally
        {
            _changing.Release();
        }
    }

    /// <summary>Reads from the local replica, without asking the others.</summary>
    /// <returns>What was read; the default value if the replica has stopped.</returns>
    private async Task<T?> LookAsync<T>(RaftNode<ConsensusState> raft, Func<RaftCore, ConsensusState, T> look)
    {
        var seen = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        return raft.Post(Group, (_, core, state) => seen.TrySetResult(look(core, state))) ? await seen.Task.WaitAsync(_stopping.Token).ConfigureAwait(false) : default;
    }

    private async Task AskToRaiseAsync(long revision)
    {
        var request = new ChangeRequest(new RaiseCommand(revision));
        for (var isDone = false; !isDone && !_stopping.IsCancellationRequested;)
        {
            var replies = await Task.WhenAll(Voters.Select(voter => SendAsync(voter.Node, request, _askTime))).ConfigureAwait(false);
            isDone = replies.Any(static reply => reply is CommandReply);
            await Task.Delay(_pause, _time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Makes the next change, if any, to reach the intended set of voters.</summary>
    /// <returns>Whether a change was made or tried.</returns>
    private async Task<bool> ChangeVotersAsync(RaftNode<ConsensusState> raft, IReadOnlyList<VoterId> voters)
    {
        var lives = Views().ToDictionary(static view => view.Self.Node, static view => view.Self);
        var (now, view) = (_time.GetUtcNow(), _mesh.Membership);
        var members = view.Members.Select(member => new Candidate(lives.GetValueOrDefault(member.Id, member.Id), member.Status == MemberStatus.Alive, now - view.Since(member))).ToArray();
        if (await LookAsync(raft, static (core, _) => core.Answering).ConfigureAwait(false) is not { } answering || _plan.Next(voters, answering, members) is not { } next)
        {
            return false;
        }

        if (next.Joins)
        {
            var reply = await SendAsync(next.Voter.Node, new JoinRequest(_disk.Origin), _askTime, _stopping.Token).ConfigureAwait(false);
            if (reply is not AcceptedReply)
            {
                return false;
            }
        }

        var changed = await raft.ChangeAsync(Group, next.Voter, next.Joins).ConfigureAwait(false);
        LogChanged(next.Voter.ToString(), next.Joins ? "joins" : "leaves", changed.Kind);
        return true;
    }
}
