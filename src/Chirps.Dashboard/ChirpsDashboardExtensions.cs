using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Dashboard;

namespace Chirps.Dashboard;

/// <summary>Adds the Orleans dashboard to a silo.</summary>
public static class ChirpsDashboardExtensions
{
    /// <summary>
    /// Adds the Orleans dashboard, and serves it to requests from this machine. Call it on every silo of the cluster; one without a web server only reports its figures to the others.
    /// </summary>
    /// <remarks>To serve other machines, map the dashboard at a second path with Orleans' <c>MapOrleansDashboard</c>, and require authorization there.</remarks>
    /// <param name="silo">The silo.</param>
    /// <param name="path">The path of the dashboard.</param>
    /// <exception cref="ArgumentException"><paramref name="path"/> does not start with <c>/</c>, or ends with it.</exception>
    public static ISiloBuilder AddChirpsDashboard(this ISiloBuilder silo, [StringSyntax("Route")] string path = "/dashboard")
    {
        ArgumentNullException.ThrowIfNull(silo);
        if (path is not ['/', .., not '/'])
        {
            throw new ArgumentException($"'{path}' is not a path like /dashboard.", nameof(path));
        }

        // Orleans would start the services of the dashboard once for each call of AddDashboard.
        if (!silo.Services.Any(static service => service.ServiceType.Assembly == typeof(DashboardOptions).Assembly))
        {
            silo.AddDashboard();
        }

        silo.Services.AddSingleton<IStartupFilter>(new DashboardBranch(path));
        return silo;
    }
}
