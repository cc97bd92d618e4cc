using System.Buffers;
using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using System.Threading.Channels;
using Chirps.Node;
using Chirps.Tests.Node;
using Chirps.Tests.Released;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Hosting;

public sealed class MeshMessageTests : IAsyncLifetime
{
    private static readonly byte[] _bytes = [0, 1, 255];

    private readonly MeshHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task Bytes_and_text_are_sent_unchanged_and_everything_else_as_JSON()
    {
        var meshes = await _hosts.StartAsync("a", "b");

        Assert.Equal(_bytes, await Exchange<byte[], byte[]>(_bytes));
        Assert.Equal(_bytes, (await Exchange<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>(_bytes)).ToArray());
        Assert.Equal(_bytes, (await Exchange<Memory<byte>, ArraySegment<byte>>(_bytes)).ToArray());
        Assert.Equal("Grüße"u8.ToArray(), await Exchange<string, byte[]>("Grüße"));
        Assert.Equal("Grüße", await Exchange<string, string>("Grüße"));
        Assert.Equal("""{"item":"pen","count":2}""", await Exchange<Order, string>(new Order("pen", 2)));
        Assert.Equal(new Order("pen", 2), await Exchange<string, Order>("""{"Item":"pen","Count":2}"""));

        async Task<TReceived> Exchange<TSent, TReceived>(TSent message)
        {
            var received = new TaskCompletionSource<TReceived>();
            await using var subscription = meshes[1].Subscribe<TReceived>("values", (value, _, _) =>
            {
                received.SetResult(value);
                return default;
            });
            var receipt = await meshes[0].SendToAsync(meshes[1].Self.Id, message, MessageProfile.Control, "values");
            Assert.Equal(SendOutcome.Delivered, receipt.Outcome);
            return await received.Task.WaitAsync(MeshFixture.WaitTimeout);
        }
    }

    /// <summary>Messages of users may contain members, receipts and node ids.</summary>
    [Fact]
    public void Every_public_type_survives_a_round_trip_through_JSON()
    {
        foreach (var sample in ContractSamples.All())
        {
            var written = new ArrayBufferWriter<byte>();
            new JsonMeshSerializer().Write(sample, written);

            Assert.Equal(ContractSamples.Text(sample), ContractSamples.Text(JsonSerializer.Deserialize(written.WrittenSpan, sample.GetType(), JsonSerializerOptions.Web)));
        }
    }

    /// <summary>Nodes of version 0.1.0 can only read this form. Programs in other languages may write others.</summary>
    [Fact]
    public void A_node_id_is_written_as_before_and_read_in_any_form()
    {
        Assert.Equal("""{"value":"a"}""", JsonSerializer.Serialize(new NodeId("a"), JsonSerializerOptions.Web));
        Assert.Equal("""{"Value":"a"}""", JsonSerializer.Serialize(new NodeId("a")));
        Assert.Equal(new NodeId("a"), JsonSerializer.Deserialize<NodeId>("""{"more":[{}],"VALUE":"a"}"""));
        Assert.Equal(new NodeId("a"), JsonSerializer.Deserialize<NodeId>("\"a\""));
        Assert.Equal(default, JsonSerializer.Deserialize<NodeId>(JsonSerializer.Serialize(default(NodeId))));
        Assert.Throws<JsonException>(static () => JsonSerializer.Deserialize<NodeId>("""{"value":"a b"}"""));
        Assert.Throws<JsonException>(static () => JsonSerializer.Deserialize<NodeId>("""{"value":7}"""));
    }

    [Fact]
    public async Task A_handler_gets_one_message_at_a_time_in_order_with_its_sender()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        var received = Channel.CreateUnbounded<MeshMessage<int>>();
        var running = 0;
        await using var subscription = meshes[1].Subscribe<int>("numbers", async (_, message, _) =>
        {
            Assert.Equal(1, Interlocked.Increment(ref running));
            await Task.Yield();
            Interlocked.Decrement(ref running);
            received.Writer.TryWrite(message);
        });

        var receipts = await Task.WhenAll(Enumerable.Range(0, 500).Select(number => meshes[0].SendToAsync(meshes[1].Self.Id, number, MessageProfile.Control, "numbers").AsTask()));

        for (var number = 0; number < 500; number++)
        {
            var message = await received.Reader.ReadAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);
            Assert.Equal(new MeshMessage<int>(meshes[0].Self.Id, "numbers", MessageProfile.Control, receipts[number].MessageId, number, IsBroadcast: false), message);
        }
    }

    [Fact]
    public async Task Code_after_an_awaited_send_can_block_on_another_send()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        await using var subscription = meshes[1].Subscribe<int>("numbers", static (_, _, _) => default);

        Assert.Equal(Enumerable.Repeat(SendOutcome.Delivered, 20), await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => Task.Run(SendTwo))));

        async Task<SendOutcome> SendTwo()
        {
            await Send().ConfigureAwait(false);
            // On the transport's thread, this call would deadlock.
            return Send().GetAwaiter().GetResult().Outcome;
        }

        Task<SendReceipt> Send() => meshes[0].SendToAsync(meshes[1].Self.Id, 1, MessageProfile.Control, "numbers").AsTask();
    }

    [Fact]
    public async Task A_failed_or_canceled_send_throws_when_it_is_awaited()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        var target = meshes[1].Self.Id;
        using var hanging = new CancellationTokenSource();
        var nothing = meshes[0].SendToAsync<byte[]>(target, null!, MessageProfile.Control, "t").AsTask();
        var nowhere = meshes[0].SendToAsync(default, 1, MessageProfile.Control, "t").AsTask();
        await _hosts.KillAsync(meshes[1]);
        var canceled = meshes[0].SendToAsync(target, 1, MessageProfile.Control, "t", cancellationToken: hanging.Token).AsTask();
        await hanging.CancelAsync();

        await Assert.ThrowsAsync<ArgumentNullException>(() => nothing);
        await Assert.ThrowsAsync<ArgumentException>(() => nowhere);
        Assert.Contains("unknown", (await Assert.ThrowsAnyAsync<OperationCanceledException>(() => canceled)).Message, StringComparison.Ordinal);
        Assert.True(canceled.IsCanceled);
    }

    [Fact]
    public async Task Messages_are_handled_concurrently_if_the_subscriber_allows_it()
    {
        var meshes = await _hosts.StartAsync("a");
        using var together = new CountdownEvent(3);
        var all = new TaskCompletionSource();
        await using var subscription = meshes[0].Subscribe<int>("numbers", async (_, _, _) =>
        {
            if (together.Signal())
            {
                all.SetResult();
            }

            await all.Task;
        }, new SubscribeOptions { Concurrency = 3 });

        for (var number = 0; number < 3; number++)
        {
            await meshes[0].SendToAsync(meshes[0].Self.Id, number, MessageProfile.Control, "numbers");
        }

        await all.Task.WaitAsync(MeshFixture.WaitTimeout);
    }

    [Fact]
    [Expects(LogEvent.HandlerFailed, LogEvent.MessageUnreadable)]
    public async Task Failed_and_unreadable_messages_are_reported_and_the_next_one_is_delivered()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        var handled = Channel.CreateUnbounded<string>();
        var errors = Channel.CreateUnbounded<(MeshMessage Message, Exception Exception)>();
        await using var subscription = meshes[1].Subscribe<Order>("orders", (order, _, _) =>
        {
            if (order.Count == 0)
            {
                throw new InvalidOperationException("nothing to do");
            }

            handled.Writer.TryWrite(order.Item);
            return default;
        }, new SubscribeOptions { OnError = (message, exception) => errors.Writer.TryWrite((message, exception)) });

        await meshes[0].SendToAsync(meshes[1].Self.Id, "no json", MessageProfile.Control, "orders");
        await meshes[0].SendToAsync(meshes[1].Self.Id, new Order("pen", 0), MessageProfile.Control, "orders");
        await meshes[0].SendToAsync(meshes[1].Self.Id, new Order("ink", 1), MessageProfile.Control, "orders");

        Assert.Equal("ink", await handled.Reader.ReadAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout));
        var unreadable = await errors.Reader.ReadAsync();
        Assert.Equal(("a", "orders", "no json"), (unreadable.Message.From.Value, unreadable.Message.Topic, Encoding.UTF8.GetString(unreadable.Message.Payload.Span)));
        Assert.Equal("nothing to do", (await errors.Reader.ReadAsync()).Exception.Message);
    }

    [Fact]
    [Expects(LogEvent.HandlerFailed)]
    public async Task A_handler_that_hangs_is_canceled_after_its_limit_and_the_next_message_is_handled()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        var handled = new TaskCompletionSource<int>();
        var errors = Channel.CreateUnbounded<Exception>();
        await using var subscription = meshes[1].Subscribe<int>("numbers", (number, _, stop)
            => number == 0 ? new ValueTask(Task.Delay(Timeout.Infinite, stop)) : new ValueTask(Task.FromResult(handled.TrySetResult(number))),
            new SubscribeOptions { Timeout = TimeSpan.FromMilliseconds(50), OnError = (_, exception) => errors.Writer.TryWrite(exception) });

        await meshes[0].SendToAsync(meshes[1].Self.Id, 0, MessageProfile.Control, "numbers");
        await meshes[0].SendToAsync(meshes[1].Self.Id, 1, MessageProfile.Control, "numbers");

        Assert.Equal(1, await handled.Task.WaitAsync(MeshFixture.WaitTimeout));
        Assert.Equal("The handler did not finish within 00:00:00.0500000.", Assert.IsType<TimeoutException>(await errors.Reader.ReadAsync()).Message);
    }

    [Fact]
    [Expects(LogEvent.MessageUnreadable)]
    public async Task A_message_loop_skips_unreadable_messages()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        await using var numbers = meshes[1].SubscribeAsync<int>("numbers").GetAsyncEnumerator();
        var first = numbers.MoveNextAsync().AsTask();

        await meshes[0].SendToAsync(meshes[1].Self.Id, "none", MessageProfile.Control, "numbers");
        await meshes[0].BroadcastAsync(7, MessageProfile.Control, "numbers");

        Assert.True(await first.WaitAsync(MeshFixture.WaitTimeout));
        Assert.Equal((7, true), (numbers.Current.Value, numbers.Current.IsBroadcast));
    }

    [Fact]
    [Expects("message_drops:no_subscriber")]
    public async Task A_disposed_subscription_first_handles_its_queued_messages()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        var begin = new TaskCompletionSource();
        var handled = 0;
        var subscription = mesh.Subscribe<int>("numbers", async (_, _, _) =>
        {
            await begin.Task;
            handled++;
        });
        for (var number = 0; number < 10; number++)
        {
            Assert.Equal(SendOutcome.Delivered, (await mesh.SendToAsync(mesh.Self.Id, number, MessageProfile.Control, "numbers")).Outcome);
        }

        var ending = subscription.DisposeAsync();
        Assert.Equal(SendFailure.NoSubscriber, (await mesh.SendToAsync(mesh.Self.Id, 10, MessageProfile.Control, "numbers")).Reason);
        begin.SetResult();
        await ending;

        Assert.Equal(10, handled);
    }

    [Fact]
    public async Task A_topic_can_have_its_own_serializer()
    {
        var host = await _hosts.StartHostAsync("a", services => services.AddKeyedSingleton<IMeshSerializer, Numbers>("numbers"));
        var mesh = host.Services.GetRequiredService<IMesh>();
        using var raw = host.Services.GetRequiredService<IMeshNode>().Subscribe("*");

        await mesh.SendToAsync(mesh.Self.Id, 65, MessageProfile.Control, "numbers");
        await mesh.SendToAsync(mesh.Self.Id, 65, MessageProfile.Control, "others");

        Assert.Equal("A"u8.ToArray(), (await raw.Messages.ReadAsync()).Payload.ToArray());
        Assert.Equal("65"u8.ToArray(), (await raw.Messages.ReadAsync()).Payload.ToArray());
    }

    [Fact]
    [Expects(LogEvent.HandlerFailed, LogEvent.DurableHandlerFailed, LogEvent.DurableMessageGivenUp)]
    [Trait("Group", "waits")]
    public async Task Durable_messages_are_retried_for_30_seconds_from_the_first_failure_and_then_become_dead_letters()
    {
        var clock = new Fakes.FastClock();
        var host = await _hosts.StartHostAsync("a", services => services.AddSingleton<TimeProvider>(clock));
        var mesh = host.Services.GetRequiredService<IMesh>();
        var attempts = new Dictionary<string, int>();
        var errors = Channel.CreateUnbounded<MeshMessage>();
        await using var subscription = mesh.Subscribe<string>("jobs", (job, _, _) =>
        {
            attempts[job] = attempts.GetValueOrDefault(job) + 1;
            clock.Skip(TimeSpan.FromSeconds(attempts[job] == 10 ? 30 : 0));
            return job != "third time" || attempts[job] < 3 ? throw new InvalidOperationException(job) : default;
        }, new SubscribeOptions { OnError = (message, _) => errors.Writer.TryWrite(message) });
        await mesh.Joined;

        await SendAsync("third time");
        await SendAsync("never");
        await SendAsync("nor this");

        var dead = await errors.Reader.ReadAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal("never", Encoding.UTF8.GetString(dead.Payload.Span));
        await errors.Reader.ReadAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal((3, 10, 8), (attempts["third time"], attempts["never"], attempts["nor this"]));
        var channels = host.Services.GetRequiredService<Chirps.Iggy.Durable.IDurableChannels>();
        Assert.Equal(2ul, (await channels.FindAsync("jobs.dead"))!.Messages);

        async Task SendAsync(string job)
        {
            // The server that the node hosts is up shortly after the node.
            SendReceipt receipt;
            do
            {
                receipt = await mesh.SendToAsync(mesh.Self.Id, job, MessageProfile.Durable, "jobs");
            }
            while (receipt.Reason == SendFailure.NotConnected);
            Assert.True(receipt.Outcome is SendOutcome.Persisted or SendOutcome.Queued, $"{receipt}");
        }
    }

    [Fact]
    public async Task Key_values_are_values_and_members_are_watched()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        await using var members = meshes[0].WatchMembershipAsync().Where(IsJoinOrEnd).GetAsyncEnumerator();
        var change = members.MoveNextAsync().AsTask();

        Assert.Equal(StateOutcome.Written, await meshes[1].SetStateAsync("load", new Order("x", 3)));

        await MeshFixture.Eventually("a knows it", () => meshes[0].TryGetState<Order>(meshes[1].Self.Id, "load", out _));
        Assert.True(meshes[0].TryGetState(meshes[1].Self.Id, "load", out Order? load));
        Assert.Equal(3, load?.Count);
        Assert.Contains(meshes[0].StateOf(meshes[1].Self.Id), item => item.Key == "load");
        Assert.False(meshes[0].TryGetState<Order>(meshes[1].Self.Id, "other", out _));
        Assert.Throws<FormatException>(() => meshes[0].TryGetState<int>(meshes[1].Self.Id, "load", out _));
        await meshes[1].LeaveAsync();
        Assert.True(await change.WaitAsync(MeshFixture.WaitTimeout));
        Assert.Equal(("b", MemberState.Left), (members.Current.Member.Id.Value, members.Current.Member.State));
    }

    [Fact]
    [Expects("message_drops:no_subscriber")]
    public async Task One_id_can_be_used_for_messages_to_several_topics()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        var handled = new ConcurrentQueue<string>();
        using var paid = meshes[1].Subscribe<string>("paid", (text, _, _) => Take($"paid {text}"));
        using var sent = meshes[1].Subscribe<string>("sent", (text, _, _) => Take($"sent {text}"));
        using var own = meshes[0].Subscribe<string>("paid", (text, _, _) => Take($"own {text}"));
        foreach (var target in meshes)
        {
            foreach (var (id, topic) in new[] { (Guid.NewGuid(), "paid"), (Guid.Empty, "paid"), (Guid.Empty, "paid") })
            {
                Assert.Equal(SendOutcome.Delivered, (await meshes[0].SendToAsync(target.Self.Id, "1", MessageProfile.Control, topic, new SendOptions(MessageId: id))).Outcome);
                _ = await meshes[0].SendToAsync(target.Self.Id, "2", MessageProfile.Control, "sent", new SendOptions(MessageId: id));
            }
        }

        await MeshFixture.Eventually("all were handled", () => handled.Count == 9);
        Assert.Equal(["own 1", "own 1", "own 1", "paid 1", "paid 1", "paid 1", "sent 2", "sent 2", "sent 2"], handled.Order(StringComparer.Ordinal));

        ValueTask Take(string text)
        {
            handled.Enqueue(text);
            return default;
        }
    }

    [Fact]
    [Expects("message_drops:no_subscriber")]
    public async Task A_subscription_with_invalid_options_receives_nothing()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        Assert.Throws<ArgumentOutOfRangeException>(() => meshes[1].Subscribe<string>("orders", static (_, _, _) => default, new SubscribeOptions { Retry = new RetryOptions { AttemptsMax = 0 } }));

        var receipt = await meshes[0].SendToAsync(meshes[1].Self.Id, "x", MessageProfile.Control, "orders");

        Assert.Equal((SendOutcome.Rejected, SendFailure.NoSubscriber), (receipt.Outcome, receipt.Reason));
    }

    [Fact]
    public async Task A_watch_can_begin_with_what_is_already_there()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        await meshes[1].SetStateAsync("app/role", "db");
        await MeshFixture.Eventually("a knows it", () => meshes[0].TryGetState<string>(meshes[1].Self.Id, "app/role", out _));
        await using var members = meshes[0].WatchMembershipAsync(withCurrent: true).Where(IsJoinOrEnd).GetAsyncEnumerator();
        await using var values = meshes[0].WatchStateAsync("app/", withCurrent: true).GetAsyncEnumerator();

        var names = new[] { await NextMemberAsync(), await NextMemberAsync() };
        var first = await NextValueAsync();
        await meshes[1].SetStateAsync("app/role", "web");
        var second = await NextValueAsync();
        if (second == first)
        {
            second = await NextValueAsync(); // a value that arrives as the watch begins may be yielded twice
        }

        await meshes[1].LeaveAsync();

        Assert.Equal(["a MemberJoined", "b MemberJoined"], names.Order());
        Assert.Equal(("db", "web"), (first, second));
        Assert.Equal("b MemberLeft", await NextMemberAsync());

        async Task<string> NextMemberAsync() => await members.MoveNextAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout) ? $"{members.Current.Member.Id} {members.Current.GetType().Name}" : "";

        async Task<string> NextValueAsync() => await values.MoveNextAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout) ? Encoding.UTF8.GetString(values.Current.Value.Span) : "";
    }

    /// <summary>Leaves out the brief suspicions of a busy machine.</summary>
    private static bool IsJoinOrEnd(MembershipEvent change) => change is not MemberStatusChanged { NewState: MemberState.Alive or MemberState.Suspect };

    private sealed record Order(string Item, int Count);

    private sealed class Numbers : IMeshSerializer
    {
        public void Write<T>(T value, IBufferWriter<byte> output) => output.Write([(byte)(int)(object)value!]);

        public T Read<T>(ReadOnlySpan<byte> bytes) => (T)(object)(int)bytes[0];
    }
}
