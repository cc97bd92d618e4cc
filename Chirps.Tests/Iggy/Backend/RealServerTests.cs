using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Records;
using Chirps.Node;
using Chirps.Tests.Iggy.Client;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>Nodes with a configured server that gives recorded answers of Iggy 0.8 and 0.9, or answers from their protocol reference.</summary>
[Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed)] // the servers stop before the nodes
public sealed class RealServerTests : IAsyncLifetime
{
    /// <summary>A topic of one partition on Iggy 0.8 after a full disk: 50 messages, the newest at offset 49.</summary>
    private static readonly byte[] _fullTopic = Convert.FromHexString(
        "02000000d663fe731b63060001000000ffffffffffffffff01ffffffffffffffff0196280000000000003200000000000000066f726465727300000000e263fe731b6306000100000031000000000000009628000000000000"
            + "3200000000000000");

    /// <summary>Its answer to every poll of that topic.</summary>
    private static readonly byte[] _noMessages = Convert.FromHexString("00000000310000000000000000000000");

    private readonly DurableMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.PartitionGap, LogEvent.PartitionUnreadable)]
    [Trait("Group", "waits")]
    public async Task Messages_that_a_server_counts_but_does_not_return_are_reported_as_a_gap()
    {
        await using var server = new AnsweringServer(ClassicDialect.Instance, static request => (IggyStatus.Ok, request.Head.Command switch
        {
            IggyCommand.GetTopic => _fullTopic,
            IggyCommand.PollMessages => _noMessages,
            _ => [],
        }));
        var node = await StartAsync(server, "classic");
        using var subscription = node.Subscribe("t");
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);

        var gap = await subscription.Gaps.ReadAsync(timeout.Token);
        await MeshFixture.Eventually("the node's health names it", () => node.Health().Checks.Any(static check => check.Text.Contains("returns none of them", StringComparison.Ordinal)));
        var items = new List<ReplayItem>();
        await foreach (var item in (await _mesh.Channels(node).ReplayAsync("orders", new ReplaySettings(), timeout.Token)).WithCancellation(timeout.Token))
        {
            items.Add(item);
        }

        Assert.Equal((0ul, 50ul), (gap.Wanted, gap.First));
        Assert.Equal(new ReplayGap(0, 50, 50), Assert.Single(items).Gap);
        Assert.True(_mesh.Warnings.Count(LogEvent.PartitionGap) > 0);
    }

    [Fact]
    [Expects(LogEvent.ChannelAcceptsNothing, LogEvent.DurableHeldUp)]
    public async Task A_user_with_rights_only_on_the_stream_can_create_channels_and_refusals_are_reported()
    {
        var isRefused = true;
        var isCreated = false;
        await using var server = new AnsweringServer(ClassicDialect.Instance, request =>
        {
            isCreated |= request.Head.Command == IggyCommand.CreateTopic && !isRefused;
            return request.Head.Command switch
            {
                IggyCommand.CreateStream => (IggyStatus.Unauthorized, []),
                IggyCommand.CreateTopic => isRefused ? (IggyStatus.Unauthorized, []) : (IggyStatus.Ok, _fullTopic),
                IggyCommand.GetTopic => (IggyStatus.Ok, isCreated ? _fullTopic : []),
                IggyCommand.PollMessages => (IggyStatus.Ok, _noMessages),
                _ => (IggyStatus.Ok, []),
            };
        });
        var node = await StartAsync(server, "classic");
        Assert.Equal(Outcome.Queued, (await _mesh.Channels(node).PublishAsync("orders", "x"u8.ToArray())).Outcome);

        await MeshFixture.Eventually("the reason is shown", () => _mesh.Channels(node).Status.Problem?.Contains("Unauthorized (41)", StringComparison.Ordinal) == true);
        isRefused = false;

        await MeshFixture.Eventually("the message is stored", () => _mesh.Channels(node).Status is { Problem: null, Outbox.Messages: 0 });
    }

    [Fact]
    public async Task An_inbox_whose_messages_the_server_counts_but_does_not_return_is_not_deleted()
    {
        var changes = 0;
        using var listed = new WireBuffer();
        ClassicDialect.Instance.Bodies.WriteTopicRecord(listed, new TopicInfo(0, 0, 1, TopicSettings.Default, 0, 50, "chirps.inbox.gone"));
        var topics = listed.Span.ToArray();
        await using var server = new AnsweringServer(ClassicDialect.Instance, request =>
        {
            changes += request.Head.Command is IggyCommand.UpdateTopic or IggyCommand.DeleteTopic ? 1 : 0;
            return (IggyStatus.Ok, request.Head.Command switch
            {
                IggyCommand.GetTopics => topics,
                IggyCommand.GetTopic => _fullTopic,
                IggyCommand.PollMessages => _noMessages,
                _ => [],
            });
        });
        var node = await StartAsync(server, "classic");

        await _mesh.Backend(node).Cleaner!.CleanAsync(TimeSpan.Zero, CancellationToken.None);

        Assert.Equal(0, changes);
    }

    [Fact]
    public async Task The_status_says_that_a_server_of_0_8_can_lose_confirmed_messages()
    {
        await using var server = new AnsweringServer(ClassicDialect.Instance, static request => (IggyStatus.Ok, request.Head.Command == IggyCommand.GetTopic ? _fullTopic : []));

        var node = await StartAsync(server, "classic");

        Assert.EndsWith("Use Iggy 0.9 or later", _mesh.Channels(node).Status.Caveat, StringComparison.Ordinal);
    }

    /// <summary>A new version does not read the old files, and deletes them when the stream is created again.</summary>
    [Fact]
    [Expects(LogEvent.ServerStreamMissing, LogEvent.ChannelAcceptsNothing, LogEvent.DurableHeldUp)]
    public async Task On_a_server_of_another_version_the_stream_is_created_only_after_an_operator_confirms_it()
    {
        var streams = 0;
        await using var server = new AnsweringServer(VsrDialect.Latest, request =>
        {
            streams += request.Head.Command == IggyCommand.CreateStream ? 1 : 0;
            return (request.Head.Command is IggyCommand.CreateTopic or IggyCommand.CreateStream ? IggyStatus.StreamNotFound : IggyStatus.Ok, []);
        });
        var options = _mesh.Options("a");
        var directory = Directory.CreateDirectory(Path.Combine(options.Mesh.DataDirectory, "outbox", "a")).FullName;
        await File.WriteAllTextAsync(Path.Combine(directory, "server"), $"127.0.0.1:{server.Port}\nthe protocol of Iggy 0.8");
        var node = await StartAsync(server, "vsr", options);
        Assert.Equal(Outcome.Queued, (await _mesh.Channels(node).PublishAsync("orders", "x"u8.ToArray())).Outcome);
        await MeshFixture.Eventually("the way to confirm is shown", () => _mesh.Channels(node).Status.Problem?.Contains("--accept-server", StringComparison.Ordinal) == true);
        Assert.Equal((0, 1), (streams, _mesh.Warnings.Count(LogEvent.ServerStreamMissing)));

        _mesh.Channels(node).AcceptServer();

        await MeshFixture.Eventually("the stream is created", () => streams > 0);
    }

    /// <summary>A server that shuts down refuses all requests until it has ended, which does not mean that a partition has failed.</summary>
    [Fact]
    public async Task A_server_that_stops_causes_no_warning_about_partitions()
    {
        var polls = 0;
        await using var server = new AnsweringServer(ClassicDialect.Instance, request =>
        {
            if (request.Head.Command != IggyCommand.PollMessages)
            {
                return (IggyStatus.Ok, request.Head.Command == IggyCommand.GetTopic ? _fullTopic : []);
            }

            polls++;
            return polls < 5 ? (IggyStatus.InvalidCommand, []) : (IggyStatus.Ok, _noMessages);
        });
        var node = await StartAsync(server, "classic");
        using var subscription = node.Subscribe("t");

        await MeshFixture.Eventually("it is read again", () => polls > 10);

        Assert.DoesNotContain(
            _mesh.Warnings.Texts,
            static text => text.Contains("cannot be read, and will be retried", StringComparison.Ordinal) && text.Contains("InvalidCommand", StringComparison.Ordinal));
    }

    private async Task<MeshNode> StartAsync(AnsweringServer server, string dialect, MeshOptions? options = null)
    {
        options ??= _mesh.Options("a");
        options.Backends.Iggy.Url = $"iggy://iggy:secret@127.0.0.1:{server.Port}?dialect={dialect}";
        var node = await _mesh.StartAsync(options);
        await MeshFixture.Eventually("the server is reached", () => _mesh.Link(node).IsConnected);
        return node;
    }
}
