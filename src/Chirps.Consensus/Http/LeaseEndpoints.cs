using Chirps.Consensus.Schedules;
using Chirps.Consensus.Voting;
using Chirps.Hosting.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Chirps.Consensus.Http;

/// <summary>The HTTP endpoints of leases, below <c>/api/leases</c>.</summary>
internal sealed class LeaseEndpoints : IMeshEndpoints
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(5);

    public void Map(IEndpointRouteBuilder api)
    {
        var group = api.MapGroup("/leases");
        group.MapGet("", ListAsync);
        group.MapPost("/revoke", RevokeAsync);
        group.MapPost("/rewind", RewindAsync);
        group.MapPost("/recover", static async (VoterNode node, CancellationToken cancellationToken) => await node.RecoverAsync(cancellationToken) is { } problem
            ? Results.Conflict(new { error = problem })
            : Results.Ok(new { recovered = true }));
        group.MapPost("/found", static async (VoterNode node, CancellationToken cancellationToken) => await node.FoundAsync(cancellationToken) is { } problem
            ? Results.Conflict(new { error = problem })
            : Results.Ok(new { founded = true }));
        HoldEndpoints.Map(group);
        ScheduleEndpoints.Map(group);
    }

    public static IResult NoMajority(VoterNode node) => Results.Json(new { error = node.Health.ExplainTimeout() }, statusCode: StatusCodes.Status503ServiceUnavailable);

    private static async Task<IResult> ListAsync(ILeases leases, VoterNode node, KnownGroup group, IMesh mesh, CancellationToken cancellationToken)
    {
        var voters = group.Voters.Select(static voter => voter.Node.ToString()).ToArray();
        var leader = group.Status is { Leader.Length: > 0 } status ? Raft.VoterId.Parse(status.Leader).Node.ToString() : null;
        if (voters.Length == 0)
        {
            // Without voters there are no leases. Asking for them would found the group.
            var isolation = mesh.Joined.IsCompleted ? null : "this node has not joined the mesh, so it does not know whether a group of voters exists";
            return Results.Ok(new LeasesReply([], null, [], node.Health.Problem ?? isolation));
        }

        if (await MajorityAnswer.WithinAsync(_timeout, leases.ListAsync, cancellationToken) is not { } list)
        {
            return NoMajority(node);
        }

        var held = list.Select(static lease => new LeaseReply(lease.Name, lease.Holder.Node.Value, lease.Holder.Fence, [.. lease.Waiting.Select(static one => one.Value)]));
        return Results.Ok(new LeasesReply(voters, leader, [.. held]) { Advice = node.Health.Advice });
    }

    private static async Task<IResult> RevokeAsync(ILeases leases, VoterNode node, CancellationToken cancellationToken, string? name = null, RevokeRequest? request = null)
    {
        name ??= request?.Name ?? "";
        if (RevokeRequest.NameProblem(name) is { } problem)
        {
            return Results.BadRequest(new { error = problem });
        }

        return await MajorityAnswer.WithinAsync<bool?>(_timeout, async token => await leases.RevokeAsync(name, token), cancellationToken) switch
        {
            true => Results.Ok(new { revoked = true }),
            false => Results.NotFound(new { error = $"the lease '{name}' is free" }),
            null => NoMajority(node),
        };
    }

    private static async Task<IResult> RewindAsync(RevokeRequest request, RunStore runs, VoterNode node, TimeProvider time, CancellationToken cancellationToken)
    {
        if (RevokeRequest.NameProblem(request.Name) is { } problem)
        {
            return Results.BadRequest(new { error = problem });
        }

        return await MajorityAnswer.WithinAsync(_timeout, AnswerAsync, cancellationToken) ?? NoMajority(node);

        async Task<IResult> AnswerAsync(CancellationToken timeout)
        {
            var now = time.GetUtcNow();
            return await runs.RewindAsync(request.Name, now, timeout) is { } ahead
                ? Results.Ok(new RewindReply(ahead, now))
                : Results.NotFound(new { error = $"'{request.Name}' has no run after {now:u}, the time of this node" });
        }
    }
}
