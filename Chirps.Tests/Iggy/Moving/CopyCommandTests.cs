using System.Globalization;
using System.Text;
using Chirps.Channels.Copying;
using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;
using Chirps.Silo.Commands;
using Chirps.Tests.Iggy.Client;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Silo;

namespace Chirps.Tests.Iggy.Moving;

/// <summary><c>chirps channels copy</c>, from an embedded server in the classic protocol.</summary>
[Trait(TestServer.Trait, "Iggy")]
public sealed class CopyCommandTests : IAsyncLifetime
{
    private const ulong Hour = 3_600_000_000;
    private const ulong Origin = 1_700_000_000_000_000;

    private static readonly IggyConsumer _billing = IggyConsumer.Of("chirps.group/billing");

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-copy-").FullName;
    private ServerKit _server = null!;
    private TestServer _target = null!;
    private IggyClient _source = null!;

    private string Stream => _target.Stream;

    private string SourceUrl => $"{_server.Url}?dialect=classic";

    public async Task InitializeAsync()
    {
        _server = await ServerKit.StartAsync(static options => options with { SegmentBytes = 1024 });
        _target = await TestServer.StartAsync();
        _source = _server.Connect();
        await _source.CreateStreamAsync(Stream);
        await _source.CreateTopicAsync(Stream, "orders", 2, new TopicSettings { ExpiryMicroseconds = 48 * Hour });
        await _source.CreateGroupAsync(Stream, "orders", "billing");
    }

    public async Task DisposeAsync()
    {
        await _target.DisposeAsync();
        await _server.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task The_copy_of_a_message_has_its_headers()
    {
        KeyValuePair<string, string>[] headers = [new("tenant", "42"), new("token", new string('x', 1000))];
        var header = new DurableHeader(Guid.NewGuid(), MemberId.Parse("b"), "t", default) { Headers = HeaderBlock.Encode(headers) };
        await _source.SendAsync(Stream, "orders", Partitioning.To(0), DurableCodec.ToIggy(header, ServerKit.Message(1).Payload));

        await AssertCopiedAsync(SourceUrl, _target.Url);

        Assert.Equal(headers, HeaderBlock.Decode(Assert.Single(await ReadAsync(_target.Client, "orders", 0)).Header.Headers));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Another_run_removes_a_day_of_delayed_messages_that_the_source_has_finished(int finished)
    {
        string[] days = ["chirps.delayed/2030-01-01", "chirps.delayed/2030-01-02", "chirps.delayed/2030-01-03"];
        foreach (var day in days)
        {
            await _source.CreateTopicAsync(Stream, day, 1, new TopicSettings { ExpiryMicroseconds = IggyLimits.Unlimited });
            await SendAsync(_source, day, 0, 0, 2);
        }

        await AssertCopiedAsync(SourceUrl, _target.Url);
        await _source.DeleteTopicAsync(Stream, days[finished]);
        await AssertCopiedAsync(SourceUrl, _target.Url);

        Assert.Null(await _target.Client.GetTopicAsync(Stream, days[finished]));
        Assert.Equal(2, (await ReadAsync(_target.Client, days[1 - finished], 0)).Count);
        Assert.Equal(IggyLimits.Unlimited, (await _target.Client.GetTopicAsync(Stream, days[2]))!.Topic.Settings.ExpiryMicroseconds);
    }

    [Fact]
    public async Task Messages_and_the_progress_of_every_kind_of_reader_arrive_although_the_offsets_change()
    {
        await SendAsync(_source, "orders", 0, 0, 40);
        await SendAsync(_source, "orders", 1, 100, 5);
        await _source.DeleteSegmentsAsync(Stream, "orders", 0, 2);
        await _source.CreateTopicAsync(Stream, "chirps.inbox.a", 1);
        await SendAsync(_source, "chirps.inbox.a", 0, 200, 4);
        await _source.CreateTopicAsync(Stream, "chirps.groups", 1);
        await _source.CreateGroupAsync(Stream, "orders", "chirps.reader/audit");
        await _source.CreateGroupAsync(Stream, "orders", "foreign");
        await _source.JoinGroupAsync(Stream, "orders", "foreign");
        var node = MemberId.Parse("a");
        (string Channel, IggyConsumer Reader, ulong Offset, int Next)[] readers =
        [
            ("orders", _billing, 29, 30), ("orders", IggyConsumer.Of("audit"), 31, 32), ("orders", IggyConsumer.Group("foreign"), 33, 34), ("orders", IggyConsumer.Of("named"), 35, 36),
            ("orders", IggyConsumer.Of("chirps.stream.a"), 37, 38), ("chirps.inbox.a", DurableChannels.Reader(node), 0, 201),
            ("chirps.inbox.a", IggyConsumer.Of(DurableChannels.TopicReaders(node, "t")[1]), 2, 203),
        ];
        foreach (var (channel, reader, offset, _) in readers)
        {
            await _source.StoreOffsetAsync(reader, Stream, channel, 0, offset);
        }

        await AssertCopiedAsync(SourceUrl, _target.Url, "--reader", "named");

        var originals = await ReadAsync(_source, "orders", 0);
        Assert.InRange(originals.Count, 11, 39);
        Assert.Equal(originals, await ReadAsync(_target.Client, "orders", 0));
        Assert.Equal(await ReadAsync(_source, "orders", 1), await ReadAsync(_target.Client, "orders", 1));
        Assert.Equal(48 * Hour, (await _target.Client.GetTopicAsync(Stream, "orders"))!.Topic.Settings.ExpiryMicroseconds);
        Assert.Null(await _target.Client.GetTopicAsync(Stream, "chirps.groups"));
        var records = await ReaderRecords.LoadAsync(_target.Client, Stream, "orders", default);
        Assert.Equal(["billing", "chirps.reader/audit", "foreign"], records.All.Where(static record => record.Kind != ReaderKind.Unlisted).Select(ReaderRecords.NameOf).Order());
        foreach (var (channel, reader, _, next) in readers)
        {
            Assert.Equal(next, await NextAsync(_target.Client, channel, reader));
        }
    }

    [Fact]
    public async Task An_interrupted_copy_continues_without_a_gap_or_a_duplicate()
    {
        await SendAsync(_source, "orders", 0, 0, 30);
        await using (var source = await CopyEndpoint.OpenAsync(SourceUrl, isSource: true, CancellationToken.None))
        await using (var target = await CopyEndpoint.OpenAsync(_target.Url, isSource: false, CancellationToken.None))
        {
            var copy = new ChannelCopy(source, target, new CopySettings(Stream), report => Assert.True(report.Copied < 3));
            await Assert.ThrowsAsync<Xunit.Sdk.TrueException>(() => copy.CopyAsync("orders", CancellationToken.None));
        }

        await SendAsync(_source, "orders", 0, 30, 5);
        await _source.StoreOffsetAsync(_billing, Stream, "orders", 0, 31);

        Assert.Contains("orders: copied 30 messages, and the progress of 1 reader", await AssertCopiedAsync(SourceUrl, _target.Url), StringComparison.Ordinal);
        Assert.Equal(Enumerable.Range(0, 35), (await ReadAsync(_target.Client, "orders", 0)).Select(message => message.Number));
        Assert.Equal(32, await NextAsync(_target.Client, "orders", _billing));

        await _target.Client.CreateTopicAsync(Stream, "chirps.groups", 1); // as a group does when it starts there
        await _target.Client.StoreOffsetAsync(_billing, Stream, "orders", 0, 33);
        Assert.Contains("orders: copied 0 messages", await AssertCopiedAsync(SourceUrl, _target.Url), StringComparison.Ordinal);
        Assert.Equal(34, await NextAsync(_target.Client, "orders", _billing));
    }

    [Fact]
    public async Task A_copy_of_a_copy_goes_through_a_directory()
    {
        await SendAsync(_source, "orders", 0, 0, 40);
        await _source.DeleteSegmentsAsync(Stream, "orders", 0, 2);
        await _source.StoreOffsetAsync(_billing, Stream, "orders", 0, 35);

        await AssertCopiedAsync(SourceUrl, _directory);
        await AssertCopiedAsync(_directory, _target.Url);

        Assert.Equal(await ReadAsync(_source, "orders", 0), await ReadAsync(_target.Client, "orders", 0));
        Assert.Equal(36, await NextAsync(_target.Client, "orders", _billing));
    }

    [Fact]
    public async Task A_target_in_use_is_refused_and_gets_only_the_unread_messages_on_request()
    {
        await SendAsync(_source, "orders", 0, 0, 10);
        await _source.StoreOffsetAsync(_billing, Stream, "orders", 0, 6);
        await _source.CreateTopicAsync(Stream, "earlier", 1);
        await _target.Client.CreateStreamAsync(Stream);
        await _target.Client.CreateTopicAsync(Stream, "orders", 1);
        await SendAsync(_target.Client, "orders", 0, 50, 1);

        var refused = await CopyAsync(SourceUrl, _target.Url);

        Assert.Equal(ExitCode.Negative, refused.Code);
        Assert.Contains("--unread", refused.ErrorLine, StringComparison.Ordinal);
        Assert.Null(await _target.Client.GetTopicAsync(Stream, "earlier"));
        await AssertCopiedAsync(SourceUrl, _target.Url, "--unread");
        Assert.Contains("orders: copied 0 messages", await AssertCopiedAsync(SourceUrl, _target.Url, "--unread"), StringComparison.Ordinal);
        Assert.Equal([50, 7, 8, 9], (await ReadAsync(_target.Client, "orders", 0)).Select(message => message.Number));
    }

    [Fact]
    public async Task A_source_that_was_emptied_since_the_last_copy_is_refused()
    {
        await SendAsync(_source, "orders", 0, 0, 3);
        await AssertCopiedAsync(SourceUrl, _target.Url);
        await new IggyStore(_source, Stream).EmptyAsync("orders", default);
        await SendAsync(_source, "orders", 0, 10, 5);

        Assert.Equal(ExitCode.Negative, (await CopyAsync(SourceUrl, _target.Url)).Code);
        Assert.Equal(3, (await ReadAsync(_target.Client, "orders", 0)).Count);
    }

    [Fact]
    [Expects(LogEvent.StoredMessagesDamaged)]
    public async Task Damaged_messages_are_skipped_and_reported()
    {
        await SendAsync(_source, "orders", 0, 1000, 20);
        await _source.StoreOffsetAsync(_billing, Stream, "orders", 0, 9);
        var segment = Directory.GetFiles(Path.Combine(_server.Options.DataDirectory, "topics"), "*.log", SearchOption.AllDirectories).Order().First(file => new FileInfo(file).Length > 0);
        await using (var file = new FileStream(segment, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete))
        {
            var bytes = new byte[file.Length];
            await file.ReadExactlyAsync(bytes);
            file.Position = bytes.AsSpan().IndexOf("1001"u8);
            file.WriteByte((byte)'9');
        }

        var typed = await CopyAsync(SourceUrl, _target.Url);

        Assert.Equal(ExitCode.Negative, typed.Code);
        Assert.StartsWith("orders: the messages have other offsets in the target", typed.Error, StringComparison.Ordinal);
        Assert.Contains("Skipped 1 message:", typed.Output, StringComparison.Ordinal);
        Assert.Equal([1000, .. Enumerable.Range(1002, 18)], (await ReadAsync(_target.Client, "orders", 0)).Select(message => message.Number));
        Assert.Equal(1010, await NextAsync(_target.Client, "orders", _billing));
    }

    [Fact]
    public async Task Mistakes_change_nothing()
    {
        Directory.CreateDirectory(Path.Combine(_directory, "node", "outbox"));

        Assert.Contains("neither an Iggy URL nor", (await CopyAsync(Path.Combine(_directory, "missing"), _target.Url)).ErrorLine, StringComparison.Ordinal);
        Assert.Contains("is the data directory of a node", (await CopyAsync(SourceUrl, Path.Combine(_directory, "node"))).ErrorLine, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Usage, (await CopyAsync(_server.Options.DataDirectory, _target.Url)).Code);
        Assert.Contains("the same store", (await CopyAsync(SourceUrl, _server.Url, "--unread")).ErrorLine, StringComparison.Ordinal);
        Assert.Contains("does not exist", (await CopyAsync(SourceUrl, _target.Url, "--channel", "unknown")).ErrorLine, StringComparison.Ordinal);
        Assert.Null(await _target.Client.GetStreamAsync(Stream));
        Assert.Equal(["node"], Directory.GetFileSystemEntries(_directory).Select(Path.GetFileName));
    }

    [IndependentServerFact]
    [Trait("Group", "processes")]
    public async Task Channels_go_to_a_cluster_and_back()
    {
        await using var cluster = await ImitatedCluster.StartAsync();
        await SendAsync(_source, "orders", 0, 0, 40);
        await _source.DeleteSegmentsAsync(Stream, "orders", 0, 2);
        await _source.StoreOffsetAsync(_billing, Stream, "orders", 0, 35);

        await AssertCopiedAsync(SourceUrl, cluster.Url);
        await AssertCopiedAsync(cluster.Url, _target.Url);

        Assert.Equal(await ReadAsync(_source, "orders", 0), await ReadAsync(_target.Client, "orders", 0));
        Assert.Equal(36, await NextAsync(_target.Client, "orders", _billing));
    }

    [Fact]
    public async Task No_reader_starts_behind_a_message_that_a_node_has_published_to_the_target_during_the_copy()
    {
        await SendAsync(_source, "orders", 0, 0, 10);
        await _source.StoreOffsetAsync(_billing, Stream, "orders", 0, 8);
        await using var source = await CopyEndpoint.OpenAsync(SourceUrl, isSource: true, CancellationToken.None);
        await using var target = await CopyEndpoint.OpenAsync(_target.Url, isSource: false, CancellationToken.None);

        // The first batch has one message.
        await new ChannelCopy(source, target, new CopySettings(Stream), PublishAfterFirst).CopyAsync("orders", CancellationToken.None);

        Assert.Equal(100, await NextAsync(_target.Client, "orders", _billing));

        void PublishAfterFirst(CopyReport report) => Task.Run(() => SendAsync(_target.Client, "orders", 0, 100, report.Copied == 1 ? 1 : 0)).Wait();
    }

    [Fact]
    public async Task A_group_whose_unread_messages_have_expired_is_named()
    {
        await SendAsync(_source, "orders", 0, 1000, 20);
        await _source.StoreOffsetAsync(_billing, Stream, "orders", 0, 0);
        await _source.DeleteSegmentsAsync(Stream, "orders", 0, 2);
        var expired = (await ReadAsync(_source, "orders", 0))[0].Number - 1001;

        var typed = await CopyAsync(SourceUrl, _target.Url);

        Assert.Contains($"orders: {expired} messages expired in the source, and billing has not processed them", typed.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 9)]
    public async Task A_second_copy_moves_a_group_back_unless_groups_have_run_on_the_target(bool haveRun, int next)
    {
        await SendAsync(_source, "orders", 0, 0, 10);
        await _source.StoreOffsetAsync(_billing, Stream, "orders", 0, 8);
        await AssertCopiedAsync(SourceUrl, _target.Url);
        await _source.StoreOffsetAsync(_billing, Stream, "orders", 0, 2);
        await _target.Client.CreateTopicAsync(Stream, haveRun ? "chirps.groups" : "other", 1);

        await AssertCopiedAsync(SourceUrl, _target.Url);

        Assert.Equal(next, await NextAsync(_target.Client, "orders", _billing));
    }

    [Fact]
    public async Task Dead_letters_are_copied_with_the_record_of_the_settled_ones()
    {
        await _source.CreateTopicAsync(Stream, "orders.dead", 1);
        await _source.CreateTopicAsync(Stream, "chirps.settled/orders", 1);
        await SendAsync(_source, "chirps.settled/orders", 0, 0, 2);

        await AssertCopiedAsync(SourceUrl, _target.Url, "--channel", "orders.dead");

        Assert.Equal(2, (await ReadAsync(_target.Client, "chirps.settled/orders", 0)).Count);
    }

    private Task<Typed> CopyAsync(string from, string to, params string[] more)
        => RunningSilo.TypeAsync(CancellationToken.None, ["channels", "copy", "--from", from, "--to", to, "--stream", Stream, .. more]);

    private async Task<string> AssertCopiedAsync(string from, string to, params string[] more)
    {
        var typed = await CopyAsync(from, to, more);
        Assert.True(typed.Code == ExitCode.Ok, typed.Output + typed.Error);
        return typed.Output;
    }

    /// <summary>Sends numbers. Their producer times are half an hour apart, so that few of them fit into one send.</summary>
    private async Task SendAsync(IggyClient client, string channel, uint partition, int first, int count)
    {
        foreach (var number in Enumerable.Range(first, count))
        {
            var header = new DurableHeader(Guid.NewGuid(), MemberId.Parse("b"), "t", default, default, $"key-{number}", default);
            var message = DurableCodec.ToIggy(header, ServerKit.Message(number).Payload) with { OriginMicroseconds = Origin + ((ulong)number * Hour / 2) };
            await client.SendAsync(Stream, channel, Partitioning.To(partition), message);
        }
    }

    /// <summary>Returns the number in the message that a reader gets next in partition 0.</summary>
    private async Task<int> NextAsync(IggyClient client, string channel, IggyConsumer reader)
    {
        var stored = await client.GetOffsetAsync(reader, Stream, channel, 0);
        return (await ReadAsync(client, channel, 0, stored!.Value.StoredOffset + 1))[0].Number;
    }

    private async Task<List<(int Number, UInt128 Id, DurableHeader Header, ulong Origin)>> ReadAsync(IggyClient client, string channel, uint partition, ulong from = 0)
    {
        using var polled = await client.PollConfirmedAsync(Stream, channel, partition, PollingStrategy.FromOffset(from), 1000, default);
        var messages = new List<(int, UInt128, DurableHeader, ulong)>();
        foreach (var message in polled)
        {
            Assert.True(DurableCodec.TryRead(message.UserHeaders, out var header, out _));
            messages.Add((int.Parse(Encoding.UTF8.GetString(message.Payload), CultureInfo.InvariantCulture), message.Id, header, message.OriginMicroseconds));
        }

        return messages;
    }
}
