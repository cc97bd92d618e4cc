using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Chirps.Consensus.Schedules;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.State;
using Chirps.Consensus.Wire;

namespace Chirps.Consensus.Leases;

/// <summary>Implements <see cref="ILeases"/> with the session of this process.</summary>
internal sealed class LeaseService(ConsensusClient client, SessionHolder holder, IMesh mesh, Scheduler scheduler) : ILeases
{
    public const int NameLengthMax = 1000;

    private static readonly TimeSpan _longPoll = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _staleness = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentDictionary<string, SemaphoreSlim> _sharing = new(StringComparer.Ordinal);

    public async Task<Lease> AcquireAsync(string name, CancellationToken cancellationToken = default)
        => (await AcquireAsync(name, Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))!;

    public async Task<Lease?> TryAcquireAsync(string name, TimeSpan patience = default, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(patience, TimeSpan.Zero);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        either.CancelAfter(patience + client.Node.Options.LeaseTime);
        try
        {
            return await AcquireAsync(name, patience, either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return null; // no majority of the voters could be reached in time
        }
    }

    public async Task LeadAsync(string name, Func<Lease, CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(work);
        while (true)
        {
            var lease = await AcquireAsync(name, cancellationToken).ConfigureAwait(false);
            await using var released = lease.ConfigureAwait(false);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, lease.Lost);
            try
            {
                await work(lease, either.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (lease.Lost.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
            {
                // The lease was lost: wait in line again.
            }

            // After a pause of the process, IsHeld is false before Lost is canceled. Work that has returned because of it is not finished.
            if (lease.IsHeld || cancellationToken.IsCancellationRequested)
            {
                return;
            }
        }
    }

    public async Task ShareAsync(string name, int shards, Func<int, Lease, CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        Check(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(shards, 1);
        ArgumentNullException.ThrowIfNull(work);
        // One call at a time: a former one withdraws this node when it ends, which may take as long as its work.
        var turn = _sharing.GetOrAdd(name, static _ => new SemaphoreSlim(1));
        await turn.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            await new SharedWork(this, mesh, name, shards, work).RunAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            turn.Release();
        }
    }

    public async Task ScheduleAsync(string name, string schedule, Func<ScheduledRun, CancellationToken, Task> work, ScheduleOptions options, CancellationToken cancellationToken)
    {
        Check(name);
        await scheduler.RunAsync(this, name, schedule, work, options, cancellationToken).ConfigureAwait(false);
    }

    public async IAsyncEnumerable<LeaseHolder?> WatchAsync(string name, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        Check(name);
        var last = 0L;
        for (var known = WatchRequest.NothingKnown; ;)
        {
            if (await client.AskAnyAsync(new WatchLeaseRequest(name, known), _longPoll, cancellationToken).ConfigureAwait(false) is HolderReply reply)
            {
                // The voters are asked in turn, and one may be behind. Fences only grow, so a lower one, or one that was released, is old.
                if (reply.Fence != 0 && (reply.Fence < last || (reply.Fence == last && known == 0)))
                {
                    await Task.Delay(_staleness, cancellationToken).ConfigureAwait(false);
                    continue;
                }

                known = reply.Fence;
                last = Math.Max(last, known);
                yield return known == 0 ? null : new LeaseHolder(new NodeId(reply.Node), known);
            }
        }
    }

    public async Task<IReadOnlyList<LeaseInfo>> ListAsync(CancellationToken cancellationToken = default)
    {
        var reply = (ListReply)await client.AskLeaderAsync(new ListRequest(), cancellationToken).ConfigureAwait(false);
        return [.. reply.Rows.Select(static row => new LeaseInfo(
            row.Name, new LeaseHolder(new NodeId(row.Nodes[0]), row.Fence), [.. row.Nodes.Skip(1).Select(static node => new NodeId(node))]))];
    }

    public async Task<bool> RevokeAsync(string name, CancellationToken cancellationToken = default)
    {
        Check(name);
        if ((await ListAsync(cancellationToken).ConfigureAwait(false)).FirstOrDefault(lease => lease.Name == name) is not { } held)
        {
            return false;
        }

        var revoke = new RevokeCommand(name, held.Holder.Fence);
        await client.AskLeaderAsync(new ChangeRequest(revoke), cancellationToken).ConfigureAwait(false);
        return true;
    }

    private static void Check(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(name.Length, NameLengthMax, nameof(name));
    }

    /// <param name="name">The lease.</param>
    /// <param name="patience">How long to wait in line; infinite for no limit.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>The lease; <see langword="null"/> if it did not become free in time.</returns>
    private async Task<Lease?> AcquireAsync(string name, TimeSpan patience, CancellationToken cancellationToken)
    {
        Check(name);
        using var use = holder.Use();
        while (true)
        {
            var session = await holder.OpenAsync(cancellationToken).ConfigureAwait(false);
            var ticket = session.NextAttempt();
            using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, session.Lost);
            try
            {
                var result = await WaitInLineAsync(name, session, ticket, patience, either.Token).ConfigureAwait(false);
                if (result.Status == StateCode.Granted && session.IsValid)
                {
                    return Hold(name, result.Fence, session, ticket);
                }

                if (result.Status == StateCode.Waiting)
                {
                    await ReleaseAsync(name, session, ticket).ConfigureAwait(false);
                    return null;
                }

                session.End(); // the voters have ended this session
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                _ = ReleaseAsync(name, session, ticket);
                throw;
            }
            catch (OperationCanceledException) when (session.Lost.IsCancellationRequested)
            {
                // Try again with a new session.
            }
        }
    }

    private async Task<AttemptReply> WaitInLineAsync(string name, Session session, long ticket, TimeSpan patience, CancellationToken cancellationToken)
    {
        var command = new AcquireCommand(name, session.Id, ticket);
        while (true)
        {
            var wait = patience >= TimeSpan.Zero && patience < _longPoll ? patience : _longPoll;
            var reply = (AttemptReply)await client.AskLeaderAsync(new AcquireRequest(command, wait), cancellationToken, wait).ConfigureAwait(false);
            if (reply.Status != StateCode.Waiting || patience == wait)
            {
                return reply;
            }

            patience = patience < TimeSpan.Zero ? patience : patience - wait;
        }
    }

    private Lease Hold(string name, long fence, Session session, long ticket)
    {
        var use = holder.Use();
        var lease = new Lease(name, fence, session, async lease =>
        {
            holder.Remove(lease);
            await ReleaseAsync(name, session, ticket).ConfigureAwait(false);
            use.Dispose();
        });
        holder.Add(lease, session);
        return lease;
    }

    /// <summary>Leaves the line of a lease. A lost session has already left all of them.</summary>
    private async Task ReleaseAsync(string name, Session session, long ticket)
    {
        if (session.Lost.IsCancellationRequested)
        {
            return;
        }

        try
        {
            await client.AskLeaderAsync(new ChangeRequest(new ReleaseCommand(name, session.Id, ticket)), session.Lost).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The session has ended, and with it the attempt.
        }
    }
}
