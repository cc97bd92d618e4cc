namespace Chirps;

/// <summary>Distributed leases. Each lease has at most one holder in the mesh.</summary>
public interface ILeases
{
    /// <summary>Acquires a lease. Waits in line while others hold it, and while no majority of the voters can be reached.</summary>
    /// <param name="name">The name of the lease: any text of up to 1,000 characters.</param>
    /// <param name="cancellationToken">Stops waiting and leaves the line.</param>
    /// <returns>The lease. Dispose it to release it to the next one in line.</returns>
    /// <exception cref="ConsensusLimitException">The voters or this node have too many holders and waiters.</exception>
    Task<Lease> AcquireAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>Acquires a lease if it becomes free in time.</summary>
    /// <param name="name">The name of the lease: any text of up to 1,000 characters.</param>
    /// <param name="patience">How long to wait in line; zero to acquire the lease only if it is free now.</param>
    /// <param name="cancellationToken">Stops waiting and leaves the line.</param>
    /// <returns>The lease; <see langword="null"/> if it did not become free in time, or no majority of the voters could be reached.</returns>
    Task<Lease?> TryAcquireAsync(string name, TimeSpan patience = default, CancellationToken cancellationToken = default);

    /// <summary>Runs work on one node at a time. Call it on every node that can do the work.</summary>
    /// <remarks>
    /// If the work throws, the lease is released and this method throws the same exception. In a <c>BackgroundService</c>, that stops the host, and then that of each next leader.
    /// A class that is added with <c>AddLeader</c> is started again instead.
    /// </remarks>
    /// <param name="name">The name of the lease.</param>
    /// <param name="work">
    /// Runs while this node holds the lease. Its token is canceled when the lease is lost; this node then waits in line again.
    /// When the work returns without that, the lease is released to the next one in line.
    /// </param>
    /// <param name="cancellationToken">Cancels the work, or the wait for the lease.</param>
    /// <returns>A task that completes when the work has returned while the lease was held.</returns>
    Task LeadAsync(string name, Func<Lease, CancellationToken, Task> work, CancellationToken cancellationToken);

    /// <summary>Distributes numbered shards of work over the nodes that call this method. Each shard runs on one node at a time, and moves only when nodes join or leave.</summary>
    /// <remarks>
    /// If the work of a shard throws, all shards of this node are canceled and this method throws the same exception. In a <c>BackgroundService</c>, that stops the host.
    /// With a class that is added with <c>AddShards</c>, only that shard is started again, on another node if it keeps failing.
    /// </remarks>
    /// <param name="name">The name of the work. Must be the same on all nodes.</param>
    /// <param name="shards">The number of shards. A new number applies when all nodes with the former one have stopped.</param>
    /// <param name="work">
    /// Runs for each shard assigned to this node. Its token is canceled when the shard moves or its lease is lost. The next node starts the shard when the work has returned.
    /// </param>
    /// <param name="cancellationToken">Stops taking part. The shards move to the other nodes.</param>
    Task ShareAsync(string name, int shards, Func<int, Lease, CancellationToken, Task> work, CancellationToken cancellationToken);

    /// <summary>Runs work on a schedule in UTC, each occurrence on one node. Call it on every node that can do the work.</summary>
    /// <inheritdoc cref="ScheduleAsync(string, string, Func{ScheduledRun, CancellationToken, Task}, ScheduleOptions, CancellationToken)" />
    Task ScheduleAsync(string name, string schedule, Func<ScheduledRun, CancellationToken, Task> work, CancellationToken cancellationToken)
        => ScheduleAsync(name, schedule, work, new ScheduleOptions(), cancellationToken);

    /// <summary>Runs work on a schedule, each occurrence on one node. Call it on every node that can do the work.</summary>
    /// <remarks>Runs overlap only if one outlasts its lease. If occurrences were missed, the latest one runs as soon as possible.</remarks>
    /// <param name="name">The name of the schedule, and of the lease that is held during each run.</param>
    /// <param name="schedule">A cron expression, such as <c>0 3 * * *</c>. With six fields, the first one is the second.</param>
    /// <param name="work">
    /// Runs for each occurrence. If its token is canceled before it returns, or its node dies, the occurrence is repeated, until it has crashed four times.
    /// An exception is logged, and the schedule continues with the next occurrence.
    /// </param>
    /// <param name="options">The time zone and the clock.</param>
    /// <param name="cancellationToken">Cancels the work, and stops taking part.</param>
    /// <returns>A task that ends only by cancellation.</returns>
    /// <exception cref="ArgumentException">The expression is invalid, or never occurs.</exception>
    Task ScheduleAsync(string name, string schedule, Func<ScheduledRun, CancellationToken, Task> work, ScheduleOptions options, CancellationToken cancellationToken)
        => throw new NotSupportedException($"{GetType().Name} does not implement {nameof(ScheduleAsync)}.");

    /// <summary>Lists the schedules whose progress is stored, including those that no node uses now.</summary>
    /// <exception cref="NotSupportedException">The leading voter runs Chirps 0.5 or older.</exception>
    Task<IReadOnlyList<ScheduleInfo>> ListSchedulesAsync(CancellationToken cancellationToken = default)
        => throw new NotSupportedException($"{GetType().Name} does not implement {nameof(ListSchedulesAsync)}.");

    /// <summary>Deletes the stored progress of a schedule that was canceled on all nodes. Each schedule takes one of the 100,000 agreed values until it is retired.</summary>
    /// <remarks>A node that still uses the schedule stores its progress again.</remarks>
    /// <param name="name">The name of the schedule, or its <see cref="ScheduleInfo.Id"/>.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns><see langword="false"/> if no such schedule is stored.</returns>
    Task<bool> RetireScheduleAsync(string name, CancellationToken cancellationToken = default)
        => throw new NotSupportedException($"{GetType().Name} does not implement {nameof(RetireScheduleAsync)}.");

    /// <summary>Yields the current holder of a lease, and the new one after each change.</summary>
    /// <param name="name">The name of the lease.</param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    /// <returns>The holder; <see langword="null"/> while the lease is free. A holder that had the lease only briefly can be missing.</returns>
    IAsyncEnumerable<LeaseHolder?> WatchAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>Lists all leases that are held, as of one moment during the call.</summary>
    Task<IReadOnlyList<LeaseInfo>> ListAsync(CancellationToken cancellationToken = default);

    /// <summary>Revokes a lease, for operators. The holder is told to stop. The next one in line gets the lease when the holder has released it, or one lease time later.</summary>
    /// <returns><see langword="false"/> if the lease is free.</returns>
    Task<bool> RevokeAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>Returns the same leases with a longer lease time. Their holders survive longer pauses and have more time to stop, and a takeover after a crash takes as long.</summary>
    /// <param name="leaseTime">The lease time, of up to 10 minutes. If the configured one is longer, that one applies.</param>
    ILeases WithLeaseTime(TimeSpan leaseTime) => throw new NotSupportedException($"{GetType().Name} does not implement {nameof(WithLeaseTime)}.");
}

/// <summary>The holder of a lease.</summary>
/// <param name="Node">The node that holds the lease.</param>
/// <param name="Fence">The fence of the lease; see <see cref="Lease.Fence"/>.</param>
public sealed record LeaseHolder(NodeId Node, long Fence);

/// <summary>A lease that is held, with the nodes that wait for it.</summary>
/// <param name="Name">The name of the lease.</param>
/// <param name="Holder">The current holder.</param>
/// <param name="Waiting">The nodes in line, starting with the next one.</param>
public sealed record LeaseInfo(string Name, LeaseHolder Holder, IReadOnlyList<NodeId> Waiting);
