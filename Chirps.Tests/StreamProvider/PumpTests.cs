using Chirps.Channels.StreamSubscriptions;
using Chirps.Grains.EventStream;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace Chirps.Tests.StreamProvider;

/// <summary>Each subscription has its own position, retries and dead letters.</summary>
[Trait("Group", "waits")]
public sealed class PumpTests : IAsyncLifetime
{
    private readonly StreamId _prices = StreamId.Create("prices", "tea");
    private readonly StreamCluster _cluster = new() { Silos = 1 };

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_subscription_without_a_token_begins_at_its_notice_although_the_provider_lags()
    {
        await _cluster.InitializeAsync();
        await _cluster.PublishAsync(_prices, 1);
        await _cluster.DrainAsync();
        await _cluster.Channels.PauseGroupAsync(_cluster.Channel, "orleans");
        await _cluster.PublishAsync(_prices, 2);

        var inbox = await _cluster.SubscribeAsync<int>(_prices);
        await _cluster.PublishAsync(_prices, 3);
        await _cluster.Channels.ResumeGroupAsync(_cluster.Channel, "orleans");

        await inbox.AssertGetsAsync(3);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp)]
    public async Task Subscribers_retry_and_give_up_by_themselves_while_another_one_holds_the_progress()
    {
        _cluster.Options = static options => options.Retry = new RetryOptions { Decide = static failure => failure is FormatException ? RetryDecision.DeadLetter : default };
        await _cluster.InitializeAsync();
        string[] keys = ["stuck", "ann", "bob"];
        await Task.WhenAll(keys.Select(key => _cluster.Auditor(key).Subscribe(_prices)));
        await _cluster.DrainAsync();
        var (stuck, others, attempts) = (_cluster.Ledger.Of("stuck"), keys[1..].Select(_cluster.Ledger.Of).ToList(), 0);
        stuck.Handler = static _ => throw new IOException("The database is away.");
        others.ForEach(inbox => inbox.Handler = number => number switch
        {
            2 when Interlocked.Increment(ref attempts) <= 2 => throw new IOException("The database is away."),
            3 when inbox.Errors.IsEmpty => throw new FormatException(),
            _ => Task.CompletedTask,
        });

        await _cluster.PublishAsync(_prices, 1, 2, 3, 4);

        await Task.WhenAll(others.Select(static inbox => inbox.AssertGetsAsync(1, 2, 4)));
        Assert.Equal(4ul, (await _cluster.Channels.LagAsync(_cluster.Channel)).Single(static reader => reader.IsGroup).Lag);
        Assert.Equal(2, await _cluster.Channels.ResendAsync($"{_cluster.Channel}.dead"));
        stuck.Handler = static _ => Task.CompletedTask;
        await _cluster.DrainAsync();
        await Task.WhenAll([stuck.AssertGetsAsync(1, 2, 3, 4), .. others.Select(static inbox => inbox.AssertGetsAsync(1, 2, 4, 3))]);
    }

    [Fact]
    [Expects(LogEvent.ConsumerGaveUp)]
    public async Task An_event_that_is_resent_after_its_subscription_has_ended_waits_again()
    {
        _cluster.Options = static options => options.Retry = new RetryOptions { AttemptsMax = 1 };
        await _cluster.InitializeAsync();
        var (ann, letters) = (_cluster.Auditor("ann"), $"{_cluster.Channel}.dead");
        await ann.Subscribe(_prices);
        await Task.WhenAll(_cluster.Ledger.Of("ann").FailAt(1), _cluster.PublishAsync(_prices, 1));
        await _cluster.DrainAsync();
        await ann.Unsubscribe(_prices);
        await _cluster.DrainAsync();

        Assert.Equal(1, await _cluster.Channels.ResendAsync(letters));
        await _cluster.DrainAsync();

        Assert.Contains("has no subscription", Assert.Single(await _cluster.Channels.ListDeadLettersAsync(letters).ToListAsync()).Error, StringComparison.Ordinal);
        _cluster.Ledger.Of("ann").Handler = static _ => Task.CompletedTask;
        await ann.Subscribe(_prices);
        await _cluster.Channels.ResendAsync(letters);
        await _cluster.Ledger.Of("ann").AssertGetsAsync(1);
    }

    [Theory]
    [InlineData(300, 1)]
    [InlineData(12, 1)] // the call times out while the pause waits
    [InlineData(12, 2)]
    [Expects("Orleans.Runtime.CallbackData", "Orleans.Messaging")]
    public async Task A_pause_waits_for_the_handler_of_a_grain_that_outlasts_the_handover(int responseSeconds, int eventsPerCall)
    {
        _cluster.Options = options => options.EventsPerCallMax = eventsPerCall;
        _cluster.Configure = silo => silo.Configure<SiloMessagingOptions>(options => options.ResponseTimeout = TimeSpan.FromSeconds(responseSeconds));
        await _cluster.InitializeAsync();
        await _cluster.Auditor("ann").Subscribe(_prices);
        var (begun, release) = (new TaskCompletionSource(), new TaskCompletionSource());
        _cluster.Ledger.Of("ann").Handler = _ =>
        {
            begun.TrySetResult();
            return release.Task;
        };
        int[] events = [.. Enumerable.Range(1, eventsPerCall)];
        await _cluster.DrainAsync();
        await _cluster.Channels.PauseGroupAsync(_cluster.Channel, "orleans");
        await _cluster.PublishAsync(_prices, events);
        await Task.WhenAll(_cluster.Channels.ResumeGroupAsync(_cluster.Channel, "orleans"), begun.Task.WaitAsync(MeshFixture.WaitTimeout));

        var isPaused = await _cluster.Channels.PauseGroupAsync(_cluster.Channel, "orleans");
        release.SetResult();

        Assert.False(isPaused);
        Assert.True(await _cluster.Channels.PauseGroupAsync(_cluster.Channel, "orleans"));
        Assert.Equal(events, _cluster.Ledger.Of("ann").Items);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed)]
    public async Task A_subscription_counts_toward_an_outage_of_its_class_from_its_failure_until_it_succeeds_or_ends()
    {
        await _cluster.InitializeAsync();
        var outages = _cluster.Orleans.Silos[0].ServiceProvider.GetRequiredKeyedService<EventChannel>(StreamCluster.Events).Delivery.Outages;
        string[] keys = ["ann", "bob", "eve"];
        await Task.WhenAll(keys.Select(key => _cluster.Auditor(key).Subscribe(_prices)));

        await Task.WhenAll(_cluster.Ledger.Of("ann").FailAt(1), _cluster.Ledger.Of("bob").FailAt(1), _cluster.PublishAsync(_prices, 1, 2));

        await _cluster.Ledger.Of("eve").AssertGetsAsync(1, 2);
        await MeshFixture.Eventually("two fail", () => Failing() == 2);
        _cluster.Ledger.Of("ann").Handler = static _ => Task.CompletedTask;
        await _cluster.Auditor("bob").Unsubscribe(_prices);
        await MeshFixture.Eventually("none fails", () => Failing() == 0);

        int Failing() => outages.Add(_cluster.Auditor("ann").GetGrainId().Type, 0);
    }

    [Fact]
    public async Task A_client_that_has_lost_its_subscriptions_continues_at_its_position_or_is_told()
    {
        var isCutOff = false;
        _cluster.Configure = silo => silo.AddOutgoingGrainCallFilter(call => isCutOff && call.MethodName == "DeliverBatch" ? throw new TimeoutException() : call.Invoke());
        await _cluster.InitializeAsync();
        var known = await _cluster.SubscribeAsync<int>(_prices);
        await _cluster.PublishAsync(_prices, 1);
        var fresh = await _cluster.SubscribeAsync<int>(_prices);
        await _cluster.DrainAsync();
        isCutOff = true;
        var unplaced = await _cluster.SubscribeAsync<int>(_prices);
        isCutOff = false;
        await _cluster.DrainAsync();
        await Task.WhenAll(new[] { known.Handle, fresh.Handle, unplaced.Handle }.Select(_cluster.DropAsync));
        await _cluster.PublishAsync(_prices, 2);
        await _cluster.DrainAsync();

        _cluster.Reconnect();

        await Task.WhenAll(known.AssertGetsAsync(1, 2), fresh.AssertGetsAsync(2));
        await MeshFixture.Eventually("it is told", () => unplaced.Errors.Count == 1);
        await _cluster.PublishAsync(_prices, 3);
        await Task.WhenAll(known.AssertGetsAsync(1, 2, 3), fresh.AssertGetsAsync(2, 3), unplaced.AssertGetsAsync(3));
        Assert.Empty(known.Errors.Concat(fresh.Errors));
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed)]
    public async Task A_quick_subscriber_does_not_get_the_backlog_of_a_slow_one_after_restarts()
    {
        await _cluster.InitializeAsync();
        var (slow, quick) = (_cluster.Ledger.Of("slow"), _cluster.Ledger.Of("quick"));
        await Task.WhenAll(_cluster.Auditor("slow").Subscribe(_prices), _cluster.Auditor("quick").Subscribe(_prices));
        await Task.WhenAll(slow.FailAt(2), _cluster.PublishAsync(_prices, 1, 2, 3), quick.FailAt(3));

        await _cluster.RestartAsync(repaired: quick);
        await quick.AssertGetsAsync(1, 2, 3);
        await MeshFixture.Eventually("a crash would keep its position", () => Positions().Any(one => one.Sequence == quick.Tokens[^1].SequenceNumber));
        await _cluster.RestartAsync(repaired: slow);
        await _cluster.PublishAsync(_prices, 4);

        await Task.WhenAll(slow.AssertGetsAsync(1, 2, 3, 4), quick.AssertGetsAsync(1, 2, 3, 4));
        await MeshFixture.Eventually("the progress of the group is enough again", () => Positions().Length == 0);

        PositionRecord[] Positions()
            => _cluster.Orleans.Silos[0].ServiceProvider.GetRequiredKeyedService<EventChannel>(StreamCluster.Events).Delivery.Registry.Records.Of<PositionRecord>(_prices.ToString());
    }

    [Fact]
    public async Task A_handler_can_await_another_event_although_it_takes_the_last_place()
    {
        _cluster.Options = static options => options.ConcurrentCallsMax = 1;
        await _cluster.InitializeAsync();
        var (outer, inner) = (StreamId.Create(AccountReader.Namespace, Guid.NewGuid()), StreamId.Create(AccountReader.Namespace, Guid.NewGuid()));
        var (watch, began) = (System.Diagnostics.Stopwatch.StartNew(), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        _cluster.Ledger.Of(outer).Handler = _ =>
        {
            began.SetResult();
            return _cluster.Ledger.Of(inner).AssertGetsAsync(2);
        };

        await _cluster.PublishAsync(outer, 1);
        await began.Task.WaitAsync(MeshFixture.WaitTimeout);
        await _cluster.PublishAsync(inner, 2);

        await _cluster.Ledger.Of(outer).AssertGetsAsync(1);
        Assert.True(watch.Elapsed >= Chirps.Grains.EventStream.CallLimit.CountedTime);
    }
}
