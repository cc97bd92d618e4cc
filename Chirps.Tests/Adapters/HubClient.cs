using System.Threading.Channels;
using Chirps.Tests.Quic;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Adapters;

/// <summary>A real client of a hub, which collects the texts of the method <see cref="Method"/>.</summary>
internal sealed class HubClient(HubConnection connection) : IAsyncDisposable
{
    public const string Method = "text";

    private readonly Channel<string> _texts = Channel.CreateUnbounded<string>();

    public HubConnection Connection => connection;

    public string Id { get; private set; } = "";

    public static async Task<HubClient> ConnectAsync(WebMesh mesh, int node, string path = "/room", bool usesMessagePack = false)
    {
        using var http = mesh.Nodes.CreateClient(node);
        var builder = new HubConnectionBuilder().WithUrl(new Uri(http.BaseAddress!, path), HttpTransportType.WebSockets, static options =>
        {
            options.SkipNegotiation = true;
            options.WebSocketConfiguration = static socket => socket.Proxy = null;
        });
        var client = new HubClient((usesMessagePack ? builder.AddMessagePackProtocol() : builder).Build());
        client.Connection.On<string>(Method, text => { client._texts.Writer.TryWrite(text); });
        await client.Connection.StartAsync();
        client.Id = await client.Connection.InvokeAsync<string>(nameof(RoomHub.Id));
        return client;
    }

    public Task<string> NextAsync() => _texts.Reader.ReadAsync().AsTask().WaitAsync(Expect.WaitTimeout);

    /// <summary>Returns all that a sender has sent here so far, separated by spaces. A last message marks the end.</summary>
    public async Task<string> ReceivedFromAsync(IHubClients sender)
    {
        await sender.Client(Id).SendAsync(Method, "end");
        var texts = new List<string>();
        for (var text = await NextAsync(); text != "end"; text = await NextAsync())
        {
            texts.Add(text);
        }

        return string.Join(' ', texts);
    }

    /// <summary>Asks this client for a result that it never gives, and returns the call once the client has it.</summary>
    public async Task<Task> AskInVainAsync(IHubClients caller, CancellationToken cancellationToken = default)
    {
        var asked = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        connection.On("never", () =>
        {
            asked.SetResult(true);
            return new TaskCompletionSource<int>().Task;
        });
        var call = caller.Client(Id).InvokeAsync<int>("never", cancellationToken);
        await Expect.Event(asked, "the client is asked");
        return call.WaitAsync(Expect.WaitTimeout, CancellationToken.None);
    }

    public ValueTask DisposeAsync() => connection.DisposeAsync();
}
