using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Faults.Workloads;

/// <summary>
/// Each process has one SignalR client. It sends to all clients in turn as a group, as a user and as all, and asks each for a result.
/// The client reads a pipe instead of a socket, so that only the backplane can lose a message.
/// </summary>
public sealed class HubWorkload(Worker worker, IMesh mesh, HubLifetimeManager<Hub> hub) : Workload(worker, mesh), IInvocationBinder, IDuplexPipe
{
    /// <summary>The name of the group, the user and the method, and of the key-value with the id of a node's connection.</summary>
    private const string Name = "hub";

    private readonly Pipe _toClient = new();
    private readonly JsonHubProtocol _protocol = new();
    private long _number;

    public PipeReader Input { get; } = new Pipe().Reader;

    public PipeWriter Output => _toClient.Writer;

    public IReadOnlyList<Type> GetParameterTypes(string methodName) => [typeof(string), typeof(long)];

    public Type GetReturnType(string invocationId) => throw new NotSupportedException();

    public Type GetStreamItemType(string streamId) => throw new NotSupportedException();

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await ConnectAsync().WaitAsync(Worker.LoadEnded).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(RepeatAsync(SendNextAsync), SendAsync(Flow.HubResult, () => Peers().Where(node => ConnectionOf(node) is not null), AskAsync));
    }

    private async Task ConnectAsync()
    {
        await Mesh.Joined;
        var transport = new DefaultConnectionContext(Worker.Name, this, this);
        await hub.OnConnectedAsync(new HubConnectionContext(transport, new HubConnectionContextOptions(), NullLoggerFactory.Instance) { Protocol = _protocol, UserIdentifier = Name });
        await hub.AddToGroupAsync(Worker.Name, Name);
        _ = ReadAsync();
        await Mesh.SetStateAsync(Name, Worker.Name);
    }

    private string? ConnectionOf(string node) => Mesh.TryGetState<string>(new NodeId(node), Name, out var id) ? id : null;

    private Task SendNextAsync() => Task.WhenAll(
        hub.SendGroupAsync(Name, Name, [Worker.Name, ++_number]),
        hub.SendUserAsync(Name, Name, [Worker.Name, ++_number]),
        hub.SendAllAsync(Name, [Worker.Name, ++_number]));

    private async Task<(Outcome, string)> AskAsync(Note note)
    {
        var result = await hub.InvokeConnectionAsync<long>(ConnectionOf(note.Key)!, Name, [note.Sender, note.Number], CancellationToken.None);
        return (result == note.Number ? Outcome.Confirmed : Outcome.Wrong, "");
    }

    private async Task ReadAsync()
    {
        while (true)
        {
            var bytes = (await _toClient.Reader.ReadAsync()).Buffer;
            while (_protocol.TryParseMessage(ref bytes, this, out var message))
            {
                await HandleAsync((InvocationMessage)message);
            }

            _toClient.Reader.AdvanceTo(bytes.Start, bytes.End);
        }
    }

    private Task HandleAsync(InvocationMessage message)
    {
        var (sender, number) = ((string)message.Arguments[0]!, (long)message.Arguments[1]!);
        if (message.InvocationId is { } id)
        {
            return hub.SetConnectionResultAsync(Worker.Name, CompletionMessage.WithResult(id, number));
        }

        Worker.Record(new HubReceived(sender, number));
        return Task.CompletedTask;
    }
}
