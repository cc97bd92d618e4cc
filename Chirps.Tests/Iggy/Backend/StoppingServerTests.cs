using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Iggy.Protocol.Records;
using Chirps.Node;
using Chirps.Tests.Iggy.Client;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>A node whose configured server is shutting down: it still answers, but refuses new messages.</summary>
public sealed class StoppingServerTests : IAsyncLifetime
{
    private readonly DurableMesh _mesh = new();
    private readonly ScriptedServer _server = new();
    private readonly CancellationTokenSource _stop = new();
    private Task _serving = Task.CompletedTask;
    private volatile IggyStatus _answer = IggyStatus.Ok;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _mesh.DisposeAsync();
        await _server.DisposeAsync();
        await _serving;
        _stop.Dispose();
    }

    [Theory]
    [InlineData(IggyStatus.Disconnected, Outcome.Queued)]
    [InlineData(IggyStatus.TransientNotAccepted, Outcome.Queued)]
    [InlineData(IggyStatus.PayloadTooBig, Outcome.Rejected)]
    [Expects(LogEvent.MessagesRejected)]
    public async Task Messages_that_it_may_accept_later_are_queued_and_others_are_rejected(IggyStatus status, Outcome expected)
    {
        _serving = ServeAsync();
        var options = _mesh.Options("a");
        options.Backends.Iggy.Url = $"iggy://iggy:secret@127.0.0.1:{_server.Options.Port}?dialect=classic";
        var node = await _mesh.StartAsync(options);
        await MeshFixture.Eventually("the server is reached", () => _mesh.Link(node).IsConnected);
        Assert.Equal(Outcome.Persisted, (await node.BroadcastAsync("x"u8.ToArray(), Profile.Durable, "t")).Stored!.Value.Outcome);

        _answer = status;

        Assert.Equal(expected, (await node.BroadcastAsync("x"u8.ToArray(), Profile.Durable, "t")).Stored!.Value.Outcome);
    }

    /// <summary>Answers as a server with empty channels of one partition.</summary>
    private async Task ServeAsync()
    {
        try
        {
            var peer = await _server.AcceptLoginAsync();
            while (true)
            {
                var request = await peer.ReceiveAsync();
                var status = request.Head.Command == IggyCommand.SendMessages ? _answer : IggyStatus.Ok;
                await peer.AnswerAsync(request, status, request.Head.Command switch
                {
                    IggyCommand.GetTopic => WriteTopic,
                    IggyCommand.PollMessages => buffer => new PollReplyWriter(buffer, MessageLayout.Classic, 0, 0).Finish(),
                    _ => null,
                });
            }
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The node has ended.
        }
    }

    private void WriteTopic(WireBuffer buffer)
    {
        _server.Dialect.Bodies.WriteTopicRecord(buffer, new TopicInfo(0, 0, 1, TopicSettings.Default, 0, 0, "c"));
        new PartitionInfo(0, 0, 1, 0, 0, 0).Write(buffer);
    }
}
