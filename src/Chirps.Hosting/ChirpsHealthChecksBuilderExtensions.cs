using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chirps.Hosting;

/// <summary>Adds the mesh node to the health checks of a host.</summary>
public static class ChirpsHealthChecksBuilderExtensions
{
    /// <summary>
    /// Adds a health check that is healthy while the node is ready: its loop is running, it has joined the mesh,
    /// and, if a route requires it, messages can be stored. It is degraded while work stands still or is late, as <c>chirps status</c> shows.
    /// </summary>
    /// <param name="builder">The health checks of the host.</param>
    /// <param name="name">The name of the check.</param>
    /// <param name="failureStatus">The status to report while the node is not ready; <see langword="null"/> for unhealthy.</param>
    /// <param name="tags">Tags for filtering checks.</param>
    public static IHealthChecksBuilder AddChirps(this IHealthChecksBuilder builder, string name = "chirps", HealthStatus? failureStatus = null, IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Add(new HealthCheckRegistration(name, static services => new MeshHealthCheck(services.GetRequiredService<MeshNode>()), failureStatus, tags));
    }

    private sealed class MeshHealthCheck(MeshNode node) : IHealthCheck
    {
        public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
        {
            var health = node.Health();
            var data = health.Checks.ToDictionary(check => check.Name, check => (object)check.Text, StringComparer.Ordinal);
            if (health.IsReady && health.Checks.Where(static check => check.IsDegraded).Select(static check => check.Line).ToArray() is [_, ..] problems)
            {
                return Task.FromResult(HealthCheckResult.Degraded(string.Join("; ", problems), data: data));
            }

            return Task.FromResult(health.IsReady
                ? HealthCheckResult.Healthy("ready", data)
                : new HealthCheckResult(context.Registration.FailureStatus, string.Join("; ", health.Checks.Where(check => !check.IsGood).Select(check => check.Line)), data: data));
        }
    }
}
