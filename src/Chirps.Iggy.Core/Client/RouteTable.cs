using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Client;

/// <summary>The primary of each partition that the client uses. A route is kept until a request on it fails, or a connection was replaced. Thread-safe.</summary>
internal sealed class RouteTable(ServerSet servers, SearchOffset offset, TimeProvider time)
{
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
    /// <param name="mayGuess">Whether a backup refuses the request, so that it may be sent to one.</param>
    /// <param name="deadline">The deadline, in clock ticks.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="IggyException">The server refused, did not respond, or knows only an older route.</exception>
    public ValueTask<Route> FindAsync(PartitionEntry partition, ServerLink source, bool mayGuess, long deadline, CancellationToken cancellationToken)
        => Usable(partition, mayGuess) is { } route ? new(route) : LookUpAsync(partition, source, mayGuess, deadline, cancellationToken);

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

    private Route? Usable(PartitionEntry partition, bool mayGuess)
        => partition.Route is { HasFailed: false, Primary.Current: not null } route && route.Logins == servers.Logins && (mayGuess || route.IsCertain(time)) ? route : null;

    private async ValueTask<Route> LookUpAsync(PartitionEntry partition, ServerLink source, bool mayGuess, long deadline, CancellationToken cancellationToken)
    {
        await partition.LookupLock.EnterAsync(IggyCommand.GetRoute, time, deadline, cancellationToken).ConfigureAwait(false);
        try
        {
            if (Usable(partition, mayGuess) is { } found)
            {
                return found;
            }

            var logins = servers.Logins;
            var connection = source.Connection();
            var route = connection.Dialect.Messages.HasContext
                ? await AskAsync(partition.Target, source, connection, logins, deadline, cancellationToken).ConfigureAwait(false)
                : await SearchAsync(partition, source, mayGuess, logins, deadline, cancellationToken).ConfigureAwait(false);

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

    /// <summary>Finds the primary on servers 0.9. If they do not name it, a send goes to the asked server, so that refused ones try all servers in turn.</summary>
    private async Task<Route> SearchAsync(PartitionEntry partition, ServerLink source, bool mayGuess, long logins, long deadline, CancellationToken cancellationToken)
    {
        var search = new PrimarySearch(servers.View, partition.Target, offset, deadline);
        var primary = await search.AskAsync(source, cancellationToken).ConfigureAwait(false);
        if (primary is null && !mayGuess)
        {
            // In an empty partition, the first server is the result. It must not be the one that has just refused a send.
            var first = partition.Route switch
            {
                null => source,
                { HasFailed: true } failed => servers.After(failed.Primary),
                var former => former.Primary,
            };
            primary = await search.ProbeAsync(first, cancellationToken).ConfigureAwait(false);
        }

        var route = new Route(primary ?? source, default, logins) { BackupsAnswer = true };
        if (primary is not null)
        {
            route.Confirm(time);
        }

        return route;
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
    /// <summary>How long a reader can wait at a former primary that gets no more messages.</summary>
    private static readonly TimeSpan _certainFor = TimeSpan.FromSeconds(10);

    private volatile bool _hasFailed;
    private long _certainUntil = long.MinValue;

    public ServerLink Primary { get; } = primary;

    public PartitionRoute Answer { get; } = answer;

    public long Logins { get; } = logins;

    /// <summary>Whether a request on this route has failed, so that it must be looked up again.</summary>
    public bool HasFailed => _hasFailed;

    /// <summary>Whether backups answer reads (Iggy 0.9), so that no failure shows when the primary has changed.</summary>
    public bool BackupsAnswer { get; init; }

    /// <summary>Whether an answer on this route counts as that of the primary.</summary>
    public bool IsCertain(TimeProvider time) => !BackupsAnswer || time.GetTimestamp() < Volatile.Read(ref _certainUntil);

    /// <summary>Records that the server was named as the primary, or has accepted a write.</summary>
    public void Confirm(TimeProvider time) => Volatile.Write(ref _certainUntil, time.DeadlineIn(_certainFor));

    /// <summary>Makes the next read find the primary again, if a backup would answer it.</summary>
    public void Doubt() => Volatile.Write(ref _certainUntil, long.MinValue);

    /// <summary>Records that a request on this route has failed.</summary>
    public void Fail() => _hasFailed = true;
}
