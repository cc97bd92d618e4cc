using System.Diagnostics.CodeAnalysis;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Internal;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.EntityFrameworkCore;

/// <summary>Stops the start of a host whose handler may get another context than that of its transaction. The mark would commit, and the handler's work would be dropped.</summary>
[SuppressMessage("Usage", "EF1001", Justification = "No public type shows that a context is pooled.")]
internal sealed class ContextCheck<THandler, TContext>(IServiceCollection services) : IHostedService
    where TContext : DbContext
{
    private static string Context => typeof(TContext).Name;

    public Task StartAsync(CancellationToken cancellationToken) => FindProblem() is { } problem
        ? throw new InvalidOperationException($"The transactional consumer {typeof(THandler).Name} must use the {Context} of its scope, but {problem}.")
        : Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private string? FindProblem()
    {
        var context = Find(typeof(TContext));
        if (context is { Lifetime: not ServiceLifetime.Scoped })
        {
            return $"{Context} is registered as {context.Lifetime}. Make it Scoped";
        }

        if (Find(typeof(THandler)) is { Lifetime: ServiceLifetime.Singleton })
        {
            return $"{typeof(THandler).Name} is registered as Singleton. Remove that registration";
        }

        // With AddDbContext<TService, TContext>, the context forwards to the other service.
        var mayForward = context?.ImplementationType is null && Find(typeof(IScopedDbContextLease<TContext>)) is null;
        var other = services.FirstOrDefault(static one => !one.IsKeyedService && one.ImplementationType == typeof(TContext) && one.ServiceType != typeof(TContext))?.ServiceType.Name;
        return other is null || mayForward
            ? null
            : $"{other} is registered with its own instance of {Context}. Use AddScoped<{other}>(services => services.GetRequiredService<{Context}>())";
    }

    private ServiceDescriptor? Find(Type service) => services.LastOrDefault(one => !one.IsKeyedService && one.ServiceType == service);
}
