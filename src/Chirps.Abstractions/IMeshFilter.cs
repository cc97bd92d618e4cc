namespace Chirps;

/// <summary>A class that runs around each call of a handler class. Register it with <c>AddMeshFilter</c>. It is created in the scope of the call, before the handler.</summary>
public interface IMeshFilter
{
    /// <summary>Runs around one attempt to handle a message or a request. An exception counts as one of the handler.</summary>
    /// <param name="message">The message with its metadata.</param>
    /// <param name="handle">
    /// Runs the later filters and the handler. It can be called once. Without the call, a message counts as handled, and a request fails.
    /// </param>
    /// <param name="cancellationToken">The token of the handler.</param>
    ValueTask InvokeAsync<T>(MeshMessage<T> message, Func<ValueTask> handle, CancellationToken cancellationToken);
}
