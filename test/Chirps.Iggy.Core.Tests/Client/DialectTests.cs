using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Iggy.Protocol.Records;
using Chirps.Iggy.Protocol.Requests;
using Chirps.Tests.Iggy.Protocol;
using Chirps.Tests.Quic;

namespace Chirps.Tests.Iggy.Client;

/// <summary>Detection of a server's dialect, and behavior that depends on it.</summary>
public sealed class DialectTests
{
    private static readonly IggyMessage _message = new(new byte[] { 1, 2, 3 });

    [Fact]
    public async Task A_server_that_answers_the_probe_with_an_error_is_classic()
    {
        await using var server = new ScriptedServer(ClassicDialect.Instance);
        await using var client = new IggyClient(server.Options with { Dialect = IggyDialect.Auto });
        var connecting = client.ConnectAsync().AsTask();
        var probe = await server.AcceptAsync();
        await probe.SendAsync([3, 0, 0, 0, 0, 0, 0, 0]);

        await server.AcceptLoginAsync();
        await connecting;

        Assert.Equal(IggyDialect.Classic, client.Dialect);
    }

    [Fact]
    public async Task A_server_that_closes_upon_the_probe_is_classic()
    {
        await using var server = new ScriptedServer(ClassicDialect.Instance);
        await using var client = new IggyClient(server.Options with { Dialect = IggyDialect.Auto });
        var connecting = client.ConnectAsync().AsTask();
        var probe = await server.AcceptAsync();
        await probe.DisposeAsync();

        await server.AcceptLoginAsync();
        await connecting;

        Assert.Equal(IggyDialect.Classic, client.Dialect);
    }

    [Fact]
    public async Task A_server_that_answers_the_probe_in_vsr_speaks_it()
    {
        await using var server = new ScriptedServer(VsrDialect.Instance);
        await using var client = new IggyClient(server.Options with { Dialect = IggyDialect.Auto, DetectionPatience = Expect.WaitTimeout });
        var connecting = client.ConnectAsync().AsTask();
        var probe = await server.AcceptAsync();
        await probe.AnswerAsync(await probe.ReceiveAsync(IggyCommand.Ping));

        await server.AcceptLoginAsync();
        await connecting;

        Assert.Equal(IggyDialect.Vsr, client.Dialect);
    }

    [Fact]
    public async Task Vsr_requests_carry_session_and_number()
    {
        await using var server = new ScriptedServer(VsrDialect.Instance);
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;

        var first = client.DeleteStreamAsync("a").AsTask();
        var one = await peer.ReceiveAsync(IggyCommand.DeleteStream);
        var second = client.DeleteStreamAsync("b").AsTask();
        await peer.AnswerAsync(one);
        var two = await peer.ReceiveAsync(IggyCommand.DeleteStream);
        await peer.AnswerAsync(two, IggyStatus.StreamNotFound);

        await first;
        Assert.Equal(IggyStatus.StreamNotFound, (await Assert.ThrowsAsync<IggyException>(() => second)).Status);
        Assert.Equal((42ul, 1ul, 2ul), (one.Head.Session, one.Head.RequestNumber, two.Head.RequestNumber));
    }

    [Theory]
    [InlineData(IggyStatus.TransientNotCommitted, true)]
    [InlineData(IggyStatus.Unauthorized, false)]
    public async Task A_request_accepted_but_not_committed_yet_may_still_take_effect(IggyStatus status, bool mayHaveTakenEffect)
    {
        await using var server = new ScriptedServer(VsrDialect.Instance);
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var sending = client.SendAsync("s", "t", Partitioning.To(0), _message).AsTask();

        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.SendMessages), status);

        var failure = await Assert.ThrowsAsync<IggyException>(() => sending);
        Assert.Equal((IggyFailure.Refused, mayHaveTakenEffect), (failure.Failure, failure.MayHaveTakenEffect));
    }

    [Fact]
    public async Task To_a_server_of_0_9_one_send_is_under_way_at_a_time()
    {
        await using var server = new ScriptedServer(VsrDialect.Instance);
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var sends = new[] { client.SendAsync("s", "t", Partitioning.To(0), _message).AsTask(), client.SendAsync("s", "t", Partitioning.To(0), _message).AsTask() };
        var first = await peer.ReceiveAsync(IggyCommand.SendMessages);
        var ping = client.PingAsync().AsTask();

        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.Ping));
        await ping;
        await peer.AnswerAsync(first, IggyStatus.Ok, buffer => SendPlace.Write(buffer, 0, 0, new SendPlace(0, 1)));
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.SendMessages), IggyStatus.Ok, buffer => SendPlace.Write(buffer, 0, 0, new SendPlace(0, 2)));

        Assert.Equal([1ul, 2ul], (await Task.WhenAll(sends)).Select(place => place!.Value.Offset));
    }

    [Fact]
    public async Task A_send_whose_answer_a_server_of_0_9_left_out_ends_the_connection()
    {
        await using var server = new ScriptedServer(VsrDialect.Instance);
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        using var cancel = new CancellationTokenSource();
        var sending = client.SendAsync("s", "t", Partitioning.To(0), _message, cancel.Token).AsTask();
        await peer.ReceiveAsync(IggyCommand.SendMessages);

        await cancel.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => sending);
        await peer.ExpectEndAsync();
    }

    [Fact]
    public async Task A_vsr_server_that_rejects_the_login_evicts_the_client()
    {
        await using var server = new ScriptedServer(VsrDialect.Instance);
        await using var client = new IggyClient(server.Options);
        var connecting = client.ConnectAsync().AsTask();
        var peer = await server.AcceptAsync();

        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.LoginRegister), IggyStatus.InvalidCredentials);

        Assert.Equal(IggyStatus.InvalidCredentials, (await Assert.ThrowsAsync<IggyException>(() => connecting)).Status);
    }

    [Fact]
    public async Task With_a_vsr_server_the_client_chooses_the_partition()
    {
        await using var server = new ScriptedServer(VsrDialect.Instance);
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var sending = client.SendAsync("s", "t", Partitioning.ByKey("customer-7"), _message).AsTask();
        var topic = new TopicInfo(0, 0, 5, TopicSettings.Default, 0, 0, "t");
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.GetTopic), IggyStatus.Ok, buffer => server.Dialect.Bodies.WriteTopicRecord(buffer, topic));

        var sent = await peer.ReceiveAsync(IggyCommand.SendMessages);
        await peer.AnswerAsync(sent, IggyStatus.Ok, buffer => SendPlace.Write(buffer, 0, 0, new SendPlace(3, 1234)));

        Assert.Equal(new SendPlace(3, 1234), await sending);
        Assert.Equal(Partitioning.PartitionOf("customer-7"u8, 5), PartitionOf(sent, server.Dialect));
    }

    [Fact]
    public async Task With_a_vsr_server_a_group_member_polls_its_own_partitions_and_retries_after_losing_one()
    {
        await using var server = new ScriptedServer(VsrDialect.Instance);
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var polling = client.PollAsync(IggyConsumer.Group("g"), "s", "t", null, PollingStrategy.Next, 10).AsTask();
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.SyncGroup), IggyStatus.Ok, new GroupAssignment(1, [4]).Write);
        var first = await peer.ReceiveAsync(IggyCommand.PollMessages);
        await peer.AnswerAsync(first, IggyStatus.Ok, buffer => new PollReplyWriter(buffer, MessageLayout.Batches, uint.MaxValue, 0).Finish());
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.SyncGroup), IggyStatus.Ok, new GroupAssignment(2, [6]).Write);
        var second = await peer.ReceiveAsync(IggyCommand.PollMessages);
        await peer.AnswerAsync(second, IggyStatus.Ok, buffer => new PollReplyWriter(buffer, MessageLayout.Batches, 6, 0).Finish());

        using var polled = await polling;

        Assert.Equal((4u, 6u, 6u), (PolledPartition(first, server.Dialect), PolledPartition(second, server.Dialect), polled.Partition));
    }

    [Fact]
    public async Task A_server_of_0_9_answers_some_requests_under_operations_of_its_own()
    {
        await using var server = new ScriptedServer(VsrDialect.Instance);
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var topic = new TopicInfo(0, 0, 1, TopicSettings.Default, 0, 0, "t");

        var creating = client.CreateTopicAsync("s", "t", 1).AsTask();
        await AnswerAsAsync(64, IggyCommand.CreateTopic, buffer => server.Dialect.Bodies.WriteTopicRecord(buffer, topic));
        var growing = client.CreatePartitionsAsync("s", "t", 1).AsTask();
        await AnswerAsAsync(65, IggyCommand.CreatePartitions, null);
        var shrinking = client.DeleteSegmentsAsync("s", "t", 0, 1).AsTask();
        await AnswerAsAsync(68, IggyCommand.DeleteSegments, null);

        Assert.Equal("t", (await creating).Topic.Name);
        await growing;
        await shrinking;

        async Task AnswerAsAsync(byte operation, IggyCommand command, Action<Chirps.Iggy.Protocol.WireBuffer>? write)
        {
            var request = await peer.ReceiveAsync(command);
            var answer = Frames.Response(server.Dialect, request.Head, IggyStatus.Ok, write);
            answer[208] = operation;
            await peer.SendAsync(answer);
        }
    }

    [Fact]
    public async Task A_member_that_the_server_does_not_know_yet_retries()
    {
        await using var server = new ScriptedServer(VsrDialect.Instance);
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var joining = client.JoinGroupAsync("s", "t", "g").AsTask();
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.JoinGroup));
        await joining;
        var polling = client.PollAsync(IggyConsumer.Group("g"), "s", "t", null, PollingStrategy.Next, 10).AsTask();

        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.SyncGroup), IggyStatus.Ok, new GroupAssignment(1, [4]).Write);
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.PollMessages), IggyStatus.NotAMember);
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.SyncGroup), IggyStatus.Ok);
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.SyncGroup), IggyStatus.Ok, new GroupAssignment(1, [4]).Write);
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.PollMessages), IggyStatus.Ok, buffer => new PollReplyWriter(buffer, MessageLayout.Batches, 4, 0).Finish());

        using var polled = await polling;
        Assert.Equal(4u, polled.Partition);
    }

    private static uint PartitionOf(ReceivedRequest sent, IIggyDialect dialect)
    {
        Assert.Equal(IggyStatus.Ok, dialect.Messages.TryReadSend(sent.Body, out var request));
        return request.Partitioning.Partition;
    }

    private static uint? PolledPartition(ReceivedRequest polled, IIggyDialect dialect)
    {
        Assert.True(PollRequest.TryRead(polled.Body, dialect.Bodies, out var request));
        return request.Partition;
    }
}
