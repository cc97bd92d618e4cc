using System.Collections.Concurrent;
using System.Text;
using Chirps.Channels.Groups;
using Chirps.Channels.Groups.Protocol;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Tests.Fakes;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Hosting;

/// <summary>Consumers whose nodes do not know each other. Only the server, which each reaches through a proxy, can keep them apart.</summary>
[Expects(LogEvent.GroupMembersOutside)]
public sealed class GroupOwnershipTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();
    private readonly List<FaultyServer> _proxies = [];
    private readonly ConcurrentQueue<(string Node, int Job, int Attempt)> _handled = new();
    private readonly WarningLog _warnings = new();
    private ServerKit _server = null!;

    public async Task InitializeAsync() => _server = await ServerKit.StartAsync();

    public async Task DisposeAsync()
    {
        await _hosts.DisposeAsync();
        foreach (var proxy in _proxies)
        {
            await proxy.DisposeAsync();
        }

        await _server.DisposeAsync();
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.IdleConsumers)]
    [Trait("Group", "waits")]
    public async Task The_handler_of_a_member_that_loses_the_server_is_canceled_before_another_member_gets_the_message()
    {
        var a = await StartAsync("a", claimSeconds: 4);
        var token = new TaskCompletionSource<CancellationToken>();
        using var first = a.Mesh.Consume<int>("jobs", "workers", async (_, _, stop) =>
        {
            token.TrySetResult(stop);
            await Task.Delay(Timeout.Infinite, stop);
        });
        await a.Mesh.PublishAsync("jobs", 1);
        var running = await token.Task.WaitAsync(MeshFixture.WaitTimeout);
        var usedPool = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        running.UnsafeRegister(_ => usedPool.SetResult(Thread.CurrentThread.IsThreadPoolThread), null);

        await a.Proxy.DisposeAsync();
        var wasCanceled = new TaskCompletionSource<bool>();
        using var second = (await StartAsync("b")).Mesh.Consume<int>("jobs", "workers", (_, _, _) =>
        {
            wasCanceled.TrySetResult(running.IsCancellationRequested);
            return default;
        });

        Assert.True(await wasCanceled.Task.WaitAsync(MeshFixture.WaitTimeout));
        Assert.False(await usedPool.Task, "a blocked thread pool would have delayed the cancellation");
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.ConsumerGaveUp, LogEvent.IdleConsumers)]
    [Trait("Group", "waits")]
    public async Task A_message_that_ends_its_process_becomes_a_dead_letter_and_the_next_one_is_handled()
    {
        var last = await StartAsync("last");
        await last.Mesh.PublishAsync("jobs", 1, new SendOptions(OrderingKey: "key"));
        await last.Mesh.PublishAsync("jobs", 2, new SendOptions(OrderingKey: "key"));

        // The first crash is not recorded. For the others, a node that stops writing is like one that has crashed.
        for (var crash = 0; crash <= OwnedPartition.CrashesMax; crash++)
        {
            var node = await StartAsync($"node-{crash}", claimSeconds: 1);
            var crashed = new TaskCompletionSource();
            using var consumer = node.Mesh.Consume<int>("jobs", "workers", async (job, message, stop) =>
            {
                _handled.Enqueue(("crashed", job, message.Attempt));
                await node.Proxy.DisposeAsync();
                crashed.TrySetResult();
                await Task.Delay(Timeout.Infinite, stop);
            });
            await crashed.Task.WaitAsync(MeshFixture.WaitTimeout);
        }

        await using var survivor = Work(last.Mesh);
        await MeshFixture.Eventually("the next message is handled", () => _handled.Any(static one => one.Job == 2));

        Assert.Equal([("crashed", 1, 1), ("crashed", 1, 1), ("crashed", 1, 2), ("crashed", 1, 3), ("last", 2, 1)], _handled);
        var dead = Assert.Single(await (await last.Channels.ReplayAsync("jobs.dead", new ReplaySettings())).ToListAsync()).Dead!;
        Assert.Equal(("unanswered", 0ul, 3), (dead.Reason, dead.Offset, dead.Attempts));
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed)]
    public async Task Retries_and_takeovers_create_and_delete_no_channel()
    {
        var a = await StartAsync("a");
        var changes = 0;
        var options = new ConsumeOptions { Retry = new RetryOptions { FirstPause = TimeSpan.FromMilliseconds(20), LongestPause = TimeSpan.FromMilliseconds(50) } };
        await a.Mesh.PublishAsync("jobs", 0);
        await HandleAsync(1);
        a.Proxy.Rule = (command, _) =>
        {
            Interlocked.Add(ref changes, command is IggyCommand.CreateTopic or IggyCommand.DeleteTopic ? 1 : 0);
            return IggyStatus.Ok;
        };

        await HandleAsync(2);
        await HandleAsync(3);

        Assert.Equal(0, changes);

        async Task HandleAsync(int job)
        {
            var handled = new TaskCompletionSource();
            await using var consumer = a.Mesh.Consume<int>("jobs", "workers", (number, message, _) => message.Attempt < 8 ? throw new TimeoutException() : Complete(number), options);
            await a.Mesh.PublishAsync("jobs", job);
            await handled.Task.WaitAsync(MeshFixture.WaitTimeout);

            ValueTask Complete(int number)
            {
                _ = number == job && handled.TrySetResult();
                return default;
            }
        }
    }

    [Fact]
    public async Task The_retry_notes_of_version_0_3_are_used_and_then_removed()
    {
        var a = await StartAsync("a");
        var first = await a.Mesh.PublishAsync("jobs", 0, new SendOptions(OrderingKey: "bad"));
        await a.Mesh.PublishAsync("jobs", 1, new SendOptions(OrderingKey: "good"));
        await a.Mesh.PublishAsync("jobs", 2, new SendOptions(OrderingKey: "bad"));
        await a.Mesh.PublishAsync("jobs", 3, new SendOptions(OrderingKey: "good"));
        await a.Mesh.PublishAsync("jobs", 4, new SendOptions(OrderingKey: "bad"));
        var (client, stream, notes) = (_server.Connect(), a.Channels.Status.Stream, "chirps.retries/0/workers/jobs");
        await new ChannelServer(client, stream, partitions: 1).PartitionsAsync(notes);
        await client.SendAsync(stream, notes, Partitioning.To(0), new IggyMessage(Encoding.UTF8.GetBytes($"1 {DurableCodec.IdOf(first.MessageId):x} 4 0:5:900 2:0:0")));

        await using var consumer = Work(a.Mesh);

        await MeshFixture.Eventually("the last message is handled", () => _handled.Any(static one => one.Job == 4));
        Assert.Equal([("a", 0, 6), ("a", 2, 1), ("a", 4, 1)], _handled);
        Assert.Null(await client.GetTopicAsync(stream, notes));
    }

    [Theory]
    [InlineData(0, 300_000)]
    [InlineData(300_000, 100)]
    [Expects(LogEvent.IdleConsumers, LogEvent.DurableHeldUp)]
    [Trait("Group", "waits")]
    public async Task A_handler_that_ignores_its_token_is_reported_and_neither_blocks_the_handover_nor_fails_after_it(int handoverMilliseconds, int timeoutMilliseconds)
    {
        var a = await StartAsync("a");
        var (started, ended) = (new TaskCompletionSource(), new TaskCompletionSource());
        var stuck = a.Mesh.Consume<int>("jobs", "workers", async (_, _, _) =>
        {
            started.TrySetResult();
            await ended.Task;
        }, new ConsumeOptions { HandoverTimeout = TimeSpan.FromMilliseconds(handoverMilliseconds), Timeout = TimeSpan.FromMilliseconds(timeoutMilliseconds) });
        await a.Mesh.PublishAsync("jobs", 1);
        await started.Task.WaitAsync(MeshFixture.WaitTimeout);

        await stuck.DisposeAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);
        await using var next = Work((await StartAsync("b")).Mesh);

        await MeshFixture.Eventually("the other member has the message", () => !_handled.IsEmpty);
        Assert.Contains("does not end although its token is canceled", a.Channels.Status.Problem, StringComparison.Ordinal);
        ended.SetException(new TimeoutException("no database"));
        await MeshFixture.Eventually("the problem has ended", () => a.Channels.Status.Problem is null);
    }

    [Fact]
    [Expects(LogEvent.DurableHeldUp)]
    [Trait("Group", "waits")]
    public async Task A_member_that_joins_gets_a_partition_whose_handlers_have_outlasted_their_timeout()
    {
        const int Keys = 8;
        var (a, b) = (await StartAsync("a", partitions: 2), await StartAsync("b", partitions: 2));
        var (started, ended) = (0, new TaskCompletionSource());
        using var stuck = a.Mesh.Consume<int>("jobs", "workers", async (_, _, _) =>
        {
            Interlocked.Increment(ref started);
            await ended.Task;
        }, new ConsumeOptions { Timeout = TimeSpan.FromMilliseconds(100), Concurrency = Keys });
        await Task.WhenAll(Enumerable.Range(0, Keys).Select(job => a.Mesh.PublishAsync("jobs", job, new SendOptions(OrderingKey: $"key-{job}")).AsTask()));
        await MeshFixture.Eventually("handlers run in both partitions", () => Volatile.Read(ref started) == Keys);

        await using var joined = Work(b.Mesh);

        await MeshFixture.Eventually("the new member handles messages", () => !_handled.IsEmpty);
        ended.SetResult();
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_stopping_host_lets_a_slow_handler_finish()
    {
        var a = await StartAsync("a");
        var started = new TaskCompletionSource();
        using var slow = a.Mesh.Consume<int>("jobs", "workers", async (job, message, stop) =>
        {
            started.TrySetResult();
            await Task.Delay(TimeSpan.FromSeconds(3), stop);
            _handled.Enqueue(("a", job, message.Attempt));
        });
        await a.Mesh.PublishAsync("jobs", 1);
        await started.Task.WaitAsync(MeshFixture.WaitTimeout);

        await a.Host.StopAsync();

        Assert.Single(_handled);
        Assert.Equal(0ul, Assert.Single(await (await StartAsync("b")).Channels.LagAsync("jobs")).Lag);
    }

    [Fact]
    [Expects(LogEvent.PartitionUnreadable, LogEvent.IdleConsumers)]
    public async Task A_partition_that_its_owner_cannot_read_goes_to_another_member()
    {
        var (a, b) = (await StartAsync("a"), await StartAsync("b"));
        await using var first = Work(a.Mesh);
        await using var second = Work(b.Mesh);
        await b.Mesh.PublishAsync("jobs", 0);
        await MeshFixture.Eventually("one has handled it", () => !_handled.IsEmpty);
        var (owner, other) = _handled.First().Node == "a" ? (a, b) : (b, a);

        owner.Proxy.Unreadable = "\u0004jobs";
        await other.Mesh.PublishAsync("jobs", 1);

        await MeshFixture.Eventually("the other one has handled the next", () => _handled.Any(one => one.Job == 1 && one.Node == other.Mesh.Self.Id.Value));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_member_that_keeps_working_from_outside_the_mesh_is_reported()
    {
        var (a, b) = (await StartAsync("a", partitions: 2), await StartAsync("b", partitions: 2));

        await using var first = Work(a.Mesh);
        await using var second = Work(b.Mesh);

        await MeshFixture.Eventually("it is logged", () => _warnings.Texts.Any(static text => text.Contains("has members on b, which are not in this mesh", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_member_of_an_older_version_is_outside_although_a_node_of_this_mesh_has_its_name()
    {
        var backend = (await _hosts.StartHostAsync("a")).Services.GetRequiredService<IggyBackendFactory>().Backend!;

        Assert.NotNull(backend.NodeOfMember(GroupMemberId.New(backend.Membership.Self)));
        Assert.Null(backend.NodeOfMember("a/0123456789ab/steerable"));
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, LogEvent.DurableHeldUp)]
    [Trait("Group", "waits")]
    public async Task A_member_that_only_fails_leaves_its_partitions_to_one_that_works()
    {
        var clock = new FastClock();
        var (a, b) = (await StartAsync("a", claimSeconds: 3600, clock, partitions: 2), await StartAsync("b", claimSeconds: 3600, partitions: 2));
        var failed = new ConcurrentDictionary<int, bool>();
        await using var broken = a.Mesh.Consume<int>("jobs", "workers", (job, _, _) => throw new IOException($"wrong password {failed.TryAdd(job, true)}"));
        await using var working = Work(b.Mesh);
        await MeshFixture.Eventually("each has a partition", async () => await b.Channels.FindAsync("jobs") is not null
            && await b.Channels.LagAsync("jobs") is [var lag] && lag.Partitions.Select(static one => one.Owner).Order().SequenceEqual(["a", "b"]));
        await Task.WhenAll(Enumerable.Range(0, 100).Select(job => b.Mesh.PublishAsync("jobs", job, new SendOptions(OrderingKey: $"{job}")).AsTask()));
        await MeshFixture.Eventually("all were tried", () => failed.Count + _handled.Count == 100);

        clock.Skip(TimeSpan.FromSeconds(30));

        await MeshFixture.Eventually("the other one has handled all", () => _handled.Count == 100);
    }

    [Fact]
    [Expects(LogEvent.ClaimTimeoutProlonged, LogEvent.DurableHeldUp)]
    [Trait("Group", "waits")]
    public async Task A_stall_of_the_store_that_ends_a_handler_is_logged_and_prolongs_the_claim()
    {
        var a = await StartAsync("a", claimSeconds: 4);
        var (started, canceled) = (new TaskCompletionSource(), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        await using var consumer = a.Mesh.Consume<int>("jobs", "workers", async (job, message, stop) =>
        {
            await Task.Delay(started.TrySetResult() ? Timeout.Infinite : 0, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _ = stop.IsCancellationRequested && canceled.TrySetResult();
            stop.ThrowIfCancellationRequested();
            await Record(a.Mesh, job, message);
        });
        await a.Mesh.PublishAsync("jobs", 1);
        await started.Task.WaitAsync(MeshFixture.WaitTimeout);

        a.Proxy.Rule = (_, _) => canceled.Task.Wait(MeshFixture.WaitTimeout) ? IggyStatus.Ok : IggyStatus.Unauthorized;

        await MeshFixture.Eventually("it is handled", () => !_handled.IsEmpty);
        var session = PrivateField.Get<GroupSession>(a.Host.Services.GetRequiredService<IggyBackendFactory>().Reading, "_session");
        await MeshFixture.Eventually("the claim is longer", () => session.Read(static protocol => protocol.Timeout) == 16_000);
        Assert.Equal(1, _warnings.Count(LogEvent.ClaimTimeoutProlonged));
    }

    [Fact]
    public async Task The_last_of_many_idle_groups_gets_a_message()
    {
        var a = await StartAsync("a");
        var consumers = Enumerable.Range(0, 40).Select(number => a.Mesh.Consume<int>($"jobs-{number}", "workers", (job, message, _) => Record(a.Mesh, job, message))).ToArray();
        var services = a.Host.Services.GetRequiredService<IggyBackendFactory>().Reading;
        await MeshFixture.Eventually("they no longer poll", () => !services.Channels.HasFewReaders && services.Channels.Version > 2);

        await a.Mesh.PublishAsync("jobs-39", 1);

        await MeshFixture.Eventually("it is handled", () => !_handled.IsEmpty);
        await Task.WhenAll(consumers.Select(static consumer => consumer.DisposeAsync().AsTask()));
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp)]
    public async Task Retries_follow_the_clock_of_the_host()
    {
        var clock = new FastClock();
        var a = await StartAsync("a", claimSeconds: 3600, clock);
        var givenUp = new TaskCompletionSource();
        await using var consumer = a.Mesh.Consume<int>("jobs", "workers", (_, _, _) =>
        {
            clock.Skip(TimeSpan.FromSeconds(1));
            _handled.Enqueue(default);
            throw new TimeoutException("no database");
        }, new ConsumeOptions { Retry = new RetryOptions { FirstPause = TimeSpan.Zero, Duration = TimeSpan.FromSeconds(3) }, OnError = (_, _) => givenUp.SetResult() });

        await a.Mesh.PublishAsync("jobs", 1);

        await givenUp.Task.WaitAsync(MeshFixture.WaitTimeout);
        Assert.InRange(_handled.Count, 2, 4);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_moving_partition_serves_other_keys_until_its_long_handler_has_ended()
    {
        var (a, b) = (await StartAsync("a", partitions: 2), await StartAsync("b", partitions: 2));
        var (started, ended) = (0, new TaskCompletionSource());
        using var first = a.Mesh.Consume<int>("jobs", "workers", async (job, message, stop) =>
        {
            Interlocked.Increment(ref started);
            await (job < 8 ? ended.Task.WaitAsync(stop) : Task.CompletedTask);
            await Record(a.Mesh, job, message);
        }, new ConsumeOptions { Concurrency = 16 });
        await PublishAsync(0);
        await MeshFixture.Eventually("long handlers run in both partitions", () => Volatile.Read(ref started) == 8);
        await using var second = Work(b.Mesh);
        var session = PrivateField.Get<GroupSession>(a.Host.Services.GetRequiredService<IggyBackendFactory>().Reading, "_session");
        await MeshFixture.Eventually("a partition is requested", () => session.Read(static protocol => protocol.Members[0].Grants.Values.Any(static grant => grant.IsRevoked)));

        await PublishAsync(8);

        await MeshFixture.Eventually("the short ones are handled", () => _handled.Count == 8);
        ended.SetResult();
        await MeshFixture.Eventually("it has moved", async () => (await b.Channels.LagAsync("jobs"))[0] is { Lag: 0 } lag && lag.Partitions.Any(static one => one.Owner == "b"));
        Assert.Equal(Enumerable.Range(0, 16).Select(static job => ("a", job, 1)), _handled.Order());

        Task PublishAsync(int from) => Task.WhenAll(Enumerable.Range(from, 8).Select(job => a.Mesh.PublishAsync("jobs", job, new SendOptions(OrderingKey: $"key-{job}")).AsTask()));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_pause_reaches_a_member_that_gets_no_notice()
    {
        var (a, b) = (await StartAsync("a"), await StartAsync("b"));
        await using var consumer = Work(a.Mesh);
        await a.Mesh.PublishAsync("jobs", 1);
        await MeshFixture.Eventually("it runs", () => !_handled.IsEmpty);

        Assert.True(await b.Channels.PauseGroupAsync("jobs", "workers"));
        await a.Mesh.PublishAsync("jobs", 2);

        Assert.Equal(1ul, (await b.Channels.MoveGroupAsync("jobs", "workers", ReplayStart.Now)).Skipped);
    }

    [Fact]
    [Expects(LogEvent.DurableHeldUp)]
    [Trait("Group", "waits")]
    public async Task A_pause_and_a_move_report_a_handler_that_ignores_its_token()
    {
        var a = await StartAsync("a");
        var (started, ended) = (new TaskCompletionSource(), new TaskCompletionSource());
        using var stuck = a.Mesh.Consume<int>("jobs", "workers", async (_, _, _) =>
        {
            started.TrySetResult();
            await ended.Task;
        }, new ConsumeOptions { HandoverTimeout = TimeSpan.Zero });
        await a.Mesh.PublishAsync("jobs", 1);
        await started.Task.WaitAsync(MeshFixture.WaitTimeout);

        Assert.False(await a.Channels.PauseGroupAsync("jobs", "workers"));
        await Assert.ThrowsAsync<ChannelException>(() => a.Channels.MoveGroupAsync("jobs", "workers", ReplayStart.Now));

        ended.SetResult();
        await MeshFixture.Eventually("a pause succeeds", () => a.Channels.PauseGroupAsync("jobs", "workers"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Group", "waits")]
    public async Task A_handler_that_times_out_during_a_stop_cancels_no_other(bool isConsumer)
    {
        var a = await StartAsync("a");
        var (tokens, failing, slow) = (new ConcurrentQueue<CancellationToken>(), new TaskCompletionSource(), new TaskCompletionSource());
        using var reader = isConsumer
            ? a.Mesh.Consume<int>("jobs", "workers", Handle, new ConsumeOptions { Concurrency = 2 })
            : a.Mesh.Subscribe<int>("jobs", Handle, new SubscribeOptions { Concurrency = 2 });
        for (var job = 1; job <= 2; job++)
        {
            await (isConsumer ? a.Mesh.PublishAsync("jobs", job) : a.Mesh.SendToAsync(a.Mesh.Self.Id, job, MessageProfile.Durable, "jobs"));
            await MeshFixture.Eventually("it runs", () => tokens.Count == job);
        }

        a.Host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        await Task.Run(failing.SetCanceled); // the failure is handled within this call

        Assert.False(tokens.Last().IsCancellationRequested);
        slow.SetResult();
        await a.Host.StopAsync();

        ValueTask Handle(int job, MeshMessage<int> message, CancellationToken stop)
        {
            tokens.Enqueue(stop);
            return new ValueTask(job == 1 ? failing.Task : slow.Task);
        }
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_member_that_joins_and_leaves_again_cancels_no_long_handler()
    {
        var clock = new FastClock();
        var (a, b) = (await StartAsync("a", claimSeconds: 3600, clock, partitions: 2), await StartAsync("b", claimSeconds: 3600, partitions: 2));
        var (tokens, ended) = (new ConcurrentQueue<CancellationToken>(), new TaskCompletionSource());
        using var first = a.Mesh.Consume<int>("jobs", "workers", async (job, _, stop) =>
        {
            tokens.Enqueue(stop);
            await (job < 8 ? ended.Task.WaitAsync(stop) : Task.CompletedTask);
        }, new ConsumeOptions { Concurrency = 16, WarnAfter = Timeout.InfiniteTimeSpan });
        await HandleAsync(0);
        var session = PrivateField.Get<GroupSession>(a.Host.Services.GetRequiredService<IggyBackendFactory>().Reading, "_session");
        await using (Work(b.Mesh))
        {
            await MeshFixture.Eventually("a partition is requested", () => session.Read(static protocol => protocol.Members[0].Grants.Values.Any(static grant => grant.IsRevoked)));
        }

        await MeshFixture.Eventually("it has both again", () => session.Read(static protocol => protocol.Members[0].Assignment.Distinct().Count() == 1));
        clock.Skip(2 * new ConsumeOptions().HandoverTimeout);
        await HandleAsync(8);
        await HandleAsync(16);

        Assert.DoesNotContain(tokens, static token => token.IsCancellationRequested);
        ended.SetResult();

        async Task HandleAsync(int from)
        {
            await Task.WhenAll(Enumerable.Range(from, 8).Select(job => a.Mesh.PublishAsync("jobs", job, new SendOptions(OrderingKey: $"key-{job}")).AsTask()));
            await MeshFixture.Eventually("they have started", () => tokens.Count >= from + 8);
        }
    }

    private IMeshSubscription Work(IMesh mesh) => mesh.Consume<int>("jobs", "workers", (job, message, _) => Record(mesh, job, message));

    private ValueTask Record(IMesh mesh, int job, MeshMessage<int> message)
    {
        _handled.Enqueue((mesh.Self.Id.Value, job, message.Attempt));
        return default;
    }

    private async Task<Member> StartAsync(string name, int claimSeconds = 20, TimeProvider? clock = null, int partitions = 1)
    {
        var proxy = new FaultyServer(_server);
        _proxies.Add(proxy);
        var host = await _hosts.StartHostAsync(name, services => services.AddSingleton(clock ?? TimeProvider.System).AddSingleton<ILoggerProvider>(new SingleLoggerProvider(_warnings)), options =>
        {
            options.Mesh.Seeds.Nodes = [];
            options.Backends.Iggy.Url = proxy.Url;
            options.Backends.Iggy.Partitions = partitions;
            options.Backends.Iggy.ClaimTimeout = TimeSpan.FromSeconds(claimSeconds);
        });
        var member = new Member(host, host.Services.GetRequiredService<IMesh>(), host.Services.GetRequiredService<IDurableChannels>(), proxy);
        await MeshFixture.Eventually("the server is reached", () => member.Channels.Status.IsConnected);
        return member;
    }

    private sealed record Member(IHost Host, IMesh Mesh, IDurableChannels Channels, FaultyServer Proxy);
}
