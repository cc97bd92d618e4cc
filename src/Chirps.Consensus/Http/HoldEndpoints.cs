using Chirps.Consensus.Schedules;
using Chirps.Hosting.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Chirps.Consensus.Http;

/// <summary>The HTTP endpoints with which a client holds a lease.</summary>
internal static class HoldEndpoints
{
    private static readonly TimeSpan _storeTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Without a leader, a release takes until the lease has expired. The client need not wait for that.</summary>
    private static readonly TimeSpan _releaseTimeout = TimeSpan.FromSeconds(1);

    public static void Map(IEndpointRouteBuilder leases)
    {
        leases.MapGet("/hold", static (string name, HeldLeases held, CancellationToken cancellationToken, double? milliseconds = null)
            => Hold(new HoldRequest(name, milliseconds), isConfirming: false, held, cancellationToken)).AsStream();
        leases.MapPost("/hold", static (HoldRequest request, HeldLeases held, CancellationToken cancellationToken) => Hold(request, isConfirming: true, held, cancellationToken)).AsStream();
        leases.MapGet("/held", static (Guid id, HeldLeases held) => held.Find(id)?.ExtendGuarantee() is { } left ? Results.Ok(new HeldReply(left.TotalMilliseconds)) : NotHeld());
        leases.MapPost("/release", ReleaseAsync);
    }

    private static IResult Hold(HoldRequest request, bool isConfirming, HeldLeases held, CancellationToken cancellationToken)
        => request.Problem() is { } problem ? Results.BadRequest(new { error = problem }) : TypedResults.ServerSentEvents(held.HoldAsync(request, isConfirming, cancellationToken));

    /// <summary>Takes no token of the request: a run is stored even if its client does not wait for the answer.</summary>
    private static async Task<IResult> ReleaseAsync(ReleaseRequest request, HeldLeases held, RunStore runs)
    {
        if (held.Find(request.Id) is not { } hold)
        {
            return NotHeld();
        }

        try
        {
            if (request.Completed && hold.Run is { } run)
            {
                using var timeout = new CancellationTokenSource(_storeTimeout);
                await runs.AdvanceAsync(hold.Lease.Name, run, timeout.Token).ConfigureAwait(false);
            }

            return Results.Ok(new { released = true });
        }
        catch (OperationCanceledException)
        {
            return NotStored("no majority of the voters answers");
        }
        catch (Exception refusal) when (refusal is ConsensusLimitException or ObjectDisposedException)
        {
            return NotStored(refusal.Message);
        }
        finally
        {
            await hold.Lease.DisposeAsync().AsTask().WaitAsync(_releaseTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static IResult NotHeld() => Results.NotFound(new { error = "this lease is no longer held" });

    private static IResult NotStored(string reason) => Results.Json(new { error = reason }, statusCode: StatusCodes.Status503ServiceUnavailable);
}
