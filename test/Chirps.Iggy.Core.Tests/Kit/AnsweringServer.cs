using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Tests.Iggy.Client;

/// <summary>A server on loopback that accepts every login and answers each request with recorded or documented responses of a real server.</summary>
internal sealed class AnsweringServer : IAsyncDisposable
{
    private readonly ScriptedServer _server;
    private readonly Func<ReceivedRequest, (IggyStatus Status, byte[] Payload)> _answer;
    private readonly Func<byte[]>? _cluster;
    private readonly Task _serving;
    private readonly List<Task> _connections = [];

    /// <param name="dialect">The dialect of the server.</param>
    /// <param name="answer">Returns the status and payload of each response. Called for one request at a time.</param>
    /// <param name="cluster">Returns the list of servers after a login; <see langword="null"/> for a server that has none.</param>
    public AnsweringServer(IIggyDialect dialect, Func<ReceivedRequest, (IggyStatus Status, byte[] Payload)> answer, Func<byte[]>? cluster = null)
    {
        _server = new ScriptedServer(dialect);
        _answer = answer;
        _cluster = cluster;
        _serving = Task.Run(AcceptAsync);
    }

    public int Port => _server.Options.Port;

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        await _serving;
        await Task.WhenAll(_connections);
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                _connections.Add(ServeAsync(await _server.AcceptAsync()));
            }
        }
        catch (Exception exception) when (exception is System.Net.Sockets.SocketException or ObjectDisposedException or OperationCanceledException)
        {
            // The test has ended.
        }
    }

    private async Task ServeAsync(ScriptedPeer peer)
    {
        try
        {
            await peer.LogInAsync(_cluster?.Invoke());
            while (true)
            {
                var request = await peer.ReceiveAsync();
                (IggyStatus Status, byte[] Payload) answer;
                lock (_server)
                {
                    answer = _answer(request);
                }

                await peer.AnswerAsync(request, answer.Status, answer.Payload.Length == 0 ? null : buffer => buffer.WriteBytes(answer.Payload));
            }
        }
        catch (Exception exception) when (exception is IOException or ObjectDisposedException or OperationCanceledException)
        {
            // The client has closed the connection.
        }
    }
}
