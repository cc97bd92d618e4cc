using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using Chirps.Tests.Cluster;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Providers.Streams.Common;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Streams;

namespace Chirps.Tests.StreamProvider;

/// <summary>Subscriptions whose activation, silo or class is away for a while.</summary>
[Trait("Group", "waits")]
public sealed class ProviderInterruptionTests : IAsyncLifetime
{
    private readonly StreamId _prices = StreamId.Create("prices", "tea");
    private readonly StreamId _account = StreamId.Create(AccountReader.Namespace, Guid.NewGuid());
    private readonly StreamCluster _cluster = new() { Silos = 1 };

    private IAuditor Auditor => _cluster.Orleans.Client.GetGrain<IAuditor>("ann");

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_grain_counts_once_from_the_token_of_another_provider()
    {
        await _cluster.InitializeAsync();
        var state = new Documents.CountOnceExample { Token = new EventSequenceTokenV2(DateTime.UtcNow.Ticks) };
        await _cluster.PublishAsync(_prices, 1, 10);
        var handle = await _cluster.Stream<int>(_prices).SubscribeAsync(state.CountAsync, state.Token);
        await _cluster.DrainAsync();

        await handle.ResumeAsync(state.CountAsync, state.Token);
        await _cluster.PublishAsync(_prices, 100);

        await _cluster.DrainAsync();
        Assert.Equal(111, state.Sum);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp)]
    public async Task Waiting_events_with_equal_contexts_share_a_call_and_are_retried_singly()
    {
        _cluster.Options = static options => (options.EventsPerCallMax, options.Retry) = (3, new RetryOptions { AttemptsMax = 1 });
        await _cluster.InitializeAsync();
        var calls = new Inbox<string> { Handler = static call => call.Contains('6', StringComparison.Ordinal) ? throw new FormatException() : Task.CompletedTask };
        await _cluster.Stream<int>(_prices).SubscribeAsync(batch => calls.OnNextAsync(string.Concat(batch.Select(static one => one.Item))));
        await _cluster.DrainAsync();
        await _cluster.Channels.PauseGroupAsync(_cluster.Channel, "orleans");

        await _cluster.PublishAsync(_prices, 1, 2, 3, 4);
        RequestContext.Set("tenant", 42);
        await _cluster.PublishAsync(_prices, 5, 6, 7, 8, 9);
        RequestContext.Clear();
        await _cluster.Channels.ResumeGroupAsync(_cluster.Channel, "orleans");

        await calls.AssertGetsAsync("123", "4", "5", "7", "89");
        Assert.Equal([null, null, 42, 42, 42], calls.Tenants);
    }

    [Fact]
    public async Task A_rewind_outlives_the_activation_that_subscribed()
    {
        await _cluster.InitializeAsync();
        await _cluster.PublishAsync(_prices, 1, 2, 3);
        await _cluster.DrainAsync();

        await Auditor.SubscribeFrom(_prices, new EventSequenceToken(0), deactivates: true);

        await _cluster.Ledger.Of("ann").AssertGetsAsync(1, 2, 3);
    }

    [Fact]
    [Expects(LogEvent.RewindRetried)]
    public async Task A_rewind_continues_after_a_restart_if_the_grain_resumes_without_a_token()
    {
        ConcurrentDictionary<string, (byte[] State, string Tag)> records = new();
        _cluster.Configure = silo => silo.Services.AddKeyedSingleton<IGrainStorage>("PubSubStore", (services, _) => new PersistentStorage(records, services.GetRequiredService<Serializer>()));
        await _cluster.InitializeAsync();
        await _cluster.PublishAsync(_prices, 1, 2, 3);
        await _cluster.DrainAsync();
        var inbox = _cluster.Ledger.Of("ann");
        var failed = inbox.FailAt(2);
        await Auditor.SubscribeFrom(_prices, new EventSequenceToken(0), deactivates: false);
        await failed;

        await _cluster.RestartAsync(repaired: inbox);
        await _cluster.PublishAsync(_prices, 4);

        await _cluster.DrainAsync();
        Assert.Equal([1, 2, 3, 4], inbox.Items);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, "Orleans")]
    public async Task A_rewind_begins_although_its_grain_could_not_be_activated_in_any_attempt_to_ask_it()
    {
        _cluster.Options = static options => options.Retry = new RetryOptions { AttemptsMax = 2 };
        await _cluster.InitializeAsync();
        await _cluster.PublishAsync(_prices, 1, 2);
        await _cluster.DrainAsync();
        var inbox = _cluster.Ledger.Of("ann");
        var activations = 0;
        inbox.Activating = () => Interlocked.Increment(ref activations) is 2 or 3 ? throw new IOException("database") : Task.CompletedTask;

        await Auditor.SubscribeFrom(_prices, new EventSequenceToken(0), deactivates: true);
        await _cluster.PublishAsync(_prices, 3);

        await _cluster.DrainAsync();
        Assert.Equal([1, 2, 3], inbox.Items);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp)]
    public async Task A_grain_that_deactivates_when_it_fails_is_told_of_the_dead_letter()
    {
        _cluster.Options = static options => options.Retry = new RetryOptions { AttemptsMax = 2 };
        await _cluster.InitializeAsync();
        var id = StreamId.Create(ShortLivedReader.Namespace, "ann");
        var inbox = _cluster.Ledger.Of(id);
        inbox.Handler = static number => number == 2 ? throw new IOException("The database is away.") : Task.CompletedTask;

        await _cluster.PublishAsync(id, 1, 2, 3);

        await inbox.AssertGetsAsync(1, 3);
        Assert.IsType<StreamEventDeliveryFailureException>(Assert.Single(inbox.Errors));
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp)]
    public async Task Dead_letters_are_not_retried_again_for_a_subscriber_that_resumes_before_them()
    {
        _cluster.Options = static options => options.Retry = new RetryOptions { AttemptsMax = 2 };
        await _cluster.InitializeAsync();
        var inbox = await _cluster.SubscribeAsync<int>(_prices);
        inbox.Handler = static number => number is 2 or 3 ? throw new IOException("The database is away.") : Task.CompletedTask;
        await _cluster.PublishAsync(_prices, 1, 2, 3);
        await _cluster.DrainAsync();

        await inbox.Handle.ResumeAsync(inbox, inbox.Tokens[0]);
        await _cluster.PublishAsync(_prices, 4);

        await inbox.AssertGetsAsync(1, 1, 4);
        Assert.Equal(2, inbox.Errors.Count);
    }

    [Fact]
    public async Task A_silo_reads_only_after_its_startup_tasks()
    {
        int[] numbers = [.. Enumerable.Range(0, 30)];
        int[]? early = null;
        _cluster.Configure = silo => silo.AddStartupTask(async (services, _) =>
        {
            // Another group takes many events one by one, so that of the provider would have delivered the first.
            using var read = new SemaphoreSlim(0);
            await using var witness = services.GetRequiredService<IMesh>().Consume<byte[]>(_cluster.Channel, "witness", (_, _, _) =>
            {
                read.Release();
                return ValueTask.CompletedTask;
            });
            foreach (var number in numbers)
            {
                await services.GetRequiredService<IClusterClient>().GetStreamProvider(StreamCluster.Events).GetStream<int>(_account).OnNextAsync(number);
                Assert.True(await read.WaitAsync(MeshFixture.WaitTimeout, CancellationToken.None));
            }

            early = _cluster.Ledger.Of(_account).Items;
        });

        await _cluster.InitializeAsync();

        Assert.Empty(early!);
        await _cluster.Ledger.Of(_account).AssertGetsAsync(numbers);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Expects(LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp, "Orleans", "Polly")]
    public async Task Events_wait_for_the_class_of_their_implicit_subscriber_as_long_as_they_are_retried(bool returns)
    {
        _cluster.Options = options => options.Retry = new RetryOptions { Duration = TimeSpan.FromSeconds(returns ? 600 : 1), LongestPause = TimeSpan.FromSeconds(1) };
        _cluster.Configure = StreamCluster.Without<AccountReader>;
        await _cluster.InitializeAsync();
        _cluster.Configure = null;
        var worker = await _cluster.Orleans.StartAdditionalSiloAsync();
        var manifests = _cluster.Orleans.Silos[0].ServiceProvider.GetRequiredService<IClusterManifestProvider>();
        await MeshFixture.Eventually("the class is known", () => manifests.Current.Silos.ContainsKey(worker.SiloAddress));
        await _cluster.Orleans.StopSiloAsync(worker);

        var witness = await _cluster.SubscribeAsync<int>(_account);
        await _cluster.PublishAsync(_account, 1, 2);
        await witness.AssertGetsAsync(1, 2);
        await (returns ? _cluster.Orleans.StartAdditionalSiloAsync() : Task.CompletedTask);

        await _cluster.DrainAsync();
        Assert.Equal(returns ? [1, 2] : [], _cluster.Ledger.Of(_account).Items);
    }

    [Fact]
    [Expects(LogEvent.ConsumerGaveUp)]
    public async Task An_exception_of_Orleans_in_the_handler_of_a_client_counts_as_an_attempt()
    {
        _cluster.Options = static options => options.Retry = new RetryOptions { AttemptsMax = 1 };
        await _cluster.InitializeAsync();
        var (inbox, calls) = (await _cluster.SubscribeAsync<int>(_prices), 0);
        inbox.Handler = _ =>
        {
            calls++;
            return calls == 1 ? throw new InconsistentStateException("Another activation has written.") : Task.CompletedTask;
        };

        await _cluster.PublishAsync(_prices, 1, 2);

        await inbox.AssertGetsAsync(2);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, "Orleans")]
    public async Task The_time_in_which_a_handler_throws_does_not_count_as_an_absence_of_its_client()
    {
        var (grace, failing, wasAway) = (TimeSpan.FromSeconds(1), new Stopwatch(), false);
        _cluster.Configure = silo => silo.Configure<SiloMessagingOptions>(options => options.ClientDropTimeout = grace / 2).AddOutgoingGrainCallFilter(context =>
        {
            if (context.MethodName != "DeliverBatch" || failing.Elapsed <= grace || wasAway)
            {
                return context.Invoke();
            }

            wasAway = true;
            return Task.FromException((Exception)RuntimeHelpers.GetUninitializedObject(typeof(ClientNotAvailableException))); // its constructors are internal
        });
        await _cluster.InitializeAsync();
        var inbox = await _cluster.SubscribeAsync<int>(_prices);
        inbox.Handler = _ =>
        {
            failing.Start();
            return wasAway ? Task.CompletedTask : throw new IOException("The database is away.");
        };

        await _cluster.PublishAsync(_prices, 1);

        await inbox.AssertGetsAsync(1);
    }
}
