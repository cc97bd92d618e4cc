using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Hosting;

/// <summary>Calls handler classes, each time in a new scope of services.</summary>
/// <param name="services">The services of the host.</param>
/// <param name="topic">The topic or channel.</param>
/// <param name="innermost">A filter that runs after those of the host.</param>
internal sealed class ScopedCalls(IServiceProvider services, string topic, Type? innermost = null)
{
    private readonly Type[] _filters = FilterClass.AllOf(services, innermost);
    private readonly IServiceScopeFactory _scopes = services.GetRequiredService<IServiceScopeFactory>();
    private readonly MessageValues _values = services.GetRequiredService<MessageValues>();

    public async ValueTask HandleAsync<T, THandler>(T value, MeshMessage<T> message, CancellationToken cancellationToken)
        where THandler : IMeshHandler<T>
    {
        var scope = _scopes.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            var handling = _filters.Length == 0
                ? scope.ServiceProvider.GetRequiredService<THandler>().HandleAsync(value, message, cancellationToken)
                : HandleFilteredAsync<T, THandler>(scope.ServiceProvider, message, cancellationToken);
            await handling.ConfigureAwait(false);
        }
    }

    /// <summary>Serializes the reply within the scope, because it may be a lazy query, or memory that a scoped service owns.</summary>
    public async ValueTask<EncodedValue?> RespondAsync<TRequest, TReply, THandler>(TRequest request, MeshMessage<TRequest> message, CancellationToken cancellationToken)
        where THandler : IMeshResponder<TRequest, TReply>
    {
        var scope = _scopes.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            if (_filters.Length > 0)
            {
                return await RespondFilteredAsync<TRequest, TReply, THandler>(scope.ServiceProvider, message, cancellationToken).ConfigureAwait(false);
            }

            return Encode(await scope.ServiceProvider.GetRequiredService<THandler>().RespondAsync(request, message, cancellationToken).ConfigureAwait(false));
        }
    }

    private ValueTask HandleFilteredAsync<T, THandler>(IServiceProvider scope, MeshMessage<T> message, CancellationToken cancellationToken)
        where THandler : IMeshHandler<T>
    {
        return new FilteredCall<T>(_filters, scope, message, CallAsync, cancellationToken).RunAsync();

        ValueTask CallAsync() => scope.GetRequiredService<THandler>().HandleAsync(message.Value, message, cancellationToken);
    }

    private async ValueTask<EncodedValue?> RespondFilteredAsync<TRequest, TReply, THandler>(IServiceProvider scope, MeshMessage<TRequest> message, CancellationToken cancellationToken)
        where THandler : IMeshResponder<TRequest, TReply>
    {
        EncodedValue? reply = null;
        var hasReplied = false;
        await new FilteredCall<TRequest>(_filters, scope, message, CallAsync, cancellationToken).RunAsync().ConfigureAwait(false);
        return hasReplied ? reply : throw new InvalidOperationException("A filter has returned, but the responder has not replied.");

        async ValueTask CallAsync()
        {
            reply = Encode(await scope.GetRequiredService<THandler>().RespondAsync(message.Value, message, cancellationToken).ConfigureAwait(false));
            hasReplied = true;
        }
    }

    private EncodedValue? Encode<TReply>(TReply reply) => _values.WriteReply(topic, reply)?.Owned();
}
