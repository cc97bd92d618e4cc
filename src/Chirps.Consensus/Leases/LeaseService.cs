using System.Runtime.CompilerServices;
using Chirps.Consensus.Schedules;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.State;
using Chirps.Consensus.Values;
using Chirps.Consensus.Wire;

namespace Chirps.Consensus.Leases;

/// <summary>Implements <see cref="ILeases"/> with the sessions of this process.</summary>
internal sealed class LeaseService(ConsensusClient client, SessionHolder holder, IMesh mesh, Scheduler scheduler) : ILeases
{
    private static readonly TimeSpan _pauseAfterRelease = TimeSpan.FromSeconds(1);

    private readonly KeyedLock _sharing = new();
    private readonly SharedWatches<HolderReply> _watches = new(
        client, static name => new ReadHolderRequest(name), static (name, known) => new WatchLeaseRequest(name, known), static reply => reply.Fence);
    private SessionKind _kind = new(client.Node.Options.LeaseTime);

    public static void CheckLeaseTime(TimeSpan leaseTime)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(leaseTime, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(leaseTime, ConsensusLimits.LeaseTimeMax);
    }

    public ILeases WithLeaseTime(TimeSpan leaseTime) => With(leaseTime, _kind.IsRemote);

    /// <summary>Returns the leases for users in other processes. They keep their promised time even if this node crashes and restarts.</summary>
    /// <param name="leaseTime">The lease time; zero for the configured one.</param>
    public ILeases ForRemoteHolder(TimeSpan leaseTime) => With(leaseTime, isRemote: true);

    public LeaseService With(TimeSpan leaseTime, bool isRemote)
    {
        CheckLeaseTime(leaseTime);
        var configured = client.Node.Options.LeaseTime;
        var leases = (LeaseService)MemberwiseClone(); // shares the watches and the turns of ShareAsync
        leases._kind = new SessionKind(leaseTime > configured ? leaseTime : configured, isRemote);
        return leases;
    }

    public Task<Lease> AcquireAsync(string name, CancellationToken cancellationToken = default) => AcquireAsync(name, Timeout.InfiniteTimeSpan, cancellationToken)!;

    public async Task<Lease?> TryAcquireAsync(string name, TimeSpan patience = default, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(patience, TimeSpan.Zero);
        await client.Node.Thread;
        using var timeout = new CancellationTokenSource(patience + client.Node.Options.LeaseTime, client.Node.Thread.Clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
        try
        {
            return await AcquireAsync(name, patience, either.Token).ConfigureAwait(true);
        }
        catch (OperationCanceledException) when (either.IsCancellationRequested && !cancellationToken.IsCancellationRequested && !holder.Stopping.IsCancellationRequested)
        {
            return null; // no majority of the voters could be reached in time
        }
    }

    public Task LeadAsync(string name, Func<Lease, CancellationToken, Task> work, CancellationToken cancellationToken)
        => client.IdleAfterLeaveAsync(KeepLeadingAsync(name, work, cancellationToken), cancellationToken);

    public async Task ShareAsync(string name, int shards, Func<int, Lease, CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        client.CheckName(name);
        SharedWork.Check(name, shards);
        ArgumentNullException.ThrowIfNull(work);
        var sharing = DistributeAsync(name, shards, (shard, _, lead, _) => lead((lease, lost) => work(shard, lease, lost)), cancellationToken);
        await client.IdleAfterLeaveAsync(sharing, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Takes part in <see cref="SharedWork"/>, one call at a time: a former one withdraws this node when it ends, which may take as long as its work.</summary>
    public async Task DistributeAsync(string name, int shards, ShardRunner runShard, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, holder.Stopping);
        var count = new ShardCount(new ValueService(client), this, name, shards);
        var shared = new SharedWork(mesh, this, count, new FailingShards(client.Node.Mesh, client.Node.Setbacks, count), runShard, client.Node.Log);
        await _sharing.RunAsync(name, () => shared.RunAsync(stop.Token), stop.Token).ConfigureAwait(false);
    }

    public async Task ScheduleAsync(string name, string schedule, Func<ScheduledRun, CancellationToken, Task> work, ScheduleOptions options, CancellationToken cancellationToken)
    {
        client.CheckName(name);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, holder.Stopping);
        await client.IdleAfterLeaveAsync(scheduler.RunAsync(this, scheduler.Prepare(name, schedule, work, options), stop.Token, stop.Token), cancellationToken).ConfigureAwait(false);
    }

    public Task<IReadOnlyList<ScheduleInfo>> ListSchedulesAsync(CancellationToken cancellationToken = default) => scheduler.Store.ListAsync(cancellationToken);

    public async Task<bool> RetireScheduleAsync(string name, CancellationToken cancellationToken = default)
    {
        client.CheckName(name);
        return await scheduler.Store.RetireAsync(name, cancellationToken).ConfigureAwait(false);
    }

    public async IAsyncEnumerable<LeaseHolder?> WatchAsync(string name, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        client.CheckName(name);
        await foreach (var reply in _watches.WatchAsync(name, cancellationToken).ConfigureAwait(false))
        {
            yield return reply.Fence == 0 ? null : new LeaseHolder(new NodeId(reply.Node), reply.Fence);
        }
    }

    public async Task<IReadOnlyList<LeaseInfo>> ListAsync(CancellationToken cancellationToken = default)
    {
        var rows = new List<LeaseRow>();
        for (var request = new ListPageRequest(); ;)
        {
            // A new leader does not have the list, which then begins again.
            if (await client.AskLeaderAsync(request, cancellationToken).ConfigureAwait(false) is not ListReply page)
            {
                request = new ListPageRequest();
                continue;
            }

            rows.RemoveRange(page.Offset, rows.Count - page.Offset);
            rows.AddRange(page.Rows);
            if (page.Listing == 0)
            {
                return [.. rows.GroupBy(static row => row.Name).Select(ToInfo)];
            }

            request = new ListPageRequest(page.Listing, rows.Count);
        }
    }

    public async Task<bool> RevokeAsync(string name, CancellationToken cancellationToken = default)
    {
        client.CheckName(name);
        var held = (HolderReply)await client.AskLeaderAsync(new ReadHolderRequest(name), cancellationToken).ConfigureAwait(false);
        if (held.Fence == 0)
        {
            return false;
        }

        await client.AskLeaderAsync(new ChangeRequest(new RevokeCommand(name, held.Fence)), cancellationToken).ConfigureAwait(false);
        return true;
    }

    private static LeaseInfo ToInfo(IGrouping<string, LeaseRow> rows)
    {
        var nodes = rows.SelectMany(static row => row.Nodes).Select(static node => new NodeId(node)).ToArray();
        return new LeaseInfo(rows.Key, new LeaseHolder(nodes[0], rows.First().Fence), nodes[1..]);
    }

    private async Task KeepLeadingAsync(string name, Func<Lease, CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(work);
        while (await LeadOnceAsync(name, work, cancellationToken).ConfigureAwait(false) is { } pause)
        {
            await Task.Delay(pause, cancellationToken).ConfigureAwait(false);
        }

        client.Node.Setbacks.Clear(name);
    }

    /// <returns>The pause before this node waits in line again; <see langword="null"/> if the work is finished.</returns>
    private async Task<TimeSpan?> LeadOnceAsync(string name, Func<Lease, CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        holder.Stopping.ThrowIfCancellationRequested();
        var lease = await AcquireAsync(name, cancellationToken).ConfigureAwait(false);
        await using var released = lease.ConfigureAwait(false);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(lease.Lost);
        using var link = either.CancelGuardedWith(client.Node.Log.Logger, cancellationToken);
        try
        {
            client.Node.Setbacks.Began(name);
            await work(lease, either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (lease.Lost.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            // Work that has canceled itself by releasing its lease may do so each time.
            return lease.WasReleased ? _pauseAfterRelease : client.Node.PauseAfterLoss(lease);
        }

        // After a pause of the process, IsHeld is false before Lost is canceled. Work that has returned because of it is not finished.
        return lease.WasLost && !cancellationToken.IsCancellationRequested ? client.Node.PauseAfterLoss(lease) : null;
    }

    /// <param name="name">The lease.</param>
    /// <param name="timeout">How long to wait in line; infinite for no limit.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>The lease; <see langword="null"/> if it did not become free in time.</returns>
    private async Task<Lease?> AcquireAsync(string name, TimeSpan timeout, CancellationToken cancellationToken)
    {
        client.CheckName(name);
        client.ThrowIfEnded(cancellationToken);
        await client.Node.Thread;
        using var use = holder.Use(_kind);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, holder.Stopping);
        while (true)
        {
            var session = await use.Renewer.OpenAsync(stop.Token).ConfigureAwait(true);
            var attempt = new LeaseAttempt(client, session, name);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(stop.Token, session.Lost);
            try
            {
                var reply = await attempt.WaitAsync(timeout, either.Token).ConfigureAwait(true);
                if (reply.Status == StateCode.Granted && session.IsValid)
                {
                    return Hold(name, reply.Fence, attempt, session, use.Renewer);
                }

                if (reply.Status == StateCode.Waiting)
                {
                    await ReleaseAsync(attempt).ConfigureAwait(true);
                    return null;
                }

                session.End(); // the voters have ended this session
            }
            catch (OperationCanceledException) when (session.Lost.IsCancellationRequested && !stop.IsCancellationRequested)
            {
                // Try again with a new session.
            }
            catch
            {
                _ = attempt.ReleaseAsync();
                throw;
            }
        }
    }

    private Lease Hold(string name, long fence, LeaseAttempt attempt, Session session, SessionRenewer renewer)
    {
        var metrics = client.Node.Metrics;
        var expiry = default(CancellationTokenRegistration);
        var lease = new Lease(name, fence, attempt.Number, session, client.Node.Log.Logger, lease =>
        {
            expiry.Unregister();
            if (lease.HasExpiredUnreported && !holder.Stopping.IsCancellationRequested)
            {
                client.Node.ReportLost(lease, session.ExplainLoss());
            }

            holder.Remove(renewer, lease);
            metrics.Released();
            return ReleaseAsync(attempt);
        });
        metrics.Granted();
        expiry = session.Ending.UnsafeRegister(_ => Expire(lease, session), null);
        if (!holder.TryAdd(renewer, lease, session))
        {
            metrics.Released();
            throw new OperationCanceledException("The node is stopping.");
        }

        return lease;
    }

    /// <summary>Cancels a lease whose session ends. Reports it on another thread, unless it was reported at its revocation or the node stops.</summary>
    private void Expire(Lease lease, Session session)
    {
        if (lease.Expire() && !holder.Stopping.IsCancellationRequested)
        {
            var why = session.ExplainLoss();
            client.Node.Thread.Post(() => client.Node.ReportLost(lease, why));
        }
    }

    /// <summary>Releases an attempt. Without a leader, that continues in the background, because the session may last much longer.</summary>
    private async Task ReleaseAsync(LeaseAttempt attempt)
    {
        await client.Node.Thread;
        await attempt.ReleaseAsync().WaitAsync(client.Node.Options.LeaseTime, client.Node.Thread.Clock).ConfigureAwait(WorkThread.StayQuietly);
    }
}
