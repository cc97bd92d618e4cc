using Chirps.Channels.Publishing;
using Chirps.Channels.Stores;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Iggy.Protocol.Records;
using Chirps.Iggy.Protocol.Requests;
using Chirps.Tests.Iggy.Client;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>The results of writes for answers that real servers give.</summary>
public sealed class ChannelWriterTests
{
    private static readonly IggyMessage[] _four = [.. Enumerable.Range(1, 4).Select(static _ => new IggyMessage(new byte[] { 1 }))];

    [Fact]
    public async Task A_refused_message_does_not_affect_the_others_of_its_batch()
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var writing = WriterOf(client).WriteAsync("c", 0, _four).AsTask();

        // The requests: all messages, the first half, the second half, and each of its two messages. A flush follows each accepted request.
        IggyStatus[] answers = [IggyStatus.PayloadTooBig, IggyStatus.Ok, IggyStatus.PayloadTooBig, IggyStatus.Ok, IggyStatus.PayloadTooBig];
        foreach (var answer in answers)
        {
            await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.SendMessages), answer);
            if (answer == IggyStatus.Ok)
            {
                await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.FlushUnsavedBuffer));
            }
        }

        var result = await writing;
        Assert.Null(result.Failure);
        Assert.Equal([(0, 2, false), (2, 1, false), (3, 1, true)], result.Parts.Select(part => (part.Start, part.Count, part.Refusal is not null)));
    }

    [Theory]
    [InlineData(IggyStatus.Disconnected, false)]
    [InlineData(IggyStatus.TransientNotAccepted, false)]
    [InlineData(IggyStatus.TransientNotCommitted, true)]
    public async Task Messages_that_a_stopping_server_refuses_can_be_sent_again(IggyStatus status, bool isUnknown)
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var writing = WriterOf(client).WriteAsync("c", 0, _four).AsTask();

        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.SendMessages), status);

        var result = await writing;
        Assert.Equal((0, isUnknown), (result.Settled, result.IsUnknown));
        Assert.NotNull(result.Failure);
    }

    [Fact]
    public async Task Messages_on_a_server_of_0_8_count_as_stored_only_after_a_flush()
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var writing = WriterOf(client).WriteAsync("c", 3, _four).AsTask();
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.SendMessages));

        var flush = await peer.ReceiveAsync(IggyCommand.FlushUnsavedBuffer);
        Assert.False(writing.IsCompleted);
        await peer.DisposeAsync();

        // The server has ended before it confirmed the flush.
        Assert.True(FlushRequest.TryRead(flush.Body, server.Dialect.Bodies, out var request));
        Assert.Equal((3u, true), (request.Partition, request.Fsync));
        Assert.True((await writing).IsUnknown);
    }

    [Fact]
    public async Task A_server_that_does_not_support_flushes_is_reported_once()
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var doubts = new List<string>();
        var writer = WriterOf(client, doubts.Add);

        var first = writer.WriteAsync("c", 0, _four).AsTask();
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.SendMessages));
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.FlushUnsavedBuffer), IggyStatus.FeatureUnavailable);
        await first;
        var second = writer.WriteAsync("c", 0, _four).AsTask();
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.SendMessages));

        Assert.Equal(4, (await second).Settled);
        Assert.Contains("enforce_fsync", Assert.Single(doubts), StringComparison.Ordinal);
    }

    /// <summary>After a crash, Iggy 0.8 may store new messages such that they cannot be read.</summary>
    [Fact]
    public async Task The_first_message_of_a_connection_is_sent_alone_and_again_if_it_cannot_be_read()
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;

        var writing = WriterOf(client).WriteAsync("c", 0, _four.Select(static (message, index) => message with { Id = (UInt128)index + 1 }).ToArray()).AsTask();
        var first = await StoreAsync();
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.PollMessages), IggyStatus.Ok, static buffer => buffer.WriteBytes(new byte[16]));
        var (again, rest) = (await StoreAsync(), await StoreAsync());

        Assert.Equal([(0, 1), (1, 3)], (await writing).Parts.Select(static part => (part.Start, part.Count)));
        Assert.True(again == first && rest > first);

        async Task<int> StoreAsync()
        {
            var send = await peer.ReceiveAsync(IggyCommand.SendMessages);
            await peer.AnswerAsync(send);
            await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.FlushUnsavedBuffer));
            return send.Body.Length;
        }
    }

    [Fact]
    public async Task Messages_that_a_server_of_0_8_confirms_just_before_it_is_killed_do_not_count_as_stored()
    {
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var writing = WriterOf(client).WriteAsync("c", 0, _four).AsTask();
        var send = await peer.ReceiveAsync(IggyCommand.SendMessages);

        await peer.AnswerAsync(send);
        await peer.DisposeAsync();

        // The flush goes to the old connection or to the next one. The restarted server confirms it.
        var next = await server.AcceptLoginAsync();
        var flush = next.ReceiveAsync(IggyCommand.FlushUnsavedBuffer);
        if (await Task.WhenAny(flush, writing) == flush)
        {
            await next.AnswerAsync(await flush);
        }

        Assert.True((await writing).IsUnknown);
    }

    [Fact]
    public async Task A_channel_on_0_9_is_created_with_options_that_write_messages_to_disk_before_they_are_confirmed()
    {
        await using var server = new ScriptedServer(VsrDialect.Instance);
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var asking = new ChannelServer(client, "s").PartitionsAsync("c").AsTask();
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.GetTopic));

        // Release 0.9.0 and its previews have different options for this.
        var release = await OptionsOfNextAsync();
        await peer.AnswerAsync(release.Request, IggyStatus.UnknownOption);
        var before = await OptionsOfNextAsync();
        await peer.AnswerAsync(before.Request, IggyStatus.Ok, buffer => WriteTopic(buffer, before.Options));
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.GetTopic), IggyStatus.Ok, buffer => WriteTopic(buffer, before.Options));

        Assert.Equal(1, await asking);
        Assert.True(ChannelMaker.IsSafe(release.Options));
        Assert.True(ChannelMaker.IsSafe(before.Options));

        async Task<(ReceivedRequest Request, byte[] Options)> OptionsOfNextAsync()
        {
            var request = await peer.ReceiveAsync(IggyCommand.CreateTopic);
            Assert.True(CreateTopicRequest.TryRead(request.Body, server.Dialect.Bodies, out var create));
            return (request, create.Shape.Settings.Options.ToArray());
        }
    }

    [Fact]
    public async Task An_existing_channel_on_0_9_without_these_options_is_reported()
    {
        await using var server = new ScriptedServer(VsrDialect.Instance);
        var (client, peer) = await server.ConnectAsync();
        await using var _ = client;
        var doubts = new List<string>();
        var asking = ChannelMaker.PartitionsAsync(client, "s", "c", 1, default, new IggyStoreSettings { OnCaveat = doubts.Add }, CancellationToken.None);
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.GetTopic), IggyStatus.Ok, buffer => WriteTopic(buffer, []));
        await peer.AnswerAsync(await peer.ReceiveAsync(IggyCommand.UpdateTopic), IggyStatus.UnknownOption);

        Assert.Equal(1, await asking);
        Assert.Contains("channel c", Assert.Single(doubts), StringComparison.Ordinal);
    }

    private static ChannelWriter WriterOf(IggyClient client, Action<string>? onCaveat = null) => new(new FixedSource(new IggyStore(client, "s", new IggyStoreSettings { OnCaveat = onCaveat })));

    private static void WriteTopic(WireBuffer buffer, byte[] options)
    {
        VsrDialect.Instance.Bodies.WriteTopicRecord(buffer, new TopicInfo(0, 0, 1, new TopicSettings { Options = options }, 0, 0, "c"));
        new PartitionInfo(0, 0, 1, 0, 0, 0).Write(buffer);
    }
}
