using Microsoft.Extensions.Logging;

namespace Chirps.Hosting;

/// <summary>Limits how long a handler takes for a message or a request.</summary>
internal static class HandlerTimeout
{
    /// <summary>The longest time that a timer can measure. Longer limits have no effect.</summary>
    private static readonly TimeSpan _longest = TimeSpan.FromMilliseconds(int.MaxValue);

    /// <summary>Converts .NET's value for no limit to one that can be compared.</summary>
    public static TimeSpan OrForever(TimeSpan limit) => limit == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : limit;

    /// <summary>Calls a handler, and cancels its token after the limit.</summary>
    /// <exception cref="TimeoutException">The handler stopped for that reason.</exception>
    public static ValueTask CallAsync<T>(Func<T, MeshMessage<T>, CancellationToken, ValueTask> handler, MeshMessage<T> message, TimeSpan? limit, ILogger log, CancellationToken cancellationToken)
        => limit < _longest ? LimitMessageAsync(handler, message, limit.Value, log, cancellationToken) : handler(message.Value, message, cancellationToken);

    /// <summary>The same for a responder.</summary>
    public static ValueTask<TReply> CallAsync<T, TReply>(
        Func<T, MeshMessage<T>, CancellationToken, ValueTask<TReply>> handler, MeshMessage<T> message, TimeSpan? limit, ILogger log, CancellationToken cancellationToken)
        => limit < _longest ? LimitAsync(handler, message, limit.Value, log, cancellationToken) : handler(message.Value, message, cancellationToken);

    private static async ValueTask LimitMessageAsync<T>(
        Func<T, MeshMessage<T>, CancellationToken, ValueTask> handler, MeshMessage<T> message, TimeSpan limit, ILogger log, CancellationToken cancellationToken)
    {
        await LimitAsync(HandleAsync, message, limit, log, cancellationToken).ConfigureAwait(false);

        async ValueTask<bool> HandleAsync(T value, MeshMessage<T> same, CancellationToken limited)
        {
            await handler(value, same, limited).ConfigureAwait(false);
            return true;
        }
    }

    private static async ValueTask<TResult> LimitAsync<T, TResult>(
        Func<T, MeshMessage<T>, CancellationToken, ValueTask<TResult>> handler, MeshMessage<T> message, TimeSpan limit, ILogger log, CancellationToken cancellationToken)
    {
        var limited = new CancellationTokenSource();
        try
        {
            using var link = limited.CancelGuardedWith(log, cancellationToken);
            using var timer = limited.CancelGuardedAfter(limit, log);
            return await handler(message.Value, message, limited.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException exception) when (limited.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw new TimeoutException($"The handler did not finish within {limit}.", exception);
        }
        finally
        {
            limited.DisposeUnlessCanceled();
        }
    }
}
