using System.Collections.Concurrent;
using System.Globalization;
using Chirps.Hosting;
using Chirps.Hosting.Http;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol;
using Chirps.Node;
using Chirps.Tests.Fakes;
using Chirps.Tests.Hosting;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Iggy.Durable;

/// <summary>What every kind of reader does when the server or a channel fails. Each test runs them side by side. The feed is the reader of Orleans streams.</summary>
public sealed class ReaderConformanceTests : IAsyncLifetime, IDisposable
{
    private const string Inbox = "chirps.inbox.a";
    private const string HealthLog = "Microsoft.Extensions.Diagnostics.HealthChecks";

    private static readonly string[] _channels = [Inbox, "consumed", "streamed", "shared", "replayed"];

    private readonly MeshHosts _hosts = new();
    private readonly MeshHosts _hosting = new(); // nodes without a configured server
    private readonly WarningLog _warnings = new();
    private readonly CancellationTokenSource _ending = new();
    private readonly Dictionary<string, ConcurrentQueue<int>> _read = _channels.ToDictionary(static channel => channel, static _ => new ConcurrentQueue<int>());
    private readonly List<IAsyncDisposable> _readers = [];
    private ServerKit _server = null!;
    private FaultyServer _proxy = null!;
    private IHost _host = null!;
    private Task _replaying = Task.CompletedTask;

    private IMesh Mesh => _host.Services.GetRequiredService<IMesh>();

    private IDurableChannels Channels => _host.Services.GetRequiredService<IDurableChannels>();

    private string Stream => Channels.Status.Stream;

    public async Task InitializeAsync()
    {
        _server = await ServerKit.StartAsync();
        _proxy = new FaultyServer(_server);
        _host = await _hosts.StartHostAsync("a", services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(_warnings)).AddHealthChecks().AddChirps(), options =>
        {
            options.Backends.Iggy.Url = _proxy.Url;
            options.Backends.Iggy.Partitions = 1;
            options.Backends.Iggy.OutboxMessages = 0;
        });
        await MeshFixture.Eventually("the server is reached", () => Channels.Status.IsConnected);
    }

    public async Task DisposeAsync()
    {
        await _ending.CancelAsync();
        _proxy.Rule = null;
        foreach (var reader in _readers)
        {
            await reader.DisposeAsync();
        }

        await _hosting.DisposeAsync();
        await _hosts.DisposeAsync();
        await _proxy.DisposeAsync();
        await _server.DisposeAsync();
    }

    public void Dispose() => _ending.Dispose();

    [Fact]
    public async Task A_group_that_finishes_a_message_of_an_emptied_channel_and_stops_skips_none_of_the_new_ones()
    {
        var factory = _host.Services.GetRequiredService<IggyBackendFactory>();
        await PublishAsync(0, 1);
        await using (var feed = OpenFeed())
        {
            var former = await feed.TakeAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);
            await Channels.EmptyAsync("shared");
            await PublishAsync(1, 2);
            await MeshFixture.Eventually("it has read the gap and the new messages", () => feed.Waiting == 3);
            former.Share!.Finish(former);
        }

        await using var next = OpenFeed();

        var first = await next.TakeAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal("1"u8.ToArray(), first.Payload);

        ChannelFeed OpenFeed() => new(new LinkedChannelServer(factory), "shared", new ChannelStart { Group = "grains" }, new ChannelFeedOptions(), ready: null, isReportedTo: true);
    }

    [Fact]
    [Expects(LogEvent.PartitionUnreadable, HealthLog)]
    [Trait("Group", "waits")]
    public async Task Refused_reads_are_reported_and_reading_continues_afterwards()
    {
        await StartAsync(before: 3);

        _proxy.Rule = static (command, text)
            => command == IggyCommand.PollMessages && !text.Contains("chirps.groups", StringComparison.Ordinal) && _channels.Any(text.Contains) ? IggyStatus.Unauthorized : IggyStatus.Ok;
        await PublishAsync(3, 2);

        await Assert.ThrowsAsync<ChannelException>(() => _replaying);
        await ReportsAsync(problems: 4, "cannot be read: The server rejected PollMessages: Unauthorized");
        _proxy.Rule = null;
        await RecoversAsync(Enumerable.Range(0, 5), _channels[..^1]);
    }

    [Fact]
    [Expects(LogEvent.DurableHeldUp, HealthLog)]
    [Trait("Group", "waits")]
    public async Task Refused_progress_is_reported_and_stored_later()
    {
        await StartAsync(before: 3);

        _proxy.Rule = static (command, _) => command == IggyCommand.StoreConsumerOffset ? IggyStatus.Unauthorized : IggyStatus.Ok;
        await PublishAsync(3, 2);

        await ReportsAsync(problems: 3, "cannot be stored: The server rejected StoreConsumerOffset: Unauthorized");
        _proxy.Rule = null;
        await RecoversAsync(Enumerable.Range(0, 5), _channels);
        Assert.All(await Channels.LagAsync("consumed"), static group => Assert.Equal(0ul, group.Lag));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Expects(LogEvent.PartitionWentBack)]
    public async Task A_channel_that_is_replaced_and_filled_beyond_the_position_between_two_polls_is_read_once(bool isDeleted)
    {
        await StartAsync(before: 3);
        await MeshFixture.Eventually("the progress is stored", async () => await Channels.LagAsync("consumed") is [{ Lag: 0 }]);
        var client = _server.Connect();
        using var held = new ManualResetEventSlim();
        var isHolding = false;

        // The proxy forwards requests in order, so the node sees nothing until all channels are filled again.
        _proxy.Rule = (_, _) =>
        {
            Volatile.Write(ref isHolding, true);
            held.Wait();
            return IggyStatus.Ok;
        };
        await MeshFixture.Eventually("the node is held", () => Volatile.Read(ref isHolding));
        foreach (var channel in _channels)
        {
            await (isDeleted ? client.DeleteTopicAsync(Stream, channel) : client.PurgeTopicAsync(Stream, channel));
            await new ChannelServer(client, Stream, partitions: 1).PartitionsAsync(channel);
            await client.SendAsync(Stream, channel, Partitioning.To(0), Enumerable.Range(3, 10).Select(Message).ToArray());
        }

        _proxy.Rule = null;
        held.Set();

        await RecoversAsync(Enumerable.Range(0, 13), _channels);
        await MeshFixture.Eventually("the group is listed", async () => await Channels.LagAsync("consumed") is [{ Consumer: "workers", Lag: 0 }]);
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed)]
    [Trait("Group", "waits")]
    public async Task After_a_move_of_the_store_all_readers_continue()
    {
        var former = (await _hosting.StartHostAsync("former", configure: static options => options.Backends.Iggy.Partitions = 1)).Services.GetRequiredService<IggyBackendFactory>().Host(starts: true);
        _host = await _hosting.StartHostAsync("a", configure: static options => options.Backends.Iggy.Partitions = 1);
        await MeshFixture.Eventually("the server is reached", () => Channels.Status.IsConnected);
        await StartAsync(before: 3);

        await former.MoveAsync(Engine.Membership.MemberId.Parse("a"), CancellationToken.None);
        await MeshFixture.Eventually("the new server is reached", () => Channels.Status is { IsConnected: true } status && status.Host.ToString() == "a");
        await PublishAsync(3, 2);

        await RecoversAsync(Enumerable.Range(0, 5), _channels);
    }

    [Fact]
    public async Task A_replay_that_follows_waits_for_the_first_message_of_its_channel()
    {
        var replay = await Channels.ReplayAsync("replayed", new ReplaySettings { Follow = true, From = ReplayStart.Now, Limit = 2 });

        await PublishAsync(0, 2);

        Assert.Equal([0ul, 1ul], await replay.Select(static item => item.Offset).ToListAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout));
    }

    [Fact]
    [Expects(LogEvent.StoredMessagesDamaged, LogEvent.PartitionGap, LogEvent.StoreWriteFailed)]
    public async Task A_damaged_message_is_skipped_and_the_others_are_read()
    {
        var client = _server.Connect();
        foreach (var (index, channel) in _channels.Index())
        {
            await new ChannelServer(client, Stream, partitions: 1).PartitionsAsync(channel);
            foreach (var number in new[] { 0, 7_000_000 + index, 1 })
            {
                await client.SendAsync(Stream, channel, Partitioning.To(0), Message(number));
            }

            StoredFiles.Damage(_server.Options.DataDirectory, $"{7_000_000 + index}");
        }

        await StartAsync(before: 0);

        await RecoversAsync([0, 1], _channels);
    }

    [Fact]
    [Expects(LogEvent.HandlerFailed, LogEvent.DurableMessageGivenUp, LogEvent.ChannelAcceptsNothing, LogEvent.ConsumerGaveUp, LogEvent.DeadLetterNotStored)]
    public async Task A_message_stays_unprocessed_while_neither_the_server_nor_the_outbox_takes_its_dead_letter()
    {
        var once = new RetryOptions { AttemptsMax = 1 };
        _proxy.Rule = static (command, text) => command == IggyCommand.SendMessages && text.Contains(".dead", StringComparison.Ordinal) ? IggyStatus.Unauthorized : IggyStatus.Ok;
        _readers.Add(Mesh.Subscribe<int>("numbers", (number, _, _) => HandleAsync(Inbox, number), new SubscribeOptions { Retry = once }));
        _readers.Add(Mesh.Consume<int>("consumed", "workers", (number, _, _) => HandleAsync("consumed", number), new ConsumeOptions { Retry = once }));

        await PublishAsync(0, 2);

        await MeshFixture.Eventually(
            "both wait",
            () => Channels.Status.Problem?.Contains("a dead letter of", StringComparison.Ordinal) == true && Channels.Status.Problem.Contains("and 1 more", StringComparison.Ordinal));
        Assert.All(_read.Values, Assert.Empty);
        _proxy.Rule = null;
        await RecoversAsync([1], _channels[..2]);
        Assert.Equal((1ul, 1ul), ((await Channels.FindAsync("numbers.dead"))!.Messages, (await Channels.FindAsync("consumed.dead"))!.Messages));

        ValueTask HandleAsync(string channel, int number) => number == 0 ? throw new TimeoutException("no database") : RecordAsync(channel, number);
    }

    private static Chirps.Iggy.Protocol.Messages.IggyMessage Message(int number)
        => DurableCodec.ToIggy(new DurableHeader(Guid.NewGuid(), Engine.Membership.MemberId.Parse("a"), "numbers", default), ServerKit.Message(number).Payload);

    /// <summary>Starts all readers, and waits until they have read some messages.</summary>
    private async Task StartAsync(int before)
    {
        await PublishAsync(0, before);
        var server = new LinkedChannelServer(_host.Services.GetRequiredService<IggyBackendFactory>());
        _readers.Add(Mesh.Subscribe<int>("numbers", (number, _, _) => RecordAsync(Inbox, number)));
        _readers.Add(Mesh.Consume<int>("consumed", "workers", (number, _, _) => RecordAsync("consumed", number)));
        _ = FollowAsync("streamed", new ChannelStart());
        _ = FollowAsync("shared", new ChannelStart { Group = "grains" });
        _replaying = ReplayAsync();
        await MeshFixture.Eventually("all have read", () => _read.Values.All(read => read.Count >= before));

        async Task FollowAsync(string channel, ChannelStart start)
        {
            var feed = new ChannelFeed(server, channel, start, new ChannelFeedOptions(), ready: null, isReportedTo: true);
            _readers.Add(feed);
            while (true)
            {
                var item = await feed.TakeAsync(_ending.Token);
                await (item.Gap is null ? RecordAsync(channel, int.Parse(item.Payload, CultureInfo.InvariantCulture)) : default);
                item.Share?.Finish(item);
            }
        }

        async Task ReplayAsync()
        {
            await foreach (var item in (await Channels.ReplayAsync("replayed", new ReplaySettings { Follow = true })).WithCancellation(_ending.Token))
            {
                await (item.Gap is null ? RecordAsync("replayed", int.Parse(item.Payload, CultureInfo.InvariantCulture)) : default);
            }
        }
    }

    private ValueTask RecordAsync(string channel, int number)
    {
        _read[channel].Enqueue(number);
        return default;
    }

    private async Task PublishAsync(int first, int count)
    {
        var client = Channels.Status.Host.IsDefault ? _server.Connect() : _host.Services.GetRequiredService<IggyBackendFactory>().Link!.Client!;
        foreach (var channel in count > 0 ? _channels : [])
        {
            await new ChannelServer(client, Stream, partitions: 1).PartitionsAsync(channel);
            await client.SendAsync(Stream, channel, Partitioning.To(0), Enumerable.Range(first, count).Select(Message).ToArray());
        }
    }

    private async Task ReportsAsync(int problems, string text)
    {
        var node = _host.Services.GetRequiredService<MeshNode>();
        await MeshFixture.Eventually("the metric counts the problems", () => node.Metrics.ToPrometheusText().Contains($"\nchirps_durable_problems {problems}\n", StringComparison.Ordinal));
        var health = await _host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();

        Assert.Contains(text, Channels.Status.Problem, StringComparison.Ordinal);
        Assert.Contains(text, HealthEndpoints.Describe(node.Health()), StringComparison.Ordinal);
        Assert.Equal((true, HealthStatus.Degraded), (node.Health().IsReady, health.Status));
        Assert.Contains(_warnings.Texts, line => line.Contains("Unauthorized", StringComparison.Ordinal));
    }

    private async Task RecoversAsync(IEnumerable<int> expected, string[] channels)
    {
        await MeshFixture.Eventually("all have read everything, and no problem is left", () => channels.All(channel => _read[channel].Contains(expected.Last())) && Channels.Status.Problem is null);
        Assert.All(channels, channel => Assert.Equal(expected, _read[channel]));
    }
}
