using Chirps.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Orleans.Dashboard;

namespace Chirps.Dashboard;

/// <summary>Serves the dashboard in front of the application's own pipeline. It shows grain state and the log, so it has the access rule of <c>MapChirps</c>.</summary>
internal sealed class DashboardBranch(string path) : IStartupFilter
{
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app =>
    {
        app.MapWhen(context => context.Request.Path.StartsWithSegments(path), branch =>
        {
            branch.Use(CheckAccessAsync);
            branch.UseRouting();
            branch.UseEndpoints(routes => routes.MapOrleansDashboard(path));
        });
        next(app);
    };

    private static Task CheckAccessAsync(HttpContext context, RequestDelegate next)
    {
        if (MappedAccess.Problem(context, """MapOrleansDashboard("/another-path")""") is not { } problem)
        {
            return next(context);
        }

        context.Response.StatusCode = StatusCodes.Status403Forbidden;
        return context.Response.WriteAsJsonAsync(new { error = problem }, context.RequestAborted);
    }
}
