using Microsoft.Extensions.Hosting;

namespace Chirps.Hosting.Http;

/// <summary>
/// Ends requests when the host stops. The web server waits for all running requests, and the node leaves the mesh only after that. A single reader of events would delay it
/// until the process is killed, and the other nodes would declare the node dead. Thread-safe.
/// </summary>
internal sealed class RequestEnd
{
    /// <summary>How long a request may take to complete. Streams never complete, and are ended immediately.</summary>
    private static readonly TimeSpan _grace = TimeSpan.FromSeconds(2);

    private readonly CancellationToken _stopping;
    private readonly CancellationToken _overdue;

    public RequestEnd(IHostApplicationLifetime lifetime)
    {
        _stopping = lifetime.ApplicationStopping;
        var overdue = new CancellationTokenSource();
        _overdue = overdue.Token;
        _stopping.Register(() => _ = Task.Delay(_grace).ContinueWith(_ => overdue.CancelGuarded(), TaskScheduler.Default));
    }

    public async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        var isStream = context.GetEndpoint()?.Metadata.GetMetadata<StreamMark>() is not null;
        var aborted = context.RequestAborted;
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(aborted, isStream ? _stopping : _overdue);
        context.RequestAborted = ending.Token;
        try
        {
            await next(context);
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested && !aborted.IsCancellationRequested)
        {
            // A stream is ended properly, which its reader notices.
            if (!context.Response.HasStarted)
            {
                context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
                await context.Response.WriteAsJsonAsync(new { error = "the node is stopping. The request may or may not have had an effect" }, aborted);
            }
        }
        finally
        {
            context.RequestAborted = aborted;
        }
    }
}
