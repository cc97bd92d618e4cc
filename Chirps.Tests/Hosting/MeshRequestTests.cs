using System.Collections.Concurrent;
using System.Threading.Channels;
using Chirps.Node;
using Chirps.Node.Requests;
using Chirps.Testing;
using Chirps.Tests.Fakes;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Serialization;

namespace Chirps.Tests.Hosting;

public sealed class MeshRequestTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task A_request_is_answered_by_the_member_that_was_asked()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        using var at = meshes[0].Respond<int, string>("double", static (number, message, _) => ValueTask.FromResult($"a: {2 * number} for {message.From}"));
        using var bt = meshes[1].Respond<int, string>("double", static (number, message, _) => ValueTask.FromResult($"b: {2 * number} for {message.From}"));

        Assert.Equal("b: 4 for a", await meshes[0].RequestAsync<int, string>(meshes[1].Self.Id, 2, "double"));
        Assert.Equal("a: 6 for a", await meshes[0].RequestAsync<int, string>(meshes[0].Self.Id, 3, "double"));
        var many = await Task.WhenAll(Enumerable.Range(0, 1_000).Select(number => meshes[1].RequestAsync<int, string>(meshes[0].Self.Id, number, "double")));
        Assert.Equal(Enumerable.Range(0, 1_000).Select(static number => $"a: {2 * number} for b"), many);
    }

    [Fact]
    [Expects(LogEvent.HandlerFailed)]
    [Trait("Group", "waits")]
    public async Task All_members_that_answer_are_asked_at_once_and_each_has_its_own_outcome()
    {
        var meshes = await _hosts.StartAsync("a", "b", "c", "d");
        using var a = meshes[0].Respond<int, string>("double", static (number, _, _) => ValueTask.FromResult($"a: {2 * number}"));
        using var b = meshes[1].Respond<int, string>("double", static (_, _, _) => throw new ArgumentException("odd"));
        using var c = meshes[2].Respond<int, string>("double", static async (_, _, stop) =>
        {
            await Task.Delay(Timeout.Infinite, stop);
            return "";
        });
        await MeshFixture.Eventually(
            "it is known who answers",
            () => ((Chirps.Hosting.Mesh)meshes[3]).Node.ClusterState.Count(static one => one.Find(NodeRequests.KeyPrefix + "double") is not null) == 3);

        var answers = new Dictionary<string, MeshAnswer<string>>();
        await foreach (var answer in meshes[3].RequestAllAsync<int, string>("double", 2, TimeSpan.FromSeconds(10)))
        {
            answers.Add(answer.From.Value, answer);
        }

        Assert.Equal(["a", "b", "c"], answers.Keys.Order());
        Assert.Equal("a: 4", answers["a"].Value);
        Assert.Equal((MeshRequestFailure.HandlerFailed, MeshRequestFailure.DeadlinePassed), (answers["b"].Problem!.Failure, answers["c"].Problem!.Failure));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_member_that_cannot_be_reached_has_an_outcome_only_if_it_answers_the_topic()
    {
        await using var mesh = await TestMesh.StartAsync(3, options: MeshFixture.UseLongTimeouts);
        await mesh.JoinedAsync();
        using var first = mesh[0].Respond<int, int>("double", static (number, _, _) => ValueTask.FromResult(2 * number));
        using var second = mesh[1].Respond<int, int>("double", static (number, _, _) => ValueTask.FromResult(2 * number));
        var node = mesh.Services(0).GetRequiredService<MeshNode>();
        await MeshFixture.Eventually("it is known who answers", () => node.ClusterState.Count(static one => one.Find(NodeRequests.KeyPrefix) is not null) == 3
            && node.ClusterState.Count(static one => one.Find(NodeRequests.KeyPrefix + "double") is not null) == 2);
        mesh.Partition(1, 2);

        var answers = await mesh[0].RequestAllAsync<int, int>("double", 2, TimeSpan.FromSeconds(10)).ToListAsync();

        Assert.Equal([("node-1", true), ("node-2", false)], answers.Select(static answer => (answer.From.Value, answer.Problem is null)).Order());
    }

    [Fact]
    public async Task Every_member_measures_its_connections_to_all_others()
    {
        var meshes = await _hosts.StartAsync("a", "b", "c");

        var views = await ((Chirps.Hosting.Mesh)meshes[0]).ReachAsync(CancellationToken.None);

        Assert.Equal(["a to b", "a to c", "b to a", "b to c", "c to a", "c to b"], views.SelectMany(static view => view.To.Select(one => $"{view.From} to {one.Member}")).Order());
        Assert.All(views.SelectMany(static view => view.To), static one => Assert.True(one.RttMilliseconds > 0));
    }

    [Fact]
    public async Task Requests_and_answers_may_be_as_long_as_any_message_and_a_longer_answer_is_an_error()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        var most = new MeshOptions().Limits.ControlBytes;
        using var _ = meshes[1].Respond<byte[], byte[]>(new string('t', 200), static (bytes, _, _) => ValueTask.FromResult(new byte[bytes.Length + (bytes[0] == 1 ? 1 : 0)]));

        var answer = await Ask(0);
        var failure = await Assert.ThrowsAsync<MeshRequestException>(() => Ask(1));

        Assert.Equal(most, answer.Length);
        Assert.Equal((MeshRequestFailure.HandlerFailed, true), (failure.Failure, failure.MayHaveBeenHandled));
        Assert.Contains("Limits:ControlBytes", failure.Message, StringComparison.Ordinal);

        Task<byte[]> Ask(byte first)
        {
            var request = new byte[most];
            request[0] = first;
            return meshes[0].RequestAsync<byte[], byte[]>(meshes[1].Self.Id, request, new string('t', 200));
        }
    }

    [Fact]
    [Expects(LogEvent.HandlerFailed, LogEvent.MessageUnreadable)]
    public async Task The_exception_says_what_happened_and_whether_the_request_may_have_been_handled()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        using var _ = meshes[1].Respond<int, int>("half", static async (number, _, stop) => number switch
        {
            _ when number % 2 == 0 => number / 2,
            < 0 => await Never(stop),
            _ => throw new ArgumentException("odd"),
        });

        var threw = await Fails<int, int>(1, "half");
        var late = await Fails<int, int>(-1, "half", TimeSpan.FromMilliseconds(50));
        var unanswered = await Fails<int, int>(1, "third");
        var unread = await Fails<string, int>("two", "half");
        var unreadable = await Fails<int, MeshOptions>(2, "half");
        var nobody = await Assert.ThrowsAsync<MeshRequestException>(() => meshes[0].RequestAsync<int, int>(new NodeId("nobody"), 1, "half"));

        Assert.Equal((MeshRequestFailure.HandlerFailed, true, "odd", typeof(ArgumentException).FullName), (threw.Failure, threw.MayHaveBeenHandled, threw.Message, threw.HandlerError));
        Assert.Equal((MeshRequestFailure.DeadlinePassed, true), (late.Failure, late.MayHaveBeenHandled));
        Assert.Equal((MeshRequestFailure.NoHandler, false), (unanswered.Failure, unanswered.MayHaveBeenHandled));
        Assert.Equal((MeshRequestFailure.Unreadable, false), (unread.Failure, unread.MayHaveBeenHandled));
        Assert.Equal((MeshRequestFailure.Unreadable, true), (unreadable.Failure, unreadable.MayHaveBeenHandled));
        Assert.Equal((MeshRequestFailure.UnknownNode, false), (nobody.Failure, nobody.MayHaveBeenHandled));
        Assert.Equal((new NodeId("b"), "half"), (threw.Node, threw.Topic));

        Task<MeshRequestException> Fails<TRequest, TReply>(TRequest request, string topic, TimeSpan? deadline = null)
            => Assert.ThrowsAsync<MeshRequestException>(() => meshes[0].RequestAsync<TRequest, TReply>(meshes[1].Self.Id, request, topic, deadline));
    }

    /// <summary>Such a node would deliver the request to subscribers of all topics, which do not answer it.</summary>
    [Fact]
    public async Task A_node_that_does_not_support_requests_gets_none()
    {
        var a = (await _hosts.StartAsync("a"))[0];
        var old = (await _hosts.StartHostAsync("old")).Services.GetRequiredService<IMeshNode>();
        using var everything = old.Subscribe(MeshSubscription.AllTopics);
        await MeshFixture.Eventually("they know each other", () => a.Members.Count == 2);

        var failure = await Assert.ThrowsAsync<MeshRequestException>(() => a.RequestAsync<int, int>(new NodeId("old"), 1, "half"));

        Assert.Equal((MeshRequestFailure.NoHandler, false), (failure.Failure, failure.MayHaveBeenHandled));
        Assert.Equal(0, everything.Received);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_request_to_a_dead_node_fails_when_the_mesh_detects_the_death()
    {
        var meshes = await _hosts.StartAsync("a", "b", "c");
        var begun = new TaskCompletionSource();
        using var _ = meshes[1].Respond<int, int>("wait", (_, _, stop) =>
        {
            begun.SetResult();
            return Never(stop);
        });

        var asking = meshes[0].RequestAsync<int, int>(meshes[1].Self.Id, 1, "wait", TimeSpan.FromHours(1));
        await begun.Task.WaitAsync(MeshFixture.WaitTimeout);
        await _hosts.KillAsync(meshes[1]);

        var failure = await Assert.ThrowsAsync<MeshRequestException>(() => asking.WaitAsync(MeshFixture.WaitTimeout));
        Assert.Equal((MeshRequestFailure.NodeDead, true), (failure.Failure, failure.MayHaveBeenHandled));
    }

    [Fact]
    public async Task The_handler_is_canceled_when_the_requester_gives_up()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        var begun = new TaskCompletionSource();
        var canceled = new TaskCompletionSource();
        using var _ = meshes[1].Respond<int, int>("wait", async (_, _, stop) =>
        {
            // Not disposed: the handler can end before this callback has run.
            stop.Register(canceled.SetResult);
            begun.SetResult();
            return await Never(stop);
        });
        using var stop = new CancellationTokenSource();

        var asking = meshes[0].RequestAsync<int, int>(meshes[1].Self.Id, 1, "wait", TimeSpan.FromHours(1), stop.Token);
        await begun.Task.WaitAsync(MeshFixture.WaitTimeout);
        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => asking);
        await canceled.Task.WaitAsync(MeshFixture.WaitTimeout);
    }

    [Fact]
    public async Task The_callbacks_of_a_canceled_handler_run_although_it_has_seen_its_token_first()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        var (begun, called) = (0, 0);
        using var _ = meshes[1].Respond<int, int>("spin", async (_, _, stop) =>
        {
            stop.Register(() => Interlocked.Increment(ref called));
            Interlocked.Increment(ref begun);
            while (!stop.IsCancellationRequested)
            {
                await Task.Yield();
            }

            return 0;
        });

        for (var round = 1; round <= 30; round++)
        {
            using var stop = new CancellationTokenSource();
            var asking = meshes[0].RequestAsync<int, int>(meshes[1].Self.Id, 1, "spin", MeshFixture.WaitTimeout, stop.Token);
            await MeshFixture.Eventually("the handler runs", () => Volatile.Read(ref begun) == round);
            await stop.CancelAsync();

            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => asking);
            await MeshFixture.Eventually("the callback has run", () => Volatile.Read(ref called) == round);
        }
    }

    /// <summary>Their acknowledgements wait for a packet to share, which here does not come.</summary>
    [Fact]
    public async Task A_request_without_an_answer_and_an_answer_without_a_next_request_are_acknowledged()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        var numbers = Channel.CreateUnbounded<int>();
        using var _ = meshes[1].Respond<int, int>("next", (_, _, stop) => numbers.Reader.ReadAsync(stop));

        // The first acknowledgement of a lane never waits.
        for (var number = 0; number < 3; number++)
        {
            var asking = meshes[0].RequestAsync<int, int>(meshes[1].Self.Id, 0, "next", TimeSpan.FromHours(1));
            await MeshFixture.Eventually("the request is acknowledged", () => meshes[0].Status.PendingControl == 0);
            numbers.Writer.TryWrite(number);
            Assert.Equal(number, await asking.WaitAsync(MeshFixture.WaitTimeout));
            await MeshFixture.Eventually("the answer is acknowledged", () => meshes[1].Status.PendingControl == 0);
        }
    }

    [Fact]
    public async Task The_handler_is_canceled_when_the_deadline_passes()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        var tokens = Channel.CreateUnbounded<CancellationToken>();
        using var _ = mesh.Respond<int, int>("wait", (_, _, stop) =>
        {
            tokens.Writer.TryWrite(stop);
            return Never(stop);
        }, new SubscribeOptions { Concurrency = 2 });
        var lasting = mesh.RequestAsync<int, int>(mesh.Self.Id, 1, "wait", TimeSpan.FromHours(1));
        var ofLasting = await tokens.Reader.ReadAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);

        // A request whose deadline passes in the queue reaches no handler, so the deadline grows until one does.
        var deadline = TimeSpan.FromMilliseconds(50);
        for (; tokens.Reader.Count == 0; deadline *= 2)
        {
            await Assert.ThrowsAsync<MeshRequestException>(() => mesh.RequestAsync<int, int>(mesh.Self.Id, 1, "wait", deadline));
        }

        var ofExpired = await tokens.Reader.ReadAsync();
        await MeshFixture.Eventually("the handler is canceled", () => ofExpired.IsCancellationRequested);
        Assert.Equal((false, false), (ofLasting.IsCancellationRequested, lasting.IsCompleted));
    }

    /// <summary>Without concurrency, each handler would wait for the other node's handler until the deadline.</summary>
    [Fact]
    [Trait("Group", "waits")]
    public async Task Two_nodes_that_ask_each_other_on_one_topic_need_concurrency_and_requests_that_wait_long_are_reported()
    {
        var log = new WarningLog();
        var a = (await _hosts.StartHostAsync("a", services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(log)))).Services.GetRequiredService<IMesh>();
        var b = (await _hosts.StartHostAsync("b")).Services.GetRequiredService<IMesh>();
        await MeshFixture.Eventually("they know each other", () => a.Members.Count == 2 && b.Members.Count == 2);
        var concurrent = new SubscribeOptions { Concurrency = 32 };
        using var atA = a.Respond<int, int>("sum", (number, _, _) => SumAsync(a, b, number), concurrent);
        using var atB = b.Respond<int, int>("sum", (number, _, _) => SumAsync(b, a, number), concurrent);
        using var single = a.Respond<int, int>("slow", static async (number, _, _) =>
        {
            await Task.Delay(1100, CancellationToken.None);
            return number;
        });

        Assert.Equal(15, await a.RequestAsync<int, int>(b.Self.Id, 5, "sum"));
        await Task.WhenAll(Enumerable.Range(0, 4).Select(number => b.RequestAsync<int, int>(a.Self.Id, number, "slow", MeshFixture.WaitTimeout)));

        Assert.Contains(log.Texts, static text => text.Contains("A request of topic slow waited", StringComparison.Ordinal));

        static async ValueTask<int> SumAsync(IMesh self, IMesh other, int number)
            => number == 0 ? 0 : number + await other.RequestAsync<int, int>(other.Self.Id, number - 1, "sum", MeshFixture.WaitTimeout);
    }

    /// <summary>Every host cancels its handlers when it stops, so this must not be logged as an error.</summary>
    [Fact]
    public async Task A_handler_canceled_by_the_end_of_its_subscription_is_not_an_error()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        var begun = new SemaphoreSlim(0);
        var errors = new ConcurrentQueue<Exception>();
        var options = new SubscribeOptions { OnError = (_, exception) => errors.Enqueue(exception) };
        var messages = mesh.Subscribe<int>("wait", async (_, _, stop) => await Wait(stop), options);
        var requests = mesh.Respond<int, int>("wait", (_, _, stop) => Wait(stop), options);

        await mesh.SendToAsync(mesh.Self.Id, 1, MessageProfile.Control, "wait");
        var asking = mesh.RequestAsync<int, int>(mesh.Self.Id, 1, "wait", TimeSpan.FromHours(1));
        Assert.True(await begun.WaitAsync(MeshFixture.WaitTimeout) && await begun.WaitAsync(MeshFixture.WaitTimeout));
        foreach (var subscription in new[] { messages, requests })
        {
            subscription.Dispose();
            await subscription.DisposeAsync(); // until the handler has ended
        }

        Assert.Empty(errors);
        Assert.Equal(typeof(TaskCanceledException).FullName, (await Assert.ThrowsAsync<MeshRequestException>(() => asking)).HandlerError);

        ValueTask<int> Wait(CancellationToken stop)
        {
            begun.Release();
            return Never(stop);
        }
    }

    [Fact]
    public async Task A_request_with_a_timeout_of_zero_is_an_argument_error()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        using var _ = mesh.Respond<int, int>("half", static (number, _, _) => ValueTask.FromResult(number / 2));

        foreach (var deadline in new[] { TimeSpan.Zero, Timeout.InfiniteTimeSpan, TimeSpan.MaxValue })
        {
            await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => mesh.RequestAsync<int, int>(mesh.Self.Id, 1, "half", deadline));
            await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => mesh.RequestAnyAsync<int, int>("half", 1, deadline));
        }
    }

    [Fact]
    public async Task A_member_that_has_just_started_to_answer_is_found()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        using var b = meshes[1].Respond<int, string>("stock", static (_, _, _) => ValueTask.FromResult("b"));

        Assert.Equal("b", await meshes[0].RequestAnyAsync<int, string>("stock", 1));
    }

    [Fact]
    [Expects(LogEvent.ResponderNotAnnounced)]
    public async Task A_topic_that_cannot_be_announced_is_logged()
    {
        var log = new RecordingLogger();
        var host = await _hosts.StartHostAsync(
            "a",
            services => services.AddLogging(logging => logging.AddProvider(new SingleLoggerProvider(log))),
            options => (options.State.ValueBytesMax, options.State.NodeBytesMax) = (1024, 4096));
        var mesh = host.Services.GetRequiredService<IMesh>();

        var many = Enumerable.Range(0, 30).Select(number => mesh.Respond<int, int>($"{number}{new string('t', 190)}", static (_, _, _) => ValueTask.FromResult(0))).ToArray();

        await MeshFixture.Eventually("the log says so", () => log.At(LogLevel.Warning).Any(static line => line.Contains("answers requests on topic", StringComparison.Ordinal)));
        foreach (var one in many)
        {
            one.Dispose();
        }
    }

    [Fact]
    [Expects(LogEvent.SubscriptionDropped, "message_drops:subscriber_full")]
    [Trait("Group", "waits")]
    public async Task RequestAny_retries_another_member_if_the_first_certainly_did_not_handle_the_request()
    {
        var meshes = await _hosts.StartAsync("a", "b", "c");
        var full = new TaskCompletionSource();
        var begun = new TaskCompletionSource();
        using var b = meshes[1].Respond<int, string>("stock", async (_, _, _) =>
        {
            begun.TrySetResult();
            await full.Task;
            return "b";
        }, new SubscribeOptions { Capacity = 1 });
        using var c = meshes[2].Respond<int, string>("stock", static (_, _, _) => ValueTask.FromResult("c"));

        await MeshFixture.Eventually("a knows that both answer", () => meshes[1..].All(mesh => meshes[0].StateOf(mesh.Self.Id).Any(static item => item.Key == "chirps.answers/stock")));

        // Node b handles one request and queues another: its queue is full.
        var first = meshes[0].RequestAsync<int, string>(meshes[1].Self.Id, 0, "stock");
        await begun.Task.WaitAsync(MeshFixture.WaitTimeout);
        var second = meshes[0].RequestAsync<int, string>(meshes[1].Self.Id, 0, "stock");
        await MeshFixture.Eventually("b is full", () => Refuses(meshes[0], meshes[1]));

        Assert.All(await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => meshes[0].RequestAnyAsync<int, string>("stock", 1))), static answer => Assert.Equal("c", answer));
        full.SetResult();
        Assert.Equal(["b", "b"], await Task.WhenAll(first, second));
        Assert.Equal(MeshRequestFailure.NoHandler, (await Assert.ThrowsAsync<MeshRequestException>(() => meshes[0].RequestAnyAsync<int, string>("nothing", 1))).Failure);

        static bool Refuses(IMesh from, IMesh to)
            => from.RequestAsync<int, string>(to.Self.Id, 0, "stock", TimeSpan.FromMilliseconds(1))
                .ContinueWith(static one => (one.Exception?.InnerException as MeshRequestException)?.Reason, TaskScheduler.Default).Result == SendFailure.SubscriberFull;
    }

    [Fact]
    public void The_exception_keeps_its_properties_across_grain_calls()
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var serializer = services.GetRequiredService<Serializer>();

        var read = Assert.IsType<MeshRequestException>(serializer.Deserialize<Exception>(serializer.SerializeToArray<Exception>(
            new MeshRequestException("text", MeshRequestFailure.HandlerFailed, true, new NodeId("b"), "stock", SendFailure.Refused, "System.Exception"))));

        Assert.Equal(("text", MeshRequestFailure.HandlerFailed, true, "b", "stock", SendFailure.Refused, "System.Exception"),
            (read.Message, read.Failure, read.MayHaveBeenHandled, read.Node.Value, read.Topic, read.Reason, read.HandlerError));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task Requests_canceled_while_they_are_received_or_answered_do_not_affect_others()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        using var _ = meshes[1].Respond<int, int>("half", static (number, _, _) => ValueTask.FromResult(number / 2));
        var random = new Random(1);
        var asking = Task.Run(async () =>
        {
            for (var end = Environment.TickCount64 + 3_000; Environment.TickCount64 < end;)
            {
                using var stop = new CancellationTokenSource();
                var request = meshes[0].RequestAsync<int, int>(meshes[1].Self.Id, 2, "half", cancellationToken: stop.Token);
                Thread.SpinWait(random.Next(20_000));
                stop.Cancel();
                await ((Task)request).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        });

        await asking.WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal(2, await meshes[0].RequestAsync<int, int>(meshes[1].Self.Id, 4, "half"));
    }

    [Fact]
    [Expects(LogEvent.MessageUnreadable)]
    public async Task A_request_with_a_timeout_beyond_the_timer_limit_is_answered()
    {
        using var host = await _hosts.StartHostAsync("a");
        var node = host.Services.GetRequiredService<MeshNode>();
        var handled = new TaskCompletionSource();
        using var _ = host.Services.GetRequiredService<IMesh>().Respond<int, int>("half", (_, _, _) =>
        {
            handled.TrySetResult();
            return ValueTask.FromResult(1);
        });
        var bytes = new byte[RequestFrame.HeaderBytesMax];
        var length = new RequestFrame(RequestKind.Ask, 1, TimeSpan.MaxValue, "half", default).WriteHeader(bytes);

        var sent = await node.SendAsync(node.Membership.Self.Id, bytes.AsMemory(0, length), Profile.Control, RequestFrame.AskTopic);

        Assert.Equal(Outcome.Delivered, sent.Outcome);
    }

    [Fact]
    public async Task Disposing_a_former_handler_again_does_not_affect_the_next_one()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        var former = meshes[1].Respond<int, int>("same", static (number, _, _) => ValueTask.FromResult(number));
        former.Dispose();
        var (begun, ready) = (new TaskCompletionSource(), new TaskCompletionSource());
        using var next = meshes[1].Respond<int, int>("same", async (number, _, stop) =>
        {
            begun.TrySetResult();
            await ready.Task.WaitAsync(stop);
            return number;
        });
        var request = meshes[0].RequestAsync<int, int>(meshes[1].Self.Id, 7, "same");
        await begun.Task.WaitAsync(MeshFixture.WaitTimeout);

        former.Dispose();
        ready.SetResult();

        Assert.Equal(7, await request);
    }

    private static async ValueTask<int> Never(CancellationToken stop)
    {
        await Task.Delay(Timeout.Infinite, stop);
        return 0;
    }
}
