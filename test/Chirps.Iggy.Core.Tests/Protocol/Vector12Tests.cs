using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Iggy.Protocol.Records;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Tests.Iggy.Protocol;

/// <summary>Protocol 0.12, compared with bytes of an official client.</summary>
public sealed class Vector12Tests
{
    private static readonly VsrDialect _dialect = VsrDialect.Latest;

    [Fact]
    public void Login()
    {
        Assert.True(VsrBodies.TryReadVersion(Vectors12.Login, out var version));
        Assert.True(_dialect.Bodies.TryReadLogin(IggyCommand.LoginRegister, Vectors12.Login, out var login));

        Assert.Equal((PackedVersion.Of("0.12.2"), "rust-sdk", "iggy", "iggy"), (version, login.SdkName, login.User, login.Password));
    }

    [Fact]
    public void Create_topic()
    {
        var options = new UserHeadersBuilder().Add("durability", "persisted").Add("consumer_offset_durability", "replicated").ToArray();
        using var buffer = new WireBuffer();
        new CreateTopicRequest("s", 2, new TopicDefinition("t", new TopicSettings { Options = options })).Write(buffer, _dialect.Bodies);

        Assert.Equal(Vectors12.CreateTopic, buffer.Span.ToArray());
    }

    [Fact]
    public void Topic_and_partitions()
    {
        var reader = new WireReader(Vectors12.CreateTopicReply);

        Assert.True(_dialect.Bodies.TryReadTopicRecord(ref reader, out var topic));
        Assert.True(_dialect.Bodies.TryReadPartition(ref reader, out _));
        Assert.True(_dialect.Bodies.TryReadPartition(ref reader, out var last));
        Assert.True(reader.IsEmpty);

        Assert.Equal(("t", 2u, IggyLimits.Unlimited, 1u), (topic.Name, topic.Partitions, topic.Settings.ExpiryMicroseconds, last.Id));
        Assert.True(UserHeaders.TryFind(topic.Settings.Options.Span, "durability"u8, out var durability));
        Assert.Equal("persisted", durability.Text);
    }

    [Fact]
    public void Route()
    {
        using var buffer = new WireBuffer();
        new RouteRequest("s", "t", 1).Write(buffer, _dialect.Bodies);
        Assert.Equal(Vectors12.Route, buffer.Span.ToArray());
        var reader = new WireReader(Vectors12.RouteReply);

        Assert.True(PartitionRoute.TryRead(ref reader, out var route));

        Assert.Equal((103ul, 2u), (route.Context.Incarnation, route.Partitions));
    }

    [Fact]
    public void Send_and_poll()
    {
        Assert.Equal(IggyStatus.Ok, _dialect.Messages.TryReadSend(Vectors12.Send, out var send));
        Assert.Equal(1u, send.Partitioning.Partition);
        Assert.Equal(IggyStatus.Ok, _dialect.Messages.TryReadPoll(Vectors12.PollReply, verify: true, out var poll));
        var messages = poll.Messages;
        Assert.True(messages.MoveNext());
        Assert.Equal("hello"u8.ToArray(), messages.Current.Payload.ToArray());
    }

    [Fact]
    public void Polls_that_wait()
    {
        Assert.True(WaitingPollRequest.TryRead(Vectors12.PollAndWait, _dialect.Bodies, out var poll));
        Assert.Equal((1u, 10u), (poll.Poll.Partition, poll.Poll.Count));
        using var buffer = new WireBuffer();
        poll.Write(buffer, _dialect.Bodies);
        Assert.Equal(Vectors12.PollAndWait, buffer.Span.ToArray());

        var fetch = FetchRequest.Read(Vectors12.Fetch, isFetch: true);

        Assert.Equal([(1u, 103ul)], fetch!.Targets.Select(target => (target.Partition, target.Incarnation)));
    }

    [Fact]
    public void A_topic_is_renamed_by_its_options()
    {
        Assert.Equal(IggyStatus.Ok, UpdateResourceRequest.TryRead(Vectors12.RenameTopic, _dialect.Version, out var update));

        Assert.Equal(("t2", UpdateResourceRequest.TopicScope), (update.Name, update.Scope));
    }

    [Theory]
    [InlineData("128 MiB", false, 128ul << 20)]
    [InlineData("7 days", true, 604_800_000_000)]
    [InlineData("1h 30m", true, 5_400_000_000)]
    [InlineData("unlimited", false, ulong.MaxValue)]
    public void Options_are_parsed_in_configuration_syntax(string text, bool isTime, ulong expected)
    {
        Assert.True(OptionText.TryReadNumber(text, isTime, out var number));

        Assert.Equal(expected, number);
    }

    [Theory]
    [InlineData("")]
    [InlineData("7 d4ys")]
    [InlineData("-1")]
    [InlineData("99999999999 TiB")]
    public void An_invalid_size_is_rejected(string text) => Assert.False(OptionText.TryReadNumber(text, isTime: false, out _));
}
