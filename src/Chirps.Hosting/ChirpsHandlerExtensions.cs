using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;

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
        return HandlerClass.Add<THandler>(services, (provider, mesh) =>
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
    {
        ArgumentException.ThrowIfNullOrEmpty(channel);
        ArgumentException.ThrowIfNullOrEmpty(group);
        return HandlerClass.Add<THandler>(services, (provider, mesh) => mesh.CreateConsumer<T>(channel, group, new ScopedCalls(provider, channel).HandleAsync<T, THandler>, options));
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
        return HandlerClass.Add<THandler>(services, (provider, mesh)
            => mesh.CreateResponder<TRequest, EncodedValue?>(topic, new ScopedCalls(provider, topic).RespondAsync<TRequest, TReply, THandler>, static reply => reply, options));
    }
}
