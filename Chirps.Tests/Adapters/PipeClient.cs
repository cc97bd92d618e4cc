using System.Buffers;
using System.IO.Pipelines;
using System.Text.Json;
using Chirps.Tests.Quic;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Tests.Adapters;

/// <summary>A connection without a socket's buffers: every write to it waits until the test reads.</summary>
internal sealed class PipeClient : IDuplexPipe, IAsyncDisposable
{
    private const byte RecordSeparator = 0x1e;

    private readonly Pipe _pipe = new(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1, useSynchronizationContext: false));
    private readonly HubLifetimeManager<RoomHub> _manager;

    private PipeClient(HubLifetimeManager<RoomHub> manager)
    {
        _manager = manager;
        Connection = new HubConnectionContext(new DefaultConnectionContext(Id, this, this), new HubConnectionContextOptions(), NullLoggerFactory.Instance) { Protocol = new JsonHubProtocol() };
    }

    public string Id { get; } = Guid.NewGuid().ToString();

    public HubConnectionContext Connection { get; }

    public PipeReader Input { get; } = new Pipe().Reader;

    public PipeWriter Output => _pipe.Writer;

    public static async Task<PipeClient> ConnectAsync(HubLifetimeManager<RoomHub> manager)
    {
        var client = new PipeClient(manager);
        await manager.OnConnectedAsync(client.Connection);
        return client;
    }

    public async Task<JsonElement> NextAsync()
    {
        var buffer = (await _pipe.Reader.ReadAsync().AsTask().WaitAsync(Expect.WaitTimeout)).Buffer;
        var message = buffer.Slice(0, buffer.PositionOf(RecordSeparator)!.Value).ToArray();
        _pipe.Reader.AdvanceTo(buffer.GetPosition(message.Length + 1));
        return JsonSerializer.Deserialize<JsonElement>(message);
    }

    public async ValueTask DisposeAsync() => await _manager.OnDisconnectedAsync(Connection);
}
