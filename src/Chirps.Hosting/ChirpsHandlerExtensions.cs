using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Chirps.Hosting;

/// <summary>Adds classes that handle messages and requests to a host with <c>AddChirps</c>, with or without Orleans.</summary>
/// <remarks>
/// Each message gets a new scope of services, and a new instance of the class unless you have registered it yourself. Topics are subscribed when the node starts.
/// A class begins to run when the hosted services that were added before it have started. When the host begins to stop, the class takes no more messages from other nodes,
/// and finishes those that have arrived before these services stop.
/// </remarks>
public static class ChirpsHandlerExtensions
{
    private const DynamicallyAccessedMemberTypes Constructors = DynamicallyAccessedMemberTypes.PublicConstructors;

    /// <summary>Handles the messages of a topic that reach this node, like <see cref="IMesh.Subscribe"/>.</summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="topic">The topic: 1 to 255 bytes of UTF-8.</param>
    /// <param name="options">Options of the subscription; <see langword="null"/> for the defaults.</param>
    public static IServiceCollection AddSubscriber<T, [DynamicallyAccessedMembers(Constructors)] THandler>(
        this IServiceCollection services, string topic, SubscribeOptions? options = null)
        where THandler : class, IMeshHandler<T>
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        return AddFiltered<THandler>(services, innermost: null, (provider, mesh) =>
        {
            mesh.Usage.AddClass(typeof(THandler), topic);
            return mesh.CreateSubscriber<T>(topic, new ScopedCalls(provider, topic).HandleAsync<T, THandler>, options, isClass: true);
        });
    }

    /// <summary>Handles messages of a durable channel as a member of a consumer group, like <see cref="IMesh.Consume"/>.</summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="channel">The channel, which is created if it does not exist.</param>
    /// <param name="group">The name of the consumer group.</param>
    /// <param name="options">Options of the consumer; <see langword="null"/> for the defaults.</param>
    public static IServiceCollection AddConsumer<T, [DynamicallyAccessedMembers(Constructors)] THandler>(
        this IServiceCollection services, string channel, string group, ConsumeOptions? options = null)
        where THandler : class, IMeshHandler<T>
        => AddGroupMember<T, THandler>(services, channel, group, options, innermost: null);

    /// <summary>The same with a filter for this consumer alone, which runs after those of <see cref="AddMeshFilter"/>.</summary>
    /// <inheritdoc cref="AddConsumer{T, THandler}" path="/param" />
    public static IServiceCollection AddConsumer<T, [DynamicallyAccessedMembers(Constructors)] THandler, [DynamicallyAccessedMembers(Constructors)] TFilter>(
        this IServiceCollection services, string channel, string group, ConsumeOptions? options = null)
        where THandler : class, IMeshHandler<T>
        where TFilter : class, IMeshFilter
    {
        AddGroupMember<T, THandler>(services, channel, group, options, typeof(TFilter)).TryAddScoped<TFilter>();
        return services;
    }

    /// <summary>Answers the requests of a topic, like <see cref="IMesh.Respond"/>.</summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="topic">The topic: 1 to 200 bytes of UTF-8.</param>
    /// <param name="options">Options of the handler; <see langword="null"/> for the defaults.</param>
    public static IServiceCollection AddResponder<TRequest, TReply, [DynamicallyAccessedMembers(Constructors)] THandler>(
        this IServiceCollection services, string topic, SubscribeOptions? options = null)
        where THandler : class, IMeshResponder<TRequest, TReply>
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        return AddFiltered<THandler>(services, innermost: null, (provider, mesh)
            => mesh.CreateResponder<TRequest, EncodedValue?>(topic, new ScopedCalls(provider, topic).RespondAsync<TRequest, TReply, THandler>, static reply => reply, options));
    }

    /// <summary>Runs a filter around every class of <c>AddSubscriber</c>, <c>AddResponder</c> and <c>AddConsumer</c>. Delegates and grains are not filtered.</summary>
    /// <remarks>Filters run in the order in which they were added, so the first one is the outermost. A repeated call for one class has no effect.</remarks>
    /// <param name="services">The services of the host.</param>
    public static IServiceCollection AddMeshFilter<[DynamicallyAccessedMembers(Constructors)] TFilter>(this IServiceCollection services)
        where TFilter : class, IMeshFilter
    {
        ArgumentNullException.ThrowIfNull(services);
        services.TryAddScoped<TFilter>();
        var filter = new FilterClass(typeof(TFilter));
        var isKnown = services.Any(service => service.ServiceType == typeof(FilterClass) && filter.Equals(service.ImplementationInstance));
        return isKnown ? services : services.AddSingleton(filter);
    }

    private static IServiceCollection AddGroupMember<T, [DynamicallyAccessedMembers(Constructors)] THandler>(
        IServiceCollection services, string channel, string group, ConsumeOptions? options, Type? innermost)
        where THandler : class, IMeshHandler<T>
    {
        ArgumentException.ThrowIfNullOrEmpty(channel);
        ArgumentException.ThrowIfNullOrEmpty(group);
        return AddFiltered<THandler>(services, innermost, (provider, mesh)
            => mesh.CreateConsumer<T>(channel, group, new ScopedCalls(provider, channel, innermost).HandleAsync<T, THandler>, options));
    }

    private static IServiceCollection AddFiltered<[DynamicallyAccessedMembers(Constructors)] THandler>(
        IServiceCollection services, Type? innermost, Func<IServiceProvider, Mesh, IHandler> create)
        where THandler : class
        => HandlerClass.Add<THandler>(services, create, filters: provider => FilterClass.AllOf(provider, innermost));
}
