using System.Text;
using Chirps.Node;

namespace Chirps.Hosting.Http;

/// <summary>The answers of <c>/healthz</c> and <c>/readyz</c>, for every server that has them.</summary>
internal static class Probes
{
    public const string LivenessPath = "/healthz";
    public const string ReadinessPath = "/readyz";

    /// <summary>The health of a node that has not started. Only its certificate can delay that.</summary>
    public static NodeHealth Waiting { get; } = new(IsAlive: true, TimeSpan.Zero, [new HealthCheck("certificate", IsGood: false, "the node waits for its certificate; see the log")]);

    /// <summary>Answers at the root of a server: with the liveness at its path, and with the readiness at all others.</summary>
    public static Task AnswerAsync(HttpContext context, NodeHealth health, bool withDetails)
        => context.Request.Path == LivenessPath ? AnswerLivenessAsync(context, health, withDetails) : AnswerReadinessAsync(context, health, withDetails);

    public static Task AnswerLivenessAsync(HttpContext context, NodeHealth health, bool withDetails)
    {
        var reason = withDetails ? $": {health.Checks[0].Text}" : "";
        return WriteAsync(context, health.IsAlive, health.IsAlive ? "ok\n" : $"not alive{reason}\n");
    }

    public static Task AnswerReadinessAsync(HttpContext context, NodeHealth health, bool withDetails)
        => WriteAsync(context, health.IsReady, HealthEndpoints.Describe(health, withDetails));

    private static Task WriteAsync(HttpContext context, bool isGood, string text)
    {
        context.Response.StatusCode = isGood ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
        context.Response.ContentType = "text/plain; charset=utf-8";
        context.Response.ContentLength = Encoding.UTF8.GetByteCount(text);
        return context.Response.WriteAsync(text, CancellationToken.None);
    }
}
