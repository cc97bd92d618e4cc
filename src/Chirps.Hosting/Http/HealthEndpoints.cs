using System.Text;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Hosting.Http;

/// <summary><c>/healthz</c>, <c>/readyz</c>, <c>/metrics</c>.</summary>
internal static class HealthEndpoints
{
    private const string PrometheusText = "text/plain; version=0.0.4; charset=utf-8";

    /// <summary>Some load balancers check with HEAD.</summary>
    private static readonly string[] _methods = [HttpMethods.Get, HttpMethods.Head];

    public static void MapHealth(this IEndpointRouteBuilder routes)
    {
        routes.MapMethods("/healthz", _methods, (MeshNode node) => node.Health() is { IsAlive: false } health
            ? Answer($"not alive: {health.Checks[0].Text}\n", isGood: false)
            : Answer("ok\n", isGood: true));
        routes.MapMethods("/readyz", _methods, (MeshNode node) =>
        {
            var health = node.Health();
            return Answer(Describe(health), health.IsReady);
        });
        _ = routes.ServiceProvider.GetRequiredService<GrainMeter>(); // created now, so that it counts from the start
        routes.MapMethods("/metrics", _methods, (MeshNode node, GrainMeter grains) => Results.Text(node.Metrics.ToPrometheusText() + grains.ToPrometheusText(), PrometheusText));
    }

    /// <summary>Returns the overall status, followed by a line for each check. Scripts should use the HTTP status code.</summary>
    internal static string Describe(NodeHealth health)
    {
        var text = new StringBuilder(health.IsReady ? "ready\n" : "not ready\n");
        foreach (var check in health.Checks)
        {
            text.Append(check.IsGood ? "+ " : "- ").Append(check.Name).Append(": ").Append(check.Text).Append('\n');
        }

        return text.ToString();
    }

    private static IResult Answer(string text, bool isGood)
        => Results.Text(text, statusCode: isGood ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable);
}
