using System.Buffers;
using System.Collections.Concurrent;
using System.Diagnostics;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Hosting;

/// <summary>Memory runs out once on the way of a durable message to its handler.</summary>
[Expects(LogEvent.LoopFailed, LogEvent.DurableHandlerFailed, LogEvent.ConsumerFailed, LogEvent.DurableReadingFailed)]
public sealed class FullHeapTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();
    private readonly ConcurrentQueue<int> _handled = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Theory]
    [InlineData(1, "deserializing")]
    [InlineData(1, "retrying")]
    [InlineData(4, "deserializing")]
    [InlineData(4, "retrying")]
    public async Task A_subscriber_gets_every_message(int concurrency, string step)
    {
        var heap = new Heap(step);
        var mesh = await StartAsync(heap);
        using var subscription = mesh.Subscribe<int>("jobs", (job, _, _) => Handle(heap, job), new SubscribeOptions { Concurrency = concurrency });

        await mesh.SendToAsync(mesh.Self.Id, 0, MessageProfile.Durable, "jobs");
        await mesh.SendToAsync(mesh.Self.Id, 1, MessageProfile.Durable, "jobs");

        await MeshFixture.Eventually("both are handled", () => _handled.Count == 2);
        Assert.Equal([0, 1], _handled.Order());
    }

    [Theory]
    [InlineData("deserializing")]
    [InlineData("retrying")]
    public async Task A_consumer_gets_every_message_in_order(string step)
    {
        var heap = new Heap(step);
        var mesh = await StartAsync(heap);
        using var consumer = mesh.Consume<int>("jobs", "workers", (job, _, _) => Handle(heap, job));

        await mesh.PublishAsync("jobs", 0, new SendOptions { OrderingKey = "one" });
        await mesh.PublishAsync("jobs", 1, new SendOptions { OrderingKey = "one" });

        await MeshFixture.Eventually("both are handled", () => _handled.Count == 2);
        Assert.Equal([0, 1], _handled);
    }

    [Fact]
    public async Task A_replay_fails_instead_of_skipping_the_message()
    {
        var heap = new Heap("deserializing");
        var mesh = await StartAsync(heap);
        using var consumer = mesh.Consume<byte[]>("jobs", "witness", (_, _, _) => Handle(heap, 0));
        await mesh.PublishAsync("jobs", 7);
        await MeshFixture.Eventually("it is stored", () => !_handled.IsEmpty);

        await Assert.ThrowsAsync<InsufficientMemoryException>(() => mesh.ReplayAsync<int>("jobs").AnyAsync().AsTask());

        Assert.Equal(7, (await mesh.ReplayAsync<int>("jobs").SingleAsync()).Value);
    }

    private ValueTask Handle(Heap heap, int job)
    {
        heap.FailWithRetry();
        _handled.Enqueue(job);
        return default;
    }

    private async Task<IMesh> StartAsync(Heap heap)
        => (await _hosts.StartHostAsync("a", services => services.AddSingleton<TimeProvider>(heap).AddSingleton<IMeshSerializer>(heap))).Services.GetRequiredService<IMesh>();

    /// <summary>The serializer and the clock, which are the places where a test can throw inside of Chirps.</summary>
    private sealed class Heap(string step) : TimeProvider, IMeshSerializer
    {
        private readonly JsonMeshSerializer _json = new();
        private bool _hasFailed;
        private int _failingThread;

        /// <summary>Fails a handler, and then the code that plans its retry.</summary>
        public void FailWithRetry()
        {
            if (Fails("retrying"))
            {
                _failingThread = Environment.CurrentManagedThreadId;
                throw new InsufficientMemoryException();
            }
        }

        public override long GetTimestamp()
        {
            var thread = Environment.CurrentManagedThreadId;
            return Interlocked.CompareExchange(ref _failingThread, 0, thread) == thread ? throw new InsufficientMemoryException() : Stopwatch.GetTimestamp();
        }

        public void Write<T>(T value, IBufferWriter<byte> output) => _json.Write(value, output);

        public T Read<T>(ReadOnlySpan<byte> bytes) => Fails("deserializing") ? throw new InsufficientMemoryException() : _json.Read<T>(bytes);

        private bool Fails(string at) => at == step && !Interlocked.Exchange(ref _hasFailed, true);
    }
}
