using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Hosting;

/// <summary>Calls handler classes, each time in a new scope of services.</summary>
internal sealed class ScopedCalls(IServiceProvider services, string topic)
{
    private readonly IServiceScopeFactory _scopes = services.GetRequiredService<IServiceScopeFactory>();
    private readonly MessageValues _values = services.GetRequiredService<MessageValues>();

    public async ValueTask HandleAsync<T, THandler>(T value, MeshMessage<T> message, CancellationToken cancellationToken)
        where THandler : IMeshHandler<T>
    {
        var scope = _scopes.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            await scope.ServiceProvider.GetRequiredService<THandler>().HandleAsync(value, message, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Serializes the reply within the scope, because it may be a lazy query, or memory that a scoped service owns.</summary>
    public async ValueTask<EncodedValue?> RespondAsync<TRequest, TReply, THandler>(TRequest request, MeshMessage<TRequest> message, CancellationToken cancellationToken)
        where THandler : IMeshResponder<TRequest, TReply>
    {
        var scope = _scopes.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            var reply = await scope.ServiceProvider.GetRequiredService<THandler>().RespondAsync(request, message, cancellationToken).ConfigureAwait(false);
            return _values.WriteReply(topic, reply)?.Owned();
        }
    }
}
