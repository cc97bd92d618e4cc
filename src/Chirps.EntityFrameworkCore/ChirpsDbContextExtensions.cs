using Chirps.Postgres;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.EntityFrameworkCore;

/// <summary>Publishes messages together with the changes of a <see cref="DbContext"/>. The channels must be in its database.</summary>
public static class ChirpsDbContextExtensions
{
    /// <summary>Enables <see cref="Publish"/> for a context. The model stays the same, and creating a context does not start the node.</summary>
    /// <param name="builder">The options of the context.</param>
    /// <param name="services">The services of a host with <c>AddChirps</c>, as <c>AddDbContext</c> passes them.</param>
    public static DbContextOptionsBuilder UseChirps(this DbContextOptionsBuilder builder, IServiceProvider services)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(services);
        return PublishingStateManager.AddTo(builder).UseApplicationServiceProvider(services).AddInterceptors(CommitResults.Instance);
    }

    /// <inheritdoc cref="UseChirps(DbContextOptionsBuilder, IServiceProvider)" />
    public static DbContextOptionsBuilder<TContext> UseChirps<TContext>(this DbContextOptionsBuilder<TContext> builder, IServiceProvider services)
        where TContext : DbContext
        => (DbContextOptionsBuilder<TContext>)UseChirps((DbContextOptionsBuilder)builder, services);

    /// <summary>Adds a message that the next <c>SaveChanges</c> writes in its transaction, after the rows. Its value, headers and id are taken now.</summary>
    /// <remarks>
    /// An unsaved message behaves like an added entity: a failed save keeps it, and <c>ChangeTracker.Clear()</c> drops it.
    /// If an execution strategy repeats a block, a message of the new attempt replaces the one with the same id or content.
    /// </remarks>
    /// <param name="context">A context with <c>UseChirps</c>.</param>
    /// <param name="channel">The channel. It is created if it does not exist.</param>
    /// <param name="message">The message.</param>
    /// <param name="options">Its key, id and headers. The deadline has no effect.</param>
    /// <returns>The id of the message.</returns>
    /// <exception cref="ArgumentException">A name is not valid, or the message is too large.</exception>
    /// <exception cref="InvalidOperationException">The context lacks <c>UseChirps</c>, or the channels are not in PostgreSQL.</exception>
    public static Guid Publish<T>(this DbContext context, string channel, T message, SendOptions? options = null)
        => MessagesOf(context).Add(channel, MeshOf(context).Prepare(channel, message, options), options?.MessageId);

    /// <summary>Adds a delayed message, as <see cref="Publish"/> adds an ordinary one. See <see cref="IMesh.PublishAtAsync"/>.</summary>
    /// <returns>The handle, whose id the same save can store in a row.</returns>
    /// <exception cref="ArgumentException">A name is not valid, the message is too large, or the time is too far ahead.</exception>
    /// <exception cref="InvalidOperationException">The context lacks <c>UseChirps</c>, or the channels are not in PostgreSQL.</exception>
    public static DelayedMessage PublishAt<T>(this DbContext context, string channel, T message, DateTimeOffset dueAt, SendOptions? options = null)
    {
        var (unsaved, delayed) = (MessagesOf(context), MeshOf(context).PrepareAt(channel, message, dueAt, options));
        while (unsaved.HasCanceled(delayed.Id))
        {
            // A chosen id gives the same handle again, which stays canceled. The time is a part of the handle.
            dueAt = dueAt.AddMilliseconds(1);
            delayed = MeshOf(context).PrepareAt(channel, message, dueAt, options);
        }

        Array.ForEach(unsaved.FindReplacedBy(delayed, options?.MessageId), id => context.CancelDelayed(new DelayedMessage(id)));
        return new DelayedMessage(unsaved.Add(channel, delayed, options?.MessageId));
    }

    /// <summary>Cancels a delayed message with the next <c>SaveChanges</c>. If that commits before the message is due, it is never published.</summary>
    /// <exception cref="ArgumentException">The id is not that of a delayed message.</exception>
    /// <exception cref="InvalidOperationException">The context lacks <c>UseChirps</c>, or the channels are not in PostgreSQL.</exception>
    public static void CancelDelayed(this DbContext context, DelayedMessage message)
    {
        ArgumentNullException.ThrowIfNull(message);
        MessagesOf(context).Add($"{message.Id}", MeshOf(context).PrepareCancellation(message), chosenId: message.Id); // it may be repeated, and replaces no other one
    }

    private static UnsavedMessages MessagesOf(DbContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        return PublishingStateManager.MessagesOf(context) ?? throw new InvalidOperationException($"{context.GetType().Name} cannot publish. Add UseChirps(services) to its options.");
    }

    private static IMesh MeshOf(DbContext context)
    {
        var services = context.GetService<IDbContextOptions>().FindExtension<CoreOptionsExtension>()?.ApplicationServiceProvider;
        return services?.GetService<IMesh>() ?? throw new InvalidOperationException("Publish needs a mesh node. Call AddChirps, too.");
    }
}
