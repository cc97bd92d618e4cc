using System.Diagnostics.CodeAnalysis;
using Chirps.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.EntityFrameworkCore;

/// <summary>Adds consumers whose work takes effect once.</summary>
public static class TransactionalConsumerExtensions
{
    /// <summary>
    /// Like <c>AddConsumer</c>, but each attempt begins a transaction of the scope's context, marks the message, runs the handler, saves and commits.
    /// A repeated message does not reach the handler while its mark is kept (<c>Backends:Postgres:KeepHandled</c>).
    /// </summary>
    /// <remarks>
    /// The group retries a failed attempt, with a new context; the execution strategy does not.
    /// The host does not start unless its channels are in PostgreSQL, and each scope has exactly one instance of the context.
    /// </remarks>
    /// <param name="services">The services of the host.</param>
    /// <param name="channel">The channel, which is created if it does not exist.</param>
    /// <param name="group">The name of the consumer group.</param>
    /// <param name="options">Options of the consumer; <see langword="null"/> for the defaults.</param>
    public static IServiceCollection AddTransactionalConsumer<T, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler, TContext>(
        this IServiceCollection services, string channel, string group, ConsumeOptions? options = null)
        where THandler : class, IMeshHandler<T>
        where TContext : DbContext
    {
        // A host creates all its hosted services before any handler runs.
        services.AddSingleton<IHostedService>(provider =>
        {
            new ContextCheck<THandler, TContext>(services).ThrowIfUnsafe();
            return new StoreCheck(provider);
        });
        return services.AddConsumer<T, THandler, TransactionFilter<TContext>>(channel, group, options);
    }
}
