using System.Collections.Concurrent;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace Chirps.SignalR.Local;

/// <summary>The results that clients of this instance have been asked for. Thread-safe.</summary>
internal sealed class ClientResults
{
    private readonly ConcurrentDictionary<string, Awaited> _awaited = new(StringComparer.Ordinal);

    /// <summary>Writes an invocation at once, and waits for the client's answer.</summary>
    /// <exception cref="IOException">The client has disconnected, or cannot read the invocation.</exception>
    public async Task<CompletionMessage> InvokeAsync(LocalClient client, string invocationId, SerializedMessage[] invocation, Type type, CancellationToken cancellationToken)
    {
        var connection = client.Connection;
        var awaited = new Awaited(connection.ConnectionId, type);
        _awaited[invocationId] = awaited;
        try
        {
            if (!client.TryWrite(new ClientMessage(invocation)))
            {
                throw new IOException($"Connection '{connection.ConnectionId}' uses the hub protocol '{connection.Protocol.Name}', which the caller does not have.");
            }

            using var disconnected = connection.ConnectionAborted.Register(() => awaited.TrySetException(new IOException($"Connection '{connection.ConnectionId}' disconnected.")));
            return await awaited.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            _awaited.TryRemove(invocationId, out _);
        }
    }

    public Type? TypeOf(string invocationId) => _awaited.GetValueOrDefault(invocationId)?.Type;

    public void Cancel(string invocationId) => _awaited.GetValueOrDefault(invocationId)?.TrySetCanceled();

    /// <summary>Takes the answer of a client. A late one is ignored.</summary>
    /// <exception cref="InvalidOperationException">Another client was asked.</exception>
    public void Complete(string connectionId, CompletionMessage result)
    {
        if (!_awaited.TryGetValue(result.InvocationId!, out var awaited))
        {
            return;
        }

        if (awaited.ConnectionId != connectionId)
        {
            throw new InvalidOperationException($"Connection '{connectionId}' has answered the invocation '{result.InvocationId}' of another connection.");
        }

        awaited.TrySetResult(result);
    }

    private sealed class Awaited(string connectionId, Type type) : TaskCompletionSource<CompletionMessage>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public string ConnectionId => connectionId;

        public Type Type => type;
    }
}
