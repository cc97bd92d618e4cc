using Chirps.Consensus.Replication;
using Chirps.Consensus.Voting;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;

namespace Chirps.Consensus.Sessions;

/// <summary>Sends requests to the voters: finds the leader, and repeats requests that get no answer. Every request can arrive more than once. Thread-safe.</summary>
internal sealed class ConsensusClient(VoterNode node) : IDisposable
{
    private static readonly TimeSpan _askTime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _firstPause = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan _longestPause = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private CancellationTokenSource _changed = new();
    private MemberId _leader; // without the id of the disk, which replies do not contain
    private long _term;
    private int _next;

    public VoterNode Node => node;

    /// <summary>The last known leader; the default value if unknown.</summary>
    public MemberId Leader
    {
        get
        {
            lock (_gate)
            {
                return _leader;
            }
        }
    }

    /// <summary>Sends a request to the leader until it is answered.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Stops waiting. The request may have been processed.</param>
    /// <param name="patience">How long the leader can take to answer. If another voter becomes the leader, the request is sent to it without waiting for the answer.</param>
    public async Task<Reply> AskLeaderAsync(VoterRequest request, CancellationToken cancellationToken, TimeSpan patience = default)
    {
        for (var pause = _firstPause; ;)
        {
            var (target, change) = Target();
            if (!target.IsDefault)
            {
                using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, change);
                try
                {
                    var reply = await node.SendAsync(target, request, patience + _askTime, either.Token).ConfigureAwait(false);
                    Take(target, reply);
                    if (reply is not (NoReply or NotLeaderReply or DeclinedReply { Reason: AnswerKind.Busy or AnswerKind.Unknown }))
                    {
                        return reply;
                    }
                }
                catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
                {
                    continue; // another voter leads now
                }

                if (Leader is { IsDefault: false } leader && leader != target)
                {
                    continue;
                }
            }

            await Task.Delay(pause, cancellationToken).ConfigureAwait(false);
            pause = pause * 2 < _longestPause ? pause * 2 : _longestPause;
        }
    }

    /// <summary>Sends a request to a voter: to this node if it votes, otherwise to each voter in turn.</summary>
    /// <returns>The reply; <see langword="null"/> if there was none.</returns>
    public async Task<Reply?> AskAnyAsync(VoterRequest request, TimeSpan patience, CancellationToken cancellationToken)
    {
        var voters = Voters();
        if (voters.Length == 0)
        {
            await Task.Delay(_longestPause, cancellationToken).ConfigureAwait(false);
            return null;
        }

        var voter = voters.Contains(node.Self.Node) ? node.Self.Node : voters[(int)((uint)Interlocked.Increment(ref _next) % (uint)voters.Length)];
        var reply = await node.SendAsync(voter, request, patience + _askTime, cancellationToken).ConfigureAwait(false);
        if (reply is not NoReply)
        {
            return reply;
        }

        await Task.Delay(_longestPause, cancellationToken).ConfigureAwait(false);
        return null;
    }

    /// <summary>Updates the known leader from a reply.</summary>
    public void Take(MemberId from, Reply reply)
    {
        if (reply is NotLeaderReply { Leader.IsDefault: false } other && other.Leader != from)
        {
            Follow(other.Leader, (long)other.Term);
        }
        else if (reply is NoReply or NotLeaderReply)
        {
            Forget(from);
        }
        else if (reply is not DeclinedReply)
        {
            Follow(from, 0);
        }
    }

    public void Dispose() => _changed.Dispose();

    private MemberId[] Voters()
    {
        node.Want();
        return [.. node.Voters.Select(static voter => voter.Node)];
    }

    private (MemberId Target, CancellationToken Change) Target()
    {
        var voters = Voters();
        lock (_gate)
        {
            // Without a known leader, use the one that the local replica knows.
            var target = node.Status is { Leader.Length: > 0 } status && _leader.IsDefault ? Raft.VoterId.Parse(status.Leader).Node : _leader;
            return (!target.IsDefault || voters.Length == 0 ? target : voters[(int)((uint)Interlocked.Increment(ref _next) % (uint)voters.Length)], _changed.Token);
        }
    }

    /// <param name="leader">The leader.</param>
    /// <param name="term">The term that it leads; 0 if its answer has just proved that it leads.</param>
    private void Follow(MemberId leader, long term)
    {
        CancellationTokenSource? former = null;
        lock (_gate)
        {
            if (term != 0 && term < _term)
            {
                return; // an outdated answer
            }

            _term = Math.Max(_term, term);
            if (_leader != leader)
            {
                (_leader, former, _changed) = (leader, _changed, new CancellationTokenSource());
            }
        }

        _ = former?.CancelAsync();
    }

    private void Forget(MemberId leader)
    {
        lock (_gate)
        {
            _leader = _leader == leader ? default : _leader;
        }
    }
}
