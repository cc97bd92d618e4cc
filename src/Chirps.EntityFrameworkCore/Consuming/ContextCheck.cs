using System.Diagnostics.CodeAnalysis;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Internal;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.EntityFrameworkCore;

/// <summary>Finds registrations with which a handler may get another context than that of its transaction. The mark would commit, and the handler's work would be dropped.</summary>
[SuppressMessage("Usage", "EF1001", Justification = "No public type shows that a context is pooled.")]
internal sealed class ContextCheck<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler, TContext>(IServiceCollection services)
    where TContext : DbContext
{
    /// <summary>The last registration of each service, which is the one that applies.</summary>
    private readonly Dictionary<Type, ServiceDescriptor> _applied = services.Where(static one => !one.IsKeyedService).Reverse().DistinctBy(static one => one.ServiceType)
        .ToDictionary(static one => one.ServiceType);

    private static string Context => typeof(TContext).Name;

    public void ThrowIfUnsafe()
    {
        if (FindProblem() is { } problem)
        {
            throw new InvalidOperationException($"The transactional consumer {typeof(THandler).Name} must use the {Context} of its scope, but {problem}.");
        }
    }

    private static IEnumerable<Type> ParametersOf([DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] Type? type)
        => (type?.GetConstructors() ?? []).SelectMany(static constructor => constructor.GetParameters()).Select(static parameter => parameter.ParameterType);

    private ServiceDescriptor? RegistrationOf(Type service)
        => _applied.GetValueOrDefault(service) ?? (service.IsGenericType ? _applied.GetValueOrDefault(service.GetGenericTypeDefinition()) : null);

    private bool IsContext(Type service) => service == typeof(TContext) || (service.IsAssignableFrom(typeof(TContext)) && RegistrationOf(service)?.Lifetime == ServiceLifetime.Scoped);

    /// <summary>What a factory asks for cannot be seen.</summary>
    private IEnumerable<Type> DirectNeedsOf(Type service)
        => ParametersOf(RegistrationOf(service)?.ImplementationType).Select(need => need.IsGenericParameter ? service.GetGenericArguments()[need.GenericParameterPosition] : need);

    /// <summary>Returns some services and all that their constructors lead to, the nearest first.</summary>
    private List<Type> NeedsOf(IEnumerable<Type> first)
    {
        var all = first.ToList();
        for (var index = 0; index < all.Count; index++)
        {
            all.AddRange([.. DirectNeedsOf(all[index]).Except(all)]);
        }

        return all;
    }

    private string? FindProblem()
    {
        if (_applied.GetValueOrDefault(typeof(THandler)) is { Lifetime: ServiceLifetime.Singleton })
        {
            return $"{typeof(THandler).Name} is registered as Singleton. Remove that registration";
        }

        var singletons = NeedsOf(ParametersOf(typeof(THandler))).Where(service => RegistrationOf(service)?.Lifetime == ServiceLifetime.Singleton);
        if (singletons.FirstOrDefault(singleton => NeedsOf(DirectNeedsOf(singleton)).Exists(IsContext)) is { } holder)
        {
            return $"{holder.ShortDisplayName()} is registered as Singleton, and keeps its own {Context}. Make it Scoped";
        }

        // Another container may have the context.
        if (!_applied.TryGetValue(typeof(TContext), out var context))
        {
            return null;
        }

        if (context.Lifetime != ServiceLifetime.Scoped)
        {
            return $"{Context} is registered as {context.Lifetime}. Make it Scoped";
        }

        // With AddDbContext<TService, TContext>, the context forwards to TService, which is a type argument of its factory.
        var factory = context.ImplementationFactory?.Method;
        var forwards = factory?.Module == typeof(DbContext).Module && !_applied.ContainsKey(typeof(IScopedDbContextLease<TContext>));
        Type[] own = forwards ? factory!.DeclaringType!.GenericTypeArguments : [typeof(TContext)];
        var implementation = context.ImplementationType ?? typeof(TContext);
        return _applied.Values.FirstOrDefault(one => one.ImplementationType == implementation && !own.Contains(one.ServiceType)) is { ServiceType.Name: var other }
            ? $"{other} is registered with its own instance of {implementation.Name}. Use AddScoped<{other}>(services => services.GetRequiredService<{implementation.Name}>())"
            : null;
    }
}
