using System.Text;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Hosting.Http;

/// <summary><c>/healthz</c>, <c>/readyz</c>, <c>/metrics</c>.</summary>
internal static class HealthEndpoints
{
    public const string MetricsPath = "/metrics";

    private const string PrometheusText = "text/plain; version=0.0.4; charset=utf-8";

    /// <summary>Some load balancers check with HEAD.</summary>
    private static readonly string[] _methods = [HttpMethods.Get, HttpMethods.Head];

    /// <summary>Maps the probes and the metrics.</summary>
    /// <param name="routes">Where to map them.</param>
    /// <param name="showsDetails">Whether a caller may see the checks, which name members, addresses and folders. Every caller gets the status code.</param>
    public static void MapHealth(this IEndpointRouteBuilder routes, Func<HttpContext, ValueTask<bool>> showsDetails)
    {
        MapProbe(Probes.LivenessPath, Probes.AnswerLivenessAsync);
        MapProbe(Probes.ReadinessPath, Probes.AnswerReadinessAsync);
        routes.MapMetrics(MetricsPath);

        void MapProbe(string path, Func<HttpContext, NodeHealth, bool, Task> answer) => routes
            .MapMethods(path, _methods, async (HttpContext context, MeshNode node) => await answer(context, node.Health(), await showsDetails(context)))
            .WithMetadata(new ProbeMark());
    }

    public static IEndpointConventionBuilder MapMetrics(this IEndpointRouteBuilder routes, string path)
    {
        _ = routes.ServiceProvider.GetRequiredService<GrainMeter>(); // created now, so that it counts from the start
        return routes.MapMethods(path, _methods, AnswerMetricsAsync);
    }

    public static Task AnswerMetricsAsync(HttpContext context)
    {
        var services = context.RequestServices;
        var text = services.GetRequiredService<MeshNode>().Metrics.ToPrometheusText() + services.GetRequiredService<GrainMeter>().ToPrometheusText();
        var result = MetricsJson.IsPreferredBy(context.Request) ? Results.Text(MetricsJson.From(text), MetricsJson.MediaType) : Results.Text(text, PrometheusText);
        context.Response.Headers.Append("Vary", "Accept");
        return result.ExecuteAsync(context);
    }

    /// <summary>Returns the overall status, followed by a line for each check. Scripts should use the HTTP status code.</summary>
    internal static string Describe(NodeHealth health, bool withChecks = true)
    {
        var text = new StringBuilder(health.IsReady ? "ready\n" : "not ready\n");
        foreach (var check in withChecks ? health.Checks : [])
        {
            text.Append(check.IsGood ? "+ " : "- ").Append(check.Name).Append(": ").Append(check.Text).Append('\n');
        }

        return text.ToString();
    }
}
