using System.Text;
using Chirps.Iggy.Durable;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Chirps.Tests.StreamProvider;

/// <summary>What the provider promises beyond those of Orleans.</summary>
[Trait("Group", "waits")]
public sealed class ProviderDurabilityTests : IAsyncLifetime
{
    private static readonly Func<int, Task> _succeed = static _ => Task.CompletedTask;

    private readonly StreamId _account = StreamId.Create(AccountReader.Namespace, Guid.NewGuid());
    private readonly StreamId _shortLived = StreamId.Create(ShortLivedReader.Namespace, "ann");
    private readonly StreamCluster _cluster = new() { Silos = 1 };
    private ServerKit? _server;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        await (_server?.DisposeAsync() ?? default);
    }

    [Fact]
    public async Task All_streams_share_one_channel_whose_messages_name_stream_and_type()
    {
        await _cluster.InitializeAsync();

        await _cluster.Stream<IAccountEvent>(StreamId.Create("unread", "ann")).OnNextAsync(new Deposited(1));
        await _cluster.DrainAsync();

        var channel = await _cluster.Channels.FindAsync("orleans/bank/events");
        var stored = await (await _cluster.Channels.ReplayAsync(channel!.Name, new ReplaySettings())).SingleAsync();
        Assert.Equal((8, TimeSpan.FromDays(7)), (channel.Partitions.Count, channel.Retention));
        Assert.Equal(("unread/ann", typeof(Deposited).FullName), (stored.Header?.OrderingKey, stored.Header?.Topic));
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed)]
    public async Task An_unhandled_event_survives_a_stop_of_the_cluster_and_is_not_read_by_another_service()
    {
        await _cluster.InitializeAsync();
        var inbox = _cluster.Ledger.Of(_account);
        inbox.Handler = FailAt(2);
        await _cluster.PublishAsync(_account, 1, 2, 3);
        await inbox.AssertGetsAsync(1);

        _cluster.ServiceId = "shop";
        await _cluster.RestartAsync();
        inbox.Handler = _succeed;
        await _cluster.PublishAsync(_account, 100);
        await inbox.AssertGetsAsync(1, 100);
        (_cluster.ServiceId, _cluster.Options) = ("bank", static options => options.Retention = TimeSpan.FromDays(30));
        await _cluster.RestartAsync();

        await inbox.AssertGetsAsync(1, 100, 2, 3);
        Assert.Equal(TimeSpan.FromDays(30), (await _cluster.Channels.FindAsync(_cluster.Channel))!.Retention);
    }

    [Fact]
    public async Task Tokens_from_before_a_restart_rewind_and_resume_also_inside_a_batch()
    {
        await _cluster.InitializeAsync();
        var grain = _cluster.Ledger.Of(_shortLived);
        await _cluster.Stream<int>(_shortLived).OnNextBatchAsync([1, 2, 3]);
        await grain.AssertGetsAsync(1, 2, 3);

        await _cluster.RestartAsync();
        await _cluster.PublishAsync(_shortLived, 4);
        var rewound = await _cluster.SubscribeAsync<int>(_shortLived, grain.Tokens[1]);
        var migrated = await _cluster.SubscribeAsync<int>(_shortLived, new EventSequenceToken(DateTime.UtcNow.Ticks));

        await Task.WhenAll(grain.AssertGetsAsync(1, 2, 3, 4), rewound.AssertGetsAsync(2, 3, 4), migrated.AssertGetsAsync(1, 2, 3, 4));
    }

    [Fact]
    [Expects(LogEvent.ReaderSkipped)]
    public async Task A_token_whose_event_has_expired_gets_the_gap_and_then_the_oldest_event()
    {
        _server = await ServerKit.StartAsync(static options => options with { SegmentBytes = 64 * 1024 });
        (_cluster.ServerUrl, _cluster.Options) = (_server.Url, static options => options.Partitions = 1);
        await _cluster.InitializeAsync();
        await _cluster.PublishAsync(_account, 1);
        await _cluster.Stream<byte[]>(StreamId.Create("unread", "filler")).OnNextAsync(new byte[100_000]);
        await _cluster.PublishAsync(_account, 2);
        await _cluster.DrainAsync();
        await _server.Connect().DeleteSegmentsAsync(_cluster.Channels.Status.Stream, _cluster.Channel, 0, 1);

        var rewound = await _cluster.SubscribeAsync<int>(_account, _cluster.Ledger.Of(_account).Tokens[0]);
        var oldest = await _cluster.SubscribeAsync<int>(_account, new EventSequenceToken(0));

        await Task.WhenAll(rewound.AssertGetsAsync(2), oldest.AssertGetsAsync(2));
        Assert.Equal(0ul, Assert.IsType<DurableGapException>(Assert.Single(rewound.Errors)).Wanted);
        Assert.Empty(oldest.Errors);
    }

    [Fact]
    [Expects(LogEvent.EventsOfOtherType)]
    public async Task Events_of_another_type_are_left_out_with_one_error_for_each_subscription_and_type()
    {
        await _cluster.InitializeAsync();
        var (client, grain) = (await _cluster.SubscribeAsync<int>(_account), _cluster.Ledger.Of(_account));
        var stream = _cluster.Orleans.Silos[0].ServiceProvider.GetRequiredService<IClusterClient>().GetStreamProvider(StreamCluster.Events).GetStream<object?>(_account);

        await stream.OnNextBatchAsync([1, "text", 2]);
        await stream.OnNextAsync("more text");
        await stream.OnNextBatchAsync([null, DayOfWeek.Wednesday]);
        await stream.OnNextAsync(4);

        await Task.WhenAll(client.AssertGetsAsync(1, 2, 3, 4), grain.AssertGetsAsync(1, 2, 3, 4));
        Assert.All([client, grain], static inbox => Assert.Equal([typeof(InvalidCastException), typeof(InvalidCastException)], inbox.Errors.Select(static error => error.GetType())));
    }

    [Theory]
    [InlineData(17, "DurableBytes")]
    [InlineData(101, "MaxMessageBodySize")]
    public async Task An_event_that_is_too_large_is_refused_with_the_limit_and_the_client_keeps_working(int megabytes, string limit)
    {
        await _cluster.InitializeAsync();

        var refusal = await Assert.ThrowsAsync<DurablePublishException>(() => _cluster.Stream<byte[]>(StreamId.Create("unread", "large")).OnNextAsync(new byte[megabytes << 20]));
        await _cluster.PublishAsync(_account, 1);

        Assert.False(refusal.MayHaveBeenStored);
        Assert.Contains(limit, refusal.Message, StringComparison.Ordinal);
        await _cluster.Ledger.Of(_account).AssertGetsAsync(1);
    }

    [Fact]
    public async Task A_subscription_without_a_token_gets_only_later_events()
    {
        await _cluster.InitializeAsync();
        await _cluster.PublishAsync(_account, 1);
        await _cluster.DrainAsync();

        var inbox = await _cluster.SubscribeAsync<int>(_account);
        await _cluster.PublishAsync(_account, 2);

        await inbox.AssertGetsAsync(2);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp)]
    public async Task A_failing_event_becomes_a_dead_letter_that_is_resent_only_to_its_grain()
    {
        _cluster.Options = static options => options.Retry = new RetryOptions { AttemptsMax = 2 };
        await _cluster.InitializeAsync();
        var (grain, client) = (_cluster.Ledger.Of(_account), await _cluster.SubscribeAsync<int>(_account));
        grain.Handler = FailAt(1);
        await _cluster.PublishAsync(_account, 1, 2);
        await grain.AssertGetsAsync(2);

        grain.Handler = _succeed;
        Assert.Equal(1, await _cluster.Channels.ResendAsync($"{_cluster.Channel}.dead"));
        await _cluster.PublishAsync(_account, 3);

        await Task.WhenAll(grain.AssertGetsAsync(2, 1, 3), client.AssertGetsAsync(1, 2, 3));
        Assert.IsType<StreamEventDeliveryFailureException>(Assert.Single(grain.Errors));
        Assert.Empty(client.Errors);
    }

    [Fact]
    [Expects(LogEvent.ImplicitClassUnusable)]
    public async Task A_key_that_does_not_fit_an_implicit_subscriber_reaches_the_others()
    {
        var stream = StreamId.Create(AccountReader.Namespace, "ann");
        await _cluster.InitializeAsync();
        var client = await _cluster.SubscribeAsync<int>(stream);

        await _cluster.PublishAsync(stream, 1);

        await client.AssertGetsAsync(1);
    }

    [Fact]
    [Expects(LogEvent.RewindRetried, LogEvent.RewindSkipped, LogEvent.ConsumerGaveUp)]
    public async Task An_event_that_fails_during_a_rewind_becomes_a_dead_letter_and_costs_no_other()
    {
        _cluster.Options = static options => options.Retry = new RetryOptions { AttemptsMax = 2 };
        await _cluster.InitializeAsync();
        await _cluster.PublishAsync(_account, 1, 2, 3);
        await _cluster.DrainAsync();
        var inbox = new Inbox<int> { Handler = FailAt(2) };

        await _cluster.Stream<int>(_account).SubscribeAsync(inbox, new EventSequenceToken(0));

        await inbox.AssertGetsAsync(1, 3);
        Assert.IsType<StreamEventDeliveryFailureException>(Assert.Single(inbox.Errors));
        Assert.Equal(1ul, (await (await _cluster.Channels.ReplayAsync($"{_cluster.Channel}.dead", new ReplaySettings())).SingleAsync()).Dead?.Offset);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp)]
    public async Task Neither_a_failing_stream_nor_a_foreign_message_delays_its_partition()
    {
        _cluster.Options = static options => options.Partitions = 1;
        await _cluster.InitializeAsync();
        _cluster.Ledger.Of(_account).Handler = FailAt(1);

        await Task.WhenAll(Enumerable.Range(0, 2000).Select(_ => _cluster.PublishAsync(_account, 1)));
        await _cluster.Channels.PublishAsync(_cluster.Channel, "typed by hand"u8.ToArray(), new PublishSettings("short-lived/ann"));
        await _cluster.PublishAsync(_shortLived, 7);

        await _cluster.Ledger.Of(_shortLived).AssertGetsAsync(7);
        Assert.Equal("unreadable", (await (await _cluster.Channels.ReplayAsync($"{_cluster.Channel}.dead", new ReplaySettings())).SingleAsync()).Dead?.Reason);
    }

    [Fact]
    [Expects(LogEvent.PartitionWentBack, LogEvent.PartitionGap)]
    public async Task A_subscriber_gets_the_events_of_an_emptied_channel_although_their_offsets_are_not_new()
    {
        await _cluster.InitializeAsync();
        await _cluster.PublishAsync(_account, 1, 2, 3);
        await _cluster.DrainAsync();

        await _cluster.Channels.EmptyAsync(_cluster.Channel);
        await _cluster.PublishAsync(_account, 4);

        await _cluster.Ledger.Of(_account).AssertGetsAsync(1, 2, 3, 4);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, "Orleans")] // calls to grains of the stopping silo
    public async Task Subscriptions_get_each_event_once_while_silos_come_and_go()
    {
        await _cluster.InitializeAsync();
        StreamId[] ids = [.. Enumerable.Range(0, 32).Select(static number => StreamId.Create("moving", number))];
        var inboxes = await Task.WhenAll(ids.Select(id => _cluster.SubscribeAsync<int>(id)));
        await Task.WhenAll(ids.Select(id => _cluster.PublishAsync(id, 1)));

        var second = await _cluster.Orleans.StartAdditionalSiloAsync();
        await Task.WhenAll(ids.Select(id => _cluster.PublishAsync(id, 2, 3)));
        await _cluster.Orleans.StopSiloAsync(second);
        await Task.WhenAll(ids.Select(id => _cluster.PublishAsync(id, 4)));

        await Task.WhenAll(inboxes.Select(static inbox => inbox.AssertGetsAsync(1, 2, 3, 4)));
    }

    [Theory]
    [InlineData("away", 3_600_000, true)]
    [InlineData("away", 100, false)]
    [InlineData("hosted-127.0.0.1:1@1", 3_600_000, false)]
    [Expects(LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp, "Orleans", "Polly")]
    public async Task A_client_without_a_gateway_keeps_its_subscription_while_it_may_return(string client, int dropMilliseconds, bool isKept)
    {
        var calls = 0;
        _cluster.Options = static options => options.Retry = new RetryOptions { Duration = TimeSpan.FromSeconds(1), LongestPause = TimeSpan.FromMilliseconds(100) };
        _cluster.Configure = silo => silo.Configure<SiloMessagingOptions>(options => options.ClientDropTimeout = TimeSpan.FromMilliseconds(dropMilliseconds)).AddOutgoingGrainCallFilter(call =>
        {
            Interlocked.Add(ref calls, call.TargetId.IsClient() ? 1 : 0);
            return call.Invoke();
        });
        await _cluster.InitializeAsync();
        var (id, services) = (StreamId.Create("prices", "tea"), _cluster.Orleans.Client.ServiceProvider);
        var manager = services.GetRequiredService<IStreamSubscriptionManagerAdmin>().GetStreamSubscriptionManager(StreamSubscriptionManagerType.ExplicitSubscribeOnly);
        var observer = _cluster.Orleans.Client.GetGrain<IAuditor>(GrainId.Create("sys.client", $"{client}+{Guid.NewGuid():N}"));
        await manager.AddSubscription(StreamCluster.Events, id, (GrainReference)observer);

        await _cluster.PublishAsync(id, 1);
        await (isKept ? MeshFixture.Eventually("the retry duration is over", () => Volatile.Read(ref calls) > 40) : _cluster.DrainAsync());

        Assert.Equal(isKept, (await manager.GetSubscriptions(StreamCluster.Events, id)).Any());
        Assert.Null(await _cluster.Channels.FindAsync($"{_cluster.Channel}.dead"));
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp, LogEvent.StreamFilterFailed)]
    public async Task An_event_of_a_renamed_class_fails_with_advice()
    {
        _cluster.Options = static options => options.Retry = new RetryOptions { AttemptsMax = 1 };
        await _cluster.InitializeAsync();
        var id = StreamId.Create("prices", "tea");
        await _cluster.Stream<object>(id).OnNextAsync(new Price1(5));
        await _cluster.DrainAsync();
        var stored = await (await _cluster.Channels.ReplayAsync(_cluster.Channel, new ReplaySettings())).SingleAsync();
        var inbox = await _cluster.SubscribeAsync<object>(id);

        var former = Encoding.Latin1.GetString(stored.Payload).Replace(nameof(Price1), "Price0", StringComparison.Ordinal);
        await _cluster.Channels.PublishAsync(_cluster.Channel, Encoding.Latin1.GetBytes(former), new PublishSettings("prices/tea"));
        await _cluster.Stream<object>(id).OnNextAsync(new Price1(6));

        await inbox.AssertGetsAsync(new Price1(6));
        Assert.Contains("renamed", Assert.Single(inbox.Errors).Message, StringComparison.Ordinal);
    }

    private static Func<int, Task> FailAt(int poison) => number => number == poison ? throw new IOException("The database is away.") : Task.CompletedTask;
}

[GenerateSerializer]
public sealed record Price1(int Cents);
