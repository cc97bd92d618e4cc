using Chirps.Consensus.Schedules;
using Chirps.Consensus.Voting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Chirps.Consensus.Http;

/// <summary>Names the schedules to retire: one by its name or id, or all whose next occurrence is at least this long past.</summary>
internal sealed record RetireRequest(string? Name = null, double? OverdueMilliseconds = null);

/// <summary>The number of retired schedules.</summary>
internal sealed record RetireReply(int Retired);

/// <summary>The HTTP endpoints that list and retire schedules.</summary>
internal static class ScheduleEndpoints
{
    private const int DeletionsAtOnce = 256;

    /// <summary>A schedule in use can be overdue for a moment, as during an election.</summary>
    private static readonly TimeSpan _overdueMin = TimeSpan.FromMinutes(1);

    /// <summary>Longer than that of other requests, because a list can have 100,000 schedules.</summary>
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(20);

    public static void Map(IEndpointRouteBuilder leases)
    {
        leases.MapGet("/schedules", static (RunStore store, VoterNode node, KnownGroup group, CancellationToken cancellationToken)
            => AnswerAsync(node, async token => Results.Ok(await ListAsync(store, group, token)), cancellationToken));
        leases.MapPost("/retire", RetireAsync);
    }

    /// <summary>Without voters there are no schedules. Asking for them would found the group.</summary>
    private static async Task<IReadOnlyList<ScheduleInfo>> ListAsync(RunStore store, KnownGroup group, CancellationToken cancellationToken)
        => group.Voters.Count == 0 ? [] : await store.ListAsync(cancellationToken);

    private static async Task<IResult> RetireAsync(RetireRequest request, RunStore store, VoterNode node, KnownGroup group, TimeProvider time, CancellationToken cancellationToken)
    {
        var problem = request switch
        {
            { Name: not null, OverdueMilliseconds: null } => RevokeRequest.NameProblem(request.Name),
            { Name: null, OverdueMilliseconds: { } overdue } => overdue >= _overdueMin.TotalMilliseconds ? null : $"overdueMilliseconds: must be at least {_overdueMin.TotalMilliseconds}",
            _ => "give either name or overdueMilliseconds",
        };
        if (problem is not null)
        {
            return Results.BadRequest(new { error = problem });
        }

        return await AnswerAsync(node, request.Name is null ? RetireOverdueAsync : RetireNamedAsync, cancellationToken);

        async Task<IResult> RetireNamedAsync(CancellationToken timeout) => group.Voters.Count > 0 && await store.RetireAsync(request.Name, timeout)
            ? Results.Ok(new RetireReply(1))
            : Results.NotFound(new { error = $"no schedule has the name or the id '{request.Name}'" });

        async Task<IResult> RetireOverdueAsync(CancellationToken timeout)
        {
            var (now, retired) = (time.GetUtcNow(), 0);
            var unused = (await ListAsync(store, group, timeout)).Where(one => !one.HasOpenRun && (now - one.Next).TotalMilliseconds >= request.OverdueMilliseconds);
            foreach (var batch in unused.Chunk(DeletionsAtOnce))
            {
                // Only the caller limits the time for all of them.
                retired += (await Task.WhenAll(batch.Select(one => store.RetireAsync(one, cancellationToken)))).Count(static isRetired => isRetired);
            }

            return Results.Ok(new RetireReply(retired));
        }
    }

    private static async Task<IResult> AnswerAsync(VoterNode node, Func<CancellationToken, Task<IResult>> answer, CancellationToken cancellationToken)
    {
        try
        {
            return await MajorityAnswer.WithinAsync(_timeout, answer, cancellationToken) ?? LeaseEndpoints.NoMajority(node);
        }
        catch (NotSupportedException exception)
        {
            return Results.Conflict(new { error = exception.Message });
        }
    }
}
