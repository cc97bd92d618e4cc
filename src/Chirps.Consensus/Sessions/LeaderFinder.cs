using System.Diagnostics;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;

namespace Chirps.Consensus.Sessions;

/// <summary>Finds the route to the leader: directly if possible, otherwise through a follower. All requests of a node share one search. Thread-safe.</summary>
internal sealed class LeaderFinder(ConsensusNode node)
{
    private static readonly TimeSpan _probeTimeout = TimeSpan.FromSeconds(1);
    private static readonly Backoff _backoff = new(TimeSpan.FromMilliseconds(5), TimeSpan.FromMilliseconds(100));

    /// <summary>How long the leader has to answer a probe before followers are asked to forward one.</summary>
    private static readonly TimeSpan _forwardAfter = TimeSpan.FromMilliseconds(150);

    /// <summary>How often a node that uses a follower tries to reach the leader directly.</summary>
    private static readonly TimeSpan _directProbeInterval = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly HashSet<(MemberId Voter, Search? ForwardsFor)> _probing = [];
    private LeaderRoute? _route;
    private bool _hasFailed;
    private Search? _search;
    private MemberId _named; // the leader that a voter has named last; this node may not know it as a voter yet
    private long _probedDirectlyAt;

    /// <summary>The last route that worked, even if it has failed since.</summary>
    public LeaderRoute? Last => Volatile.Read(ref _route);

    /// <summary>Returns the route. Waits while there is none that works.</summary>
    public ValueTask<LeaderRoute> GetAsync(CancellationToken cancellationToken)
    {
        node.Group.MarkWanted();
        LeaderRoute? route;
        bool isProbeDue;
        lock (_gate)
        {
            route = _hasFailed ? null : _route;
            isProbeDue = route is { Forwards: true } && Stopwatch.GetElapsedTime(_probedDirectlyAt) > _directProbeInterval;
            if (isProbeDue)
            {
                _probedDirectlyAt = Stopwatch.GetTimestamp();
            }
        }

        if (isProbeDue)
        {
            ProbeVoters(forwardsFor: null);
        }

        return route is null ? new(SearchAsync(cancellationToken)) : new(route);
    }

    /// <summary>Searches for a route, while requests continue to use the present one unless it has failed.</summary>
    public async Task<LeaderRoute> SearchAsync(CancellationToken cancellationToken)
    {
        await node.Thread;
        Search search;
        bool isNew;
        lock (_gate)
        {
            isNew = _search is null;
            search = _search ??= new Search();
            search.Callers++;
        }

        if (isNew)
        {
            _ = LoopGuard.RunAsync("The search for the leader", _ => RunAsync(search), node.Log.Logger, TimeProvider.System, CancellationToken.None);
        }

        try
        {
            return await search.Task.WaitAsync(cancellationToken).ConfigureAwait(true);
        }
        finally
        {
            lock (_gate)
            {
                search.Callers--;
            }
        }
    }

    /// <summary>Records whether a request has reached the leader on a route.</summary>
    public void Report(LeaderRoute route, bool works)
    {
        lock (_gate)
        {
            if (route == _route)
            {
                _hasFailed = !works;
            }
        }
    }

    private async Task RunAsync(Search search)
    {
        await node.Thread;
        var startedAt = Stopwatch.GetTimestamp();
        for (var pause = _backoff.First; IsNeeded(search); pause = _backoff.Next(pause))
        {
            ProbeVoters(forwardsFor: Stopwatch.GetElapsedTime(startedAt) >= _forwardAfter ? search : null);
            await ((Task)search.Task).WaitAsync(pause, node.Thread.Clock).ConfigureAwait(WorkThread.StayQuietly);
        }
    }

    /// <summary>Whether a search has to continue. Ends it when its last caller has left.</summary>
    private bool IsNeeded(Search search)
    {
        lock (_gate)
        {
            if (_search == search && search.Callers == 0)
            {
                _search = null;
            }

            return _search == search;
        }
    }

    /// <param name="forwardsFor">The search for which followers forward a probe; <see langword="null"/> to probe only directly.</param>
    private void ProbeVoters(Search? forwardsFor)
    {
        MemberId named;
        lock (_gate)
        {
            (named, _named) = (_named, default);
        }

        foreach (var voter in node.Group.Voters.Select(static voter => voter.Node).Append(named).Where(static voter => !voter.IsDefault))
        {
            _ = ProbeVoterAsync(voter, forwardsFor);
        }
    }

    private async Task ProbeVoterAsync(MemberId voter, Search? forwardsFor)
    {
        await node.Thread;
        if (await ProbeAsync(voter, forwardsFor: null).ConfigureAwait(true) is not NotLeaderReply { Leader.IsDefault: false } follower)
        {
            return;
        }

        lock (_gate)
        {
            _named = follower.Leader;
        }

        if (forwardsFor is not null)
        {
            await ProbeAsync(voter, forwardsFor).ConfigureAwait(true);
        }
    }

    /// <returns>The reply; <see langword="null"/> if the previous probe of this route is still in progress.</returns>
    private async Task<Reply?> ProbeAsync(MemberId voter, Search? forwardsFor)
    {
        var forwards = forwardsFor is not null;
        lock (_gate)
        {
            if (!_probing.Add((voter, forwardsFor)))
            {
                return null;
            }
        }

        var reply = await node.Channel.SendAsync(voter, forwards ? new ForwardRequest(ReadRequest.Probe, _probeTimeout) : ReadRequest.Probe, _probeTimeout).ConfigureAwait(true);
        lock (_gate)
        {
            _probing.Remove((voter, forwardsFor));
        }

        // A forwarded probe of an earlier search must not replace a direct route. That restarts all requests, and a slow leader would never get to answer them.
        if (reply is ValueReply && (!forwards || _search == forwardsFor))
        {
            Use(voter, forwards);
        }

        return reply;
    }

    private void Use(MemberId voter, bool forwards)
    {
        var (former, search) = (_route, _search);
        var route = former is not null && former.Node == voter && former.Forwards == forwards ? former : new LeaderRoute(voter, forwards);
        lock (_gate)
        {
            (_route, _search, _hasFailed, _probedDirectlyAt) = (route, null, false, Stopwatch.GetTimestamp());
        }

        if (route != former)
        {
            former?.Replace();
        }

        search?.SetResult(route);
    }

    /// <summary>Begins and ends on the node's thread, where its callers continue at once.</summary>
    private sealed class Search : TaskCompletionSource<LeaderRoute>
    {
        /// <summary>The number of callers that wait for the result.</summary>
        public int Callers { get; set; }
    }
}
