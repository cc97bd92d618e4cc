using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Records;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Client;

/// <summary>The primary of each partition that the client uses. A route is kept until a request on it fails, or a connection was replaced. Thread-safe.</summary>
internal sealed class RouteTable(ServerSet servers, TimeProvider time)
{
    /// <summary>The bytes before the primary in a response to <see cref="IggyCommand.GetOffsetRoute"/>: client id, session and metadata number.</summary>
    private const uint SessionBytes = 32;

    private static readonly IggyConsumer _anyConsumer = IggyConsumer.Of("chirps.route");

    /// <summary>Entries that were not used for this long are removed when another is added. Inboxes of nodes with changing names would accumulate otherwise.</summary>
    private static readonly TimeSpan _sweepInterval = TimeSpan.FromMinutes(10);

    private readonly ConcurrentDictionary<RouteRequest, PartitionEntry> _partitions = new();
    private long _sweptAt = time.GetTimestamp();

    /// <summary>Returns the entry of a partition.</summary>
    public PartitionEntry Of(RouteRequest target)
    {
        if (!_partitions.TryGetValue(target, out var entry))
        {
            SweepIfDue();
            entry = _partitions.GetOrAdd(target, static target => new PartitionEntry(target));
        }

        entry.IsUsed = true;
        return entry;
    }

    /// <summary>Removes the entry of a partition that does not exist.</summary>
    public void Remove(RouteRequest target) => _partitions.TryRemove(target, out _);

    /// <summary>Returns the route of a partition.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="source">The server to ask if no usable route is known.</param>
    /// <param name="deadline">The deadline, in clock ticks.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="IggyException">The server refused, did not respond, or knows only an older route.</exception>
    public ValueTask<Route> FindAsync(PartitionEntry partition, ServerLink source, long deadline, CancellationToken cancellationToken)
        => Usable(partition) is { } route ? new(route) : LookUpAsync(partition, source, deadline, cancellationToken);

    private void SweepIfDue()
    {
        var sweptAt = Volatile.Read(ref _sweptAt);
        if (time.GetElapsedTime(sweptAt) < _sweepInterval || Interlocked.CompareExchange(ref _sweptAt, time.GetTimestamp(), sweptAt) != sweptAt)
        {
            return;
        }

        foreach (var (target, entry) in _partitions)
        {
            if (!entry.IsUsed && entry.WriteLock.CurrentCount > 0)
            {
                Remove(target);
            }

            entry.IsUsed = false;
        }
    }

    private Route? Usable(PartitionEntry partition)
        => partition.Route is { HasFailed: false, Primary.Current: not null } route && route.Logins == servers.Logins ? route : null;

    private async ValueTask<Route> LookUpAsync(PartitionEntry partition, ServerLink source, long deadline, CancellationToken cancellationToken)
    {
        await partition.LookupLock.EnterAsync(IggyCommand.GetRoute, time, deadline, cancellationToken).ConfigureAwait(false);
        try
        {
            if (Usable(partition) is { } found)
            {
                return found;
            }

            var logins = servers.Logins;
            var connection = source.Connection();
            var route = connection.Dialect.Messages.HasContext
                ? await AskAsync(partition.Target, source, connection, logins, deadline, cancellationToken).ConfigureAwait(false)
                : new Route(await GuessAsync(partition.Target, source, connection, deadline, cancellationToken).ConfigureAwait(false), default, logins);

            // After a reconnect, the servers may have new data, whose numbers start again.
            if (partition.Route is { } former && former.Logins == logins && route.Answer.IsOlderThan(former.Answer))
            {
                throw IggyException.Refused(IggyCommand.GetRoute, IggyStatus.TransientNotAccepted);
            }

            partition.Route = route;
            return route;
        }
        catch (IggyException failure) when (failure.MayHaveTakenEffect)
        {
            throw failure.WithEffect(false);
        }
        finally
        {
            partition.LookupLock.Release();
        }
    }

    private async Task<Route> AskAsync(RouteRequest target, ServerLink source, IggyConnection connection, long logins, long deadline, CancellationToken cancellationToken)
    {
        var response = await source.CallAsync(connection, IggyCommand.GetRoute, new RequestBody<RouteRequest>(target), 0, deadline, cancellationToken).ConfigureAwait(false);
        var answer = response.Read<PartitionRoute>(IggyCommand.GetRoute, Answers.Route);
        if (!servers.View.IsCluster)
        {
            return new Route(source, answer, logins);
        }

        if (servers.View.OfReplica(answer.Primary) is null)
        {
            await servers.RefreshAsync(connection, deadline, cancellationToken).ConfigureAwait(false);
        }

        var primary = servers.View.OfReplica(answer.Primary)
            ?? throw IggyException.NotConnected($"The primary of the partition, replica {answer.Primary}, has no TCP address in the list of the cluster.");
        return new Route(primary, answer, logins);
    }

    /// <summary>
    /// Finds the primary on servers 0.9, which have no route for sends. Release 0.9.0 names it for offsets. With its previews, the
    /// asked server is the guess, so that refused requests try all servers in turn.
    /// </summary>
    private async Task<ServerLink> GuessAsync(RouteRequest target, ServerLink source, IggyConnection connection, long deadline, CancellationToken cancellationToken)
    {
        var body = new RequestBody<GetOffsetRequest>(new GetOffsetRequest(_anyConsumer, target.Stream, target.Topic, target.Partition));
        try
        {
            var response = await source.CallAsync(connection, IggyCommand.GetOffsetRoute, body, 0, deadline, cancellationToken).ConfigureAwait(false);
            return servers.View.At(response.Read<ClusterNode>(IggyCommand.GetOffsetRoute, ReadPrimary)) ?? source;
        }
        catch (IggyException failure) when (failure.Failure is IggyFailure.Refused or IggyFailure.Malformed && !RetryPolicy.IsTransient(failure.Status))
        {
            return source;
        }
    }

    private static bool ReadPrimary(ref WireReader reader, IBodyCodec bodies, out ClusterNode primary)
    {
        primary = null!;
        return reader.TryReadBytes(SessionBytes, out _) && ClusterNode.TryRead(ref reader, out primary!);
    }
}

/// <summary>What the client keeps for one partition.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore has nothing to release unless its wait handle is used.")]
internal sealed class PartitionEntry(RouteRequest target)
{
    private volatile Route? _route;

    /// <summary>The partition.</summary>
    public RouteRequest Target { get; } = target;

    /// <summary>Keeps writes in the order of the calls. Iggy 0.10 accepts one unfinished write of a client in each partition; sends and offsets count together.</summary>
    public SemaphoreSlim WriteLock { get; } = new(1);

    /// <summary>Lets concurrent requests share one lookup.</summary>
    public SemaphoreSlim LookupLock { get; } = new(1);

    /// <summary>Whether a request has used the entry since the last sweep.</summary>
    public bool IsUsed { get; set; } = true;

    /// <summary>The newest known route.</summary>
    public Route? Route { get => _route; set => _route = value; }
}

/// <summary>The way to a partition.</summary>
/// <param name="primary">The server that leads the partition.</param>
/// <param name="answer">The incarnation and the view (0.12).</param>
/// <param name="logins">The value of <see cref="ServerSet.Logins"/> before the lookup.</param>
internal sealed class Route(ServerLink primary, PartitionRoute answer, long logins)
{
    private volatile bool _hasFailed;

    public ServerLink Primary { get; } = primary;

    public PartitionRoute Answer { get; } = answer;

    public long Logins { get; } = logins;

    /// <summary>Whether a request on this route has failed, so that it must be looked up again.</summary>
    public bool HasFailed => _hasFailed;

    /// <summary>Records that a request on this route has failed.</summary>
    public void Fail() => _hasFailed = true;
}
