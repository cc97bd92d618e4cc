using System.Diagnostics;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.State;
using Chirps.Consensus.Wire;

namespace Chirps.Consensus.Leases;

/// <summary>One place in the queue of a lease, from the first request to the release. Used on the node's thread.</summary>
internal sealed class LeaseAttempt(ConsensusClient client, Session session, string name)
{
    public long Number { get; } = session.NextAttempt();

    /// <summary>Joins the queue, and waits until the lease is granted, the session has ended or the time is over.</summary>
    /// <param name="timeout">How long to wait; infinite for no limit.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="ConsensusLimitException">A limit is reached.</exception>
    public async Task<AttemptReply> WaitAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        // The first request does not wait, so that only leases that are taken count against the waits of the node.
        var startedAt = Stopwatch.GetTimestamp();
        var reply = await AskAsync(TimeSpan.Zero, cancellationToken).ConfigureAwait(true);
        if (reply.Status != StateCode.Waiting || timeout == TimeSpan.Zero)
        {
            return reply;
        }

        client.TakeWait();
        try
        {
            while (reply.Status == StateCode.Waiting)
            {
                var left = timeout == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : timeout - Stopwatch.GetElapsedTime(startedAt);
                if (left <= TimeSpan.Zero)
                {
                    break;
                }

                reply = await AskAsync(left < VoterRequest.LongestWait ? left : VoterRequest.LongestWait, cancellationToken).ConfigureAwait(true);
            }

            return reply;
        }
        finally
        {
            client.Node.Quotas.Waits.Return();
        }
    }

    /// <summary>Leaves the queue. Completes when the voters have confirmed that, or the session has ended and with it the attempt.</summary>
    public async Task ReleaseAsync()
    {
        if (!session.Lost.IsCancellationRequested)
        {
            await ((Task)client.AskLeaderAsync(new ChangeRequest(new ReleaseCommand(name, session.Id, Number)), session.Lost)).ConfigureAwait(WorkThread.StayQuietly);
        }
    }

    private async Task<AttemptReply> AskAsync(TimeSpan wait, CancellationToken cancellationToken)
        => (AttemptReply)await client.AskLeaderAsync(new AcquireRequest(new AcquireCommand(name, session.Id, Number), wait), cancellationToken).ConfigureAwait(true);
}
