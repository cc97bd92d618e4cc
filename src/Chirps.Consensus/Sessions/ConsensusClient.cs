using System.Runtime.CompilerServices;
using Chirps.Consensus.Replication;
using Chirps.Consensus.State;
using Chirps.Consensus.Wire;
using Chirps.Node.Raft;

namespace Chirps.Consensus.Sessions;

/// <summary>Sends requests to the voters, and repeats those that get no answer. Every request can arrive more than once. Thread-safe.</summary>
/// <remarks>Requests to the leader run on <see cref="ConsensusNode.Thread"/>.</remarks>
internal sealed class ConsensusClient(ConsensusNode node)
{
    private const string EndedText = "This node has stopped or left the mesh, so it cannot use leases and agreed values.";
    private const int MediumValueBytes = 4 * 1024;
    private const int LargeValueBytes = 128 * 1024;

    private static readonly TimeSpan _replyTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _largeWriteTime = TimeSpan.FromSeconds(4);
    private static readonly Backoff _backoff = new(TimeSpan.FromMilliseconds(5), TimeSpan.FromMilliseconds(100));

    private readonly LeaderFinder _finder = new(node);

    // Writes take turns by size, so that they fit into the queue of the transport, and small requests do not wait behind them.
    private readonly Turns _calls = new(node.Quotas.Calls);
    private readonly Turns _mediumWrites = new(16);
    private readonly Turns _largeWrites = new(2);
    private int _next;

    public ConsensusNode Node => node;

    public LeaderFinder Finder => _finder;

    /// <summary>Sends a request to the leader until it is answered.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Stops waiting. The request may have been processed.</param>
    /// <exception cref="ConsensusLimitException">The request was refused.</exception>
    public async Task<Reply> AskLeaderAsync(VoterRequest request, CancellationToken cancellationToken)
    {
        var (reply, _) = await SendToLeaderAsync(request, cancellationToken).ConfigureAwait(WorkThread.IsCurrent);
        return reply is LimitReply refused ? throw Refusal(refused.Limit, refused.Max) : reply;
    }

    /// <summary>Sends a request to the leader until it is answered or refused.</summary>
    /// <returns>The reply, and whether an earlier copy of the request may have been processed.</returns>
    /// <exception cref="ObjectDisposedException">The node has stopped or left. A call that already waits then is canceled.</exception>
    public async Task<(Reply Reply, bool WasRepeated)> SendToLeaderAsync(VoterRequest request, CancellationToken cancellationToken)
    {
        ThrowIfEnded(cancellationToken);

        // An operator who lists the leases during an outage must not take the node out of its load balancer.
        if (request is not (ListPageRequest or ListValuesRequest))
        {
            node.Group.MarkUsed();
        }

        var (slots, time) = request switch
        {
            ListValuesRequest => (_largeWrites, _largeWriteTime),
            RenewRequest => (null, node.Options.LeaseTime),
            AcquireRequest { Wait.Ticks: > 0 } waiting => (null, waiting.Wait),
            ChangeRequest { Command: PutCommand { Value.Length: > LargeValueBytes } } => (_largeWrites, _largeWriteTime),
            ChangeRequest { Command: PutCommand { Value.Length: > MediumValueBytes } } => (_mediumWrites, _replyTimeout),
            _ => ((Turns?)_calls, TimeSpan.Zero),
        };
        await node.Thread;
        await (slots?.TakeAsync(cancellationToken) ?? Task.CompletedTask).ConfigureAwait(true);
        try
        {
            using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, node.Channel.Closed);
            return await RepeatAsync(request, time + _replyTimeout, either.Token).ConfigureAwait(true);
        }
        catch (OperationCanceledException exception)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new OperationCanceledException(EndedText, exception, node.Channel.Closed);
        }
        finally
        {
            slots?.Return();
        }
    }

    /// <summary>Waits at a voter for a change: at this node if it follows a leader, otherwise at each voter in turn.</summary>
    /// <param name="request">The request.</param>
    /// <param name="isRetry">Whether the last voter did not answer, or was behind. This node is then not preferred.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<Reply> WatchAsync(WatchRequest request, bool isRetry, CancellationToken cancellationToken)
    {
        node.Group.MarkUsed();

        // Nothing changes without a leader, so all watches wait for the one search instead of polling.
        var route = await _finder.GetAsync(cancellationToken).ConfigureAwait(false);
        var voters = node.Group.Voters;
        var voter = route.Node;
        if (!isRetry && node.Group.HasLeader && voters.Contains(node.Group.Self))
        {
            voter = node.Group.Self.Node;
        }
        else if (voters.Count > 0)
        {
            voter = voters[(int)((uint)Interlocked.Increment(ref _next) % (uint)voters.Count)].Node;
        }

        var reply = await node.Channel.SendAsync(voter, request, VoterRequest.LongestWait + _replyTimeout, cancellationToken).ConfigureAwait(false);
        if (reply is NoReply && voter == route.Node)
        {
            _finder.Report(route, works: false);
        }

        return reply;
    }

    /// <summary>Refuses a call that is canceled, or whose node has stopped or left.</summary>
    public void ThrowIfEnded(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (node.Channel.Closed.IsCancellationRequested)
        {
            throw new ObjectDisposedException(objectName: null, EndedText);
        }
    }

    /// <summary>Keeps a call open from when its node leaves the mesh until the host stops. In a <c>BackgroundService</c>, an earlier exception would end the application.</summary>
    public async Task IdleAfterLeaveAsync(Task call, CancellationToken cancellationToken)
    {
        try
        {
            await call.ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException && node.Channel.Closed.IsCancellationRequested)
        {
            await node.Channel.Disposed.WaitAsync(cancellationToken).ConfigureAwait(false);
            throw new OperationCanceledException(EndedText, exception, node.Channel.Closed);
        }
    }

    /// <summary>Takes one of this node's waits. Return it to <see cref="RequestQuotas.Waits"/>.</summary>
    /// <exception cref="ConsensusLimitException">All are in use.</exception>
    public void TakeWait()
    {
        if (!node.Quotas.Waits.TryTake())
        {
            throw Refusal(Limit.Waits, node.Quotas.Waits.Max);
        }
    }

    /// <summary>Counts a refusal, and returns its exception.</summary>
    public ConsensusLimitException Refusal(Limit limit, long max)
    {
        node.Metrics.Refused(limit);
        return new ConsensusLimitException(limit, max);
    }

    /// <summary>Checks the name of a lease or the key of a value, and counts a refusal.</summary>
    public void CheckName(string name, int lengthMax = ConsensusLimits.NameLengthMax, [CallerArgumentExpression(nameof(name))] string parameter = "")
    {
        ArgumentException.ThrowIfNullOrEmpty(name, parameter);
        if (ConsensusLimits.NameProblem(name, lengthMax) is not { } problem)
        {
            return;
        }

        node.Metrics.Refused(Limit.Size);
        var message = $"The {parameter} {problem}.";
        throw name.Length > lengthMax ? new ArgumentOutOfRangeException(parameter, name.Length, message) : new ArgumentException(message, parameter);
    }

    private async Task<(Reply Reply, bool WasRepeated)> RepeatAsync(VoterRequest request, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var wasRepeated = false;

        // A renewal does not wait for a search that the timeout of another request has caused.
        var route = request is RenewRequest && _finder.Last is { } last ? last : await _finder.GetAsync(cancellationToken).ConfigureAwait(true);
        for (var pause = _backoff.First; ; pause = _backoff.Next(pause))
        {
            var reply = await SendAsync(route, request, timeout, cancellationToken).ConfigureAwait(true);
            var isUnknown = reply is DeclinedReply { Reason: AnswerKind.Unknown } or NoReply { Outcome: RaftOutcome.DeadlinePassed or RaftOutcome.Closed };
            var works = !isUnknown && reply is not (NoReply or NotLeaderReply);
            _finder.Report(route, works);
            if (works && reply != DeclinedReply.Busy)
            {
                return (reply, wasRepeated);
            }

            wasRepeated |= isUnknown;
            using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, route.Replaced);
            await Task.Delay(pause, node.Thread.Clock, either.Token).ConfigureAwait(WorkThread.StayQuietly);
            cancellationToken.ThrowIfCancellationRequested();
            route = await _finder.GetAsync(cancellationToken).ConfigureAwait(true);
        }
    }

    private async Task<Reply> SendAsync(LeaderRoute route, VoterRequest request, TimeSpan timeout, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, route.Replaced);
        try
        {
            return await node.Channel.SendAsync(route.Node, route.Forwards ? new ForwardRequest(request, timeout) : request, timeout, either.Token).ConfigureAwait(true);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return DeclinedReply.Unknown;
        }
    }
}
