using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Chirps.Grains.DurableStream;
using Chirps.Node;
using Chirps.Tests.Iggy;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Streams;

namespace Chirps.Tests.Cluster;

public interface IOrderReaderGrain : IGrainWithStringKey
{
    Task Subscribe();
}

/// <summary>Reads orders as the reader <c>shop</c>, with the handler that a test has registered for its key.</summary>
public abstract class OrderReaderGrain : Grain, IOrderReaderGrain
{
    private StreamSubscriptionHandle<DurableEntry>? _handle;

    public static ConcurrentDictionary<string, Func<int, StreamSubscriptionHandle<DurableEntry>, Task>> Handlers { get; } = new();

    public async Task Subscribe()
    {
        var orders = this.GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable(DurableCluster.Channel));
        _handle = await orders.SubscribeAsync((entry, _) => Handlers[this.GetPrimaryKeyString()](DurableObserver.Number(entry), _handle!), DurableToken.Resume("shop"));
    }
}

public sealed class SerialOrderReaderGrain : OrderReaderGrain;

[Reentrant]
public sealed class ReentrantOrderReaderGrain : OrderReaderGrain;

/// <summary>Deactivates after each order, and resumes as the reader or group of its key.</summary>
public sealed class ShortLivedOrderReaderGrain : Grain, IOrderReaderGrain
{
    public Task Subscribe() => Task.CompletedTask;

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        var key = this.GetPrimaryKeyString();
        var position = key == "group" ? DurableToken.Share(key) : DurableToken.Resume(key);
        var orders = this.GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable(DurableCluster.Channel));
        var handles = await orders.GetAllSubscriptionHandles();
        await (handles.Count > 0 ? handles[0].ResumeAsync(HandleAsync, position) : orders.SubscribeAsync(HandleAsync, position));

        Task HandleAsync(DurableEntry entry, StreamSequenceToken? token)
        {
            DeactivateOnIdle();
            return OrderReaderGrain.Handlers[key](DurableObserver.Number(entry), null!);
        }
    }
}

[Trait(TestServer.Trait, "Iggy")]
public sealed class DurableGrainTests
{
    private readonly ConcurrentQueue<int> _handled = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Expects("Orleans")]
    [Trait("Group", "waits")]
    public async Task A_handler_that_takes_longer_than_the_timeout_of_Orleans_gets_each_message_once(bool isReentrant)
    {
        await using var cluster = await DurableCluster.StartAsync(triesMax: int.MaxValue);
        await SubscribeAsync(cluster, async (number, _) =>
        {
            _handled.Enqueue(number);
            if (number == 1)
            {
                await MeshFixture.Eventually("the second attempt has timed out, too", () => cluster.Metrics.Redeliveries >= 2);
            }

            SetResponseTimeout(cluster, TimeSpan.FromSeconds(number == 0 ? 0.5 : 30));
        }, isReentrant);

        await cluster.PublishAsync(0, 4);

        await MeshFixture.Eventually("the last one is handled, or one again", () => _handled.Count >= 4);
        Assert.Equal([0, 1, 2, 3], _handled);
        Assert.Equal(0, cluster.Metrics.DeadLetters);
    }

    [Theory]
    [InlineData("reader")]
    [InlineData("group")]
    [Trait("Group", "waits")]
    public async Task A_grain_that_is_activated_again_gets_no_finished_message(string key)
    {
        await using var cluster = await DurableCluster.StartAsync();
        OrderReaderGrain.Handlers[key] = (number, _) =>
        {
            _handled.Enqueue(number);
            return Task.CompletedTask;
        };
        await cluster.PublishAsync(0, 5);

        await cluster.Silo.GetRequiredService<IGrainFactory>().GetGrain<IOrderReaderGrain>(key, typeof(ShortLivedOrderReaderGrain).FullName).Subscribe();

        await MeshFixture.Eventually("five are handled", () => _handled.Count >= 5);
        Assert.Equal([0, 1, 2, 3, 4], _handled);
    }

    [Fact]
    [Expects("Orleans")]
    [Trait("Group", "waits")]
    public async Task A_grain_misses_nothing_when_it_unsubscribes_during_deliveries()
    {
        await using var cluster = await DurableCluster.StartAsync(triesMax: int.MaxValue);
        var unsubscribed = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        await SubscribeAsync(cluster, (number, handle) =>
        {
            _handled.Enqueue(number);
            _ = number == 0 && unsubscribed.TrySetResult(handle.UnsubscribeAsync());
            return Task.CompletedTask;
        });
        await cluster.PublishAsync(0, 1000);
        await await unsubscribed.Task.WaitAsync(MeshFixture.WaitTimeout);
        await cluster.RestartSiloAsync(); // stores the progress

        var second = await cluster.SubscribeAsync(DurableToken.Resume("shop"), inSilo: true);
        await second.Until(static numbers => numbers.Contains(999));

        Assert.Equal(Enumerable.Range(0, 1000), _handled.Union(second.Numbers));
    }

    [Fact]
    [Expects("Orleans")]
    [Trait("Group", "waits")]
    public async Task A_message_is_retried_beyond_the_eight_attempts_of_other_calls()
    {
        await using var cluster = await DurableCluster.StartAsync(triesMax: int.MaxValue);
        await SubscribeAsync(cluster, (number, _) =>
        {
            _handled.Enqueue(number);
            return _handled.Count < 12 ? throw new TimeoutException("no database") : Task.CompletedTask;
        });

        await cluster.PublishAsync(0, 2);

        await MeshFixture.Eventually("the next one is handled", () => _handled.Contains(1));
        Assert.Equal((13, 0L), (_handled.Count, cluster.Metrics.DeadLetters));
    }

    [Fact]
    public async Task A_delivery_that_Orleans_starts_without_a_flow_is_still_known_at_its_retries()
    {
        var call = (DurableCall)RuntimeHelpers.GetUninitializedObject(typeof(DurableCall)); // only its identity matters
        Task<DurableCall?> delivering;

        using (ExecutionContext.SuppressFlow())
        {
            delivering = DeliverAsync();
            Assert.True(ExecutionContext.IsFlowSuppressed());
        }

        Assert.Same(call, await delivering);

        async Task<DurableCall?> DeliverAsync()
        {
            DurableBackoff.CurrentCall = call;
            await Task.Yield();
            return DurableBackoff.CurrentCall;
        }
    }

    [Fact]
    public void Streams_have_the_retry_rule_of_consumers_unless_a_program_sets_values()
    {
        var (consumer, server) = (new RetryOptions(), new SwitchedServer());
        var defaults = new DurableStreamOptions { Server = server, Node = static () => default };
        var set = new DurableStreamOptions { Server = server, Node = static () => default, TriesMax = 3, Retry = new StreamRetryOptions { AttemptsMax = 5, FirstPause = TimeSpan.FromSeconds(1) } };

        Assert.Equal((consumer.FirstPause, consumer.LongestPause, consumer.Duration), (defaults.RetryRule.FirstPause, defaults.RetryRule.LongestPause, defaults.RetryRule.Duration));
        Assert.True(defaults.DeliveryTimeMax > consumer.Duration + consumer.LongestPause);
        Assert.Equal((3, TimeSpan.FromSeconds(1)), (set.TriesMax, set.RetryPauseMin));
    }

    /// <summary>Changes the timeout of a running silo. As an option, a short one would also apply while the silo starts.</summary>
    private static void SetResponseTimeout(DurableCluster cluster, TimeSpan timeout)
    {
        var type = typeof(GrainInterfaceTypeToGrainTypeResolver).Assembly.GetType("Orleans.Runtime.IRuntimeClient")!;
        _ = type.GetMethod("SetResponseTimeout")!.Invoke(cluster.Silo.GetRequiredService(type), [timeout]);
    }

    private static Task SubscribeAsync(DurableCluster cluster, Func<int, StreamSubscriptionHandle<DurableEntry>, Task> handler, bool isReentrant = false)
    {
        var key = Guid.NewGuid().ToString();
        OrderReaderGrain.Handlers[key] = handler;
        var type = isReentrant ? typeof(ReentrantOrderReaderGrain) : typeof(SerialOrderReaderGrain);
        return cluster.Silo.GetRequiredService<IGrainFactory>().GetGrain<IOrderReaderGrain>(key, type.FullName).Subscribe();
    }
}
