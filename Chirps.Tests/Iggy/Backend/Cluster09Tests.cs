using System.Collections.Concurrent;
using Chirps.Channels.Stores;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Iggy.Protocol.Records;
using Chirps.Tests.Iggy.Embedded;

namespace Chirps.Tests.Iggy.Client;

/// <summary>The client with three servers that answer as a cluster of Iggy 0.9.0-edge.5 did in a recording.</summary>
public sealed class Cluster09Tests : IAsyncLifetime
{
    private const int Primary = 0;

    /// <summary>The recorded list of servers, 9 s after the first leader was killed.</summary>
    private static readonly byte[] _recordedList = Convert.FromHexString(
        "0c000000696767792d636c757374657203000000020000006e30090000003132372e302e322e319a1f901fb80b9c1f0100020000006e31090000003132372e302e322e329a1f901fb80b9c1f0000"
        + "020000006e32090000003132372e302e322e339a1f901fb80b9c1f0100");

    /// <summary>The recorded answer of a primary to a send.</summary>
    private static readonly byte[] _recordedPlace = Convert.FromHexString("010000000000000000000000000000000100000000000000");

    private readonly AnsweringServer[] _servers;
    private readonly ConcurrentQueue<(int Server, IggyCommand Command)> _requests = new();
    private readonly IggyClient _client;
    private volatile int _leader = 1;
    private volatile bool _namesPrimary;
    private volatile int _stored;

    public Cluster09Tests()
    {
        _servers = [.. Enumerable.Range(0, 3).Select(server => new AnsweringServer(VsrDialect.Instance, request => Answer(server, request), List))];
        _client = new IggyClient(
            new IggyClientOptions
            {
                Port = _servers[2].Port,
                Password = "secret",
                Dialect = IggyDialect.Vsr,
                VsrProtocolVersion = VsrDialect.ProtocolVersion,
                HeartbeatInterval = Timeout.InfiniteTimeSpan,
            });
    }

    public Task InitializeAsync() => _client.ConnectAsync().AsTask();

    public async Task DisposeAsync()
    {
        await _client.DisposeAsync();
        foreach (var server in _servers)
        {
            await server.DisposeAsync();
        }
    }

    [Fact]
    public async Task APrimary_that_is_not_the_leader_is_found_and_then_gets_sends_and_polls()
    {
        await SendAsync();
        _requests.Clear();

        await SendAsync();
        await ServerKit.PollAsync(_client, PollingStrategy.First);

        Assert.Equal([(0, IggyCommand.SendMessages), (0, IggyCommand.PollMessages)], _requests);
    }

    [Fact]
    public async Task Release_0_9_0_names_thePrimary_before_the_first_poll()
    {
        _namesPrimary = true;

        await ServerKit.PollAsync(_client, PollingStrategy.First);

        Assert.Equal(0, Assert.Single(_requests, static request => request.Command == IggyCommand.PollMessages).Server);
    }

    [Fact]
    public async Task Changes_of_metadata_and_memberships_move_to_a_new_leader()
    {
        await _client.JoinGroupAsync("s", "t", "g");
        _leader = 2;

        await _client.DeleteTopicAsync("s", "other");
        _requests.Clear();
        await ServerKit.PollAsync(_client, IggyConsumer.Group("g"), PollingStrategy.First, 1, 0);

        Assert.Equal([(2, IggyCommand.JoinGroup), (2, IggyCommand.PollMessages)], _requests);
    }

    [Fact]
    public async Task A_reader_does_not_go_back_because_a_server_is_behind()
    {
        var (store, history) = (new IggyStore(_client, "s"), new ReadHistory("t", 0));
        _stored = 10;
        await store.CheckAsync(history, CancellationToken.None);
        (await store.ReadAsync(history, 0, 10, null, CancellationToken.None)).Messages!.Dispose();

        _stored = 7;
        var waiting = await Assert.ThrowsAsync<StoreException>(() => store.ReadAsync(history, 10, 10, null, CancellationToken.None));
        _stored = 10;

        Assert.Contains("may be behind", waiting.Message, StringComparison.Ordinal);
        Assert.Null(await store.CheckAsync(history, CancellationToken.None));
        Assert.Equal(10ul, (await store.ReadAsync(history, 10, 10, null, CancellationToken.None)).Next);
    }

    private static byte[] Encode(Action<WireBuffer> write)
    {
        using var buffer = new WireBuffer();
        write(buffer);
        return buffer.Span.ToArray();
    }

    private async Task SendAsync() => await _client.SendAsync("s", "t", Partitioning.To(0), ServerKit.Message(1));

    /// <summary>Returns the recorded servers with the addresses of this test.</summary>
    private ClusterNode[] Nodes()
    {
        var reader = new WireReader(_recordedList);
        Assert.True(Answers.Cluster(ref reader, VsrDialect.Instance.Bodies, out var recorded));
        return [.. recorded.Nodes.Select((node, index) => node with { Address = "127.0.0.1", TcpPort = (ushort)_servers[index].Port, Role = index == _leader ? (byte)0 : (byte)1 })];
    }

    private byte[] List() => Encode(buffer => new global::Chirps.Iggy.Protocol.Records.ClusterInfo("iggy-cluster", Nodes()).Write(buffer, VsrDialect.Instance.Bodies));

    private (IggyStatus, byte[]) Answer(int server, ReceivedRequest request)
    {
        var command = request.Head.Command;
        _requests.Enqueue((server, command));
        return command switch
        {
            IggyCommand.GetClusterMetadata => (IggyStatus.Ok, List()),
            IggyCommand.GetOffsetRoute => _namesPrimary ? (IggyStatus.Ok, [.. new byte[32], .. Encode(Nodes()[Primary].Write)]) : (IggyStatus.InvalidCommand, []),
            IggyCommand.SendMessages => server == Primary ? (IggyStatus.Ok, _recordedPlace) : (IggyStatus.TransientNotAccepted, []),
            IggyCommand.JoinGroup or IggyCommand.DeleteTopic => (server == _leader ? IggyStatus.Ok : IggyStatus.TransientNotAccepted, []),
            IggyCommand.PollMessages => (IggyStatus.Ok, Encode(buffer => WritePoll(buffer, request))),
            _ => (IggyStatus.Ok, []),
        };
    }

    private void WritePoll(WireBuffer buffer, ReceivedRequest request)
    {
        Assert.True(global::Chirps.Iggy.Protocol.Requests.PollRequest.TryRead(request.Body, VsrDialect.Instance.Bodies, out var poll));
        var writer = new PollReplyWriter(buffer, MessageLayout.Batches, 0, (ulong)Math.Max(0, _stored - 1));
        for (var offset = poll.Strategy.Value; offset < (ulong)_stored; offset++)
        {
            writer.Add(new MessageView { Id = 1 + offset, Offset = offset, BrokerMicroseconds = 1000, Payload = "1"u8 });
        }

        writer.Finish();
    }
}
