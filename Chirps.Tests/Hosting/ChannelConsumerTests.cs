using System.Collections.Concurrent;
using System.Text;
using Chirps.Iggy.Durable;
using Chirps.Tests.Fakes;
using Chirps.Tests.Iggy;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Hosting;

[Trait(TestServer.Trait, "Iggy")]
public class ChannelConsumerTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new() { Server = TestServer.Configured() };
    private readonly WarningLog _warnings = new();

    protected MeshHosts Hosts => _hosts;

    public virtual Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task Members_of_a_group_share_the_work_without_repetitions_when_one_joins_or_leaves()
    {
        var meshes = await _hosts.StartAsync("a", "b", "c");
        var handled = new ConcurrentQueue<(string Node, int Job)>();
        await using var a = Work(meshes[0], handled);
        await PublishAsync(meshes[1], 0, 300);
        await MeshFixture.Eventually("one member has handled some", () => handled.Count > 100);

        var b = Work(meshes[1], handled);
        var jobs = 300;
        await MeshFixture.Eventually("both have handled some", async () =>
        {
            await PublishAsync(meshes[2], jobs, jobs += 100);
            return handled.Any(static one => one.Node == "b");
        });
        await b.DisposeAsync();
        await PublishAsync(meshes[2], jobs, jobs += 100);
        await MeshFixture.Eventually("the first one has the rest", () => handled.Count >= jobs);

        Assert.Equal(Enumerable.Range(0, jobs), handled.Select(static one => one.Job).Order());
    }

    [Fact]
    public async Task A_backlog_is_consumed_without_a_report_of_missing_messages()
    {
        var host = await _hosts.StartHostAsync("a", services => services.AddSingleton<ILoggerFactory>(_warnings), static options => options.Backends.Iggy.Partitions = 1);
        var mesh = host.Services.GetRequiredService<IMesh>();
        var handled = new ConcurrentQueue<(string Node, int Job)>();
        await ReachesServerAsync(mesh);
        await PublishAsync(mesh, 0, 50);

        await using (Work(mesh, handled))
        {
            await MeshFixture.Eventually("all is handled", () => handled.Count == 50);
        }

        Assert.Equal(0, _warnings.Count(LogEvent.PartitionGap));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task The_work_of_a_dead_member_moves_to_the_others()
    {
        var meshes = await _hosts.StartAsync("a", "b", "c");
        var handled = new ConcurrentQueue<(string Node, int Job)>();
        await using var a = Work(meshes[0], handled);
        var stuck = new ConcurrentQueue<int>();
        using var b = meshes[1].Consume<int>("jobs", "workers", async (job, _, stop) =>
        {
            stuck.Enqueue(job);
            await Task.Delay(Timeout.Infinite, stop);
        });
        var jobs = 0;
        await MeshFixture.Eventually("the other member has taken a job", async () =>
        {
            await PublishAsync(meshes[2], jobs, jobs += 20);
            return !stuck.IsEmpty;
        });

        await _hosts.KillAsync(meshes[1]);

        await MeshFixture.Eventually("the first one has them all", () => handled.Select(static one => one.Job).Distinct().Count() == jobs);
        Assert.Contains(stuck.First(), handled.Select(static one => one.Job));
    }

    [Fact]
    public async Task A_stopping_host_finishes_its_work_and_none_of_it_is_repeated()
    {
        var first = (await _hosts.StartHostAsync("a")).Services.GetRequiredService<IMesh>();
        var stopping = await _hosts.StartHostAsync("b");
        var handled = new ConcurrentQueue<(string Node, int Job)>();
        using var b = Work(stopping.Services.GetRequiredService<IMesh>(), handled);
        await PublishAsync(first, 0, 200);
        await MeshFixture.Eventually("it has begun", () => handled.Count > 20);

        await stopping.StopAsync();
        await using var a = Work(first, handled);
        await MeshFixture.Eventually("all is handled", () => handled.Select(static one => one.Job).Distinct().Count() == 200);

        Assert.Equal(200, handled.Count);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed)]
    public async Task While_a_message_is_retried_others_continue_and_a_restart_neither_repeats_them_nor_resets_the_count()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        await ReachesServerAsync(mesh);
        var handled = new ConcurrentQueue<(string Job, int Attempt)>();
        var isDown = true;
        var options = new ConsumeOptions { Retry = new RetryOptions { FirstPause = TimeSpan.FromMilliseconds(20), LongestPause = TimeSpan.FromMilliseconds(50) } };
        var first = Consume();
        await PublishAsync("bad 1", "bad");
        await PublishAsync("bad 2", "bad");
        foreach (var number in Enumerable.Range(0, 20))
        {
            await PublishAsync($"good {number}", $"{number}");
        }

        await MeshFixture.Eventually("the others are handled", () => handled.Count(static one => one.Job.StartsWith("good", StringComparison.Ordinal)) == 20);
        await MeshFixture.Eventually("it was tried several times", () => handled.Count(static one => one.Job == "bad 1") >= 4);
        await first.DisposeAsync();
        var before = handled.ToArray();
        handled.Clear();

        await using var second = Consume();
        await MeshFixture.Eventually("it is tried again", () => !handled.IsEmpty);
        Volatile.Write(ref isDown, false);
        await MeshFixture.Eventually("it is handled, and the one behind it", () => handled.Any(static one => one.Job == "bad 2"));

        Assert.Equal(("bad 1", before.Count(static one => one.Job == "bad 1") + 1), handled.First());
        Assert.DoesNotContain(handled, static one => one.Job.StartsWith("good", StringComparison.Ordinal));

        IMeshSubscription Consume() => mesh.Consume<string>("jobs", "workers", (job, message, _) =>
        {
            handled.Enqueue((job, message.Attempt));
            return job == "bad 1" && Volatile.Read(ref isDown) ? throw new TimeoutException("no database") : default;
        }, options);

        async Task PublishAsync(string job, string key) => Assert.Equal(SendOutcome.Persisted, (await PublishedAsync(mesh, job, new SendOptions(OrderingKey: key))).Outcome);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp)]
    public async Task Publishes_rejections_and_dead_letters_are_counted()
    {
        var host = await _hosts.StartHostAsync("a");
        var mesh = host.Services.GetRequiredService<IMesh>();
        var metrics = host.Services.GetRequiredService<Chirps.Node.MeshNode>().Metrics;

        var receipt = await PublishedAsync(mesh, 7, null);
        await host.Services.GetRequiredService<IDurableChannels>().PublishAsync("jobs", new byte[65 << 20]);

        var lines = metrics.ToPrometheusText().Split('\n');
        Assert.Contains($"chirps_sends_total{{profile=\"durable\",outcome=\"{receipt.Outcome}\"}} 1", lines, StringComparer.OrdinalIgnoreCase);
        Assert.Contains("chirps_messages_sent_total{profile=\"durable\"} 1", lines);
        Assert.Contains("chirps_send_failures_total{reason=\"too_large\"} 1", lines);
        await using var consumer = mesh.Consume<int>("jobs", "workers", static (_, _, _) => throw new TimeoutException("no database"), new ConsumeOptions
        {
            Retry = new RetryOptions { FirstPause = TimeSpan.FromMilliseconds(1), AttemptsMax = 2 },
        });
        await MeshFixture.Eventually("the dead letter is counted", () => metrics.ToPrometheusText().Contains("chirps_durable_dead_letters_total 1\n", StringComparison.Ordinal));
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp)]
    public async Task A_dead_letter_has_the_sender_of_the_message_and_the_reason()
    {
        var host = await _hosts.StartHostAsync("a");
        var mesh = host.Services.GetRequiredService<IMesh>();
        var given = new TaskCompletionSource<(MeshMessage, Exception)>();
        await using var consumer = mesh.Consume<int>("jobs", "workers", static (_, _, _) => throw new TimeoutException("no database"), new ConsumeOptions
        {
            Retry = new RetryOptions { FirstPause = TimeSpan.FromMilliseconds(1), AttemptsMax = 3 },
            OnError = (message, exception) => given.TrySetResult((message, exception)),
        });

        var receipt = await PublishedAsync(mesh, 7, null);
        var (message, exception) = await given.Task.WaitAsync(MeshFixture.WaitTimeout);

        Assert.Equal(("7", "no database", receipt.MessageId), (Encoding.UTF8.GetString(message.Payload.Span), exception.Message, message.MessageId));
        await foreach (var item in await host.Services.GetRequiredService<IDurableChannels>().ReplayAsync("jobs.dead", new ReplaySettings()))
        {
            Assert.Equal(("a", receipt.MessageId), (item.Header!.Value.Sender.ToString(), item.Header.Value.MessageId));
            Assert.Equal(
                ("refused", "jobs", "workers", "a", 3, "System.TimeoutException: no database"),
                (item.Dead!.Reason, item.Dead.Channel, item.Dead.Subscription, item.Dead.Consumer, item.Dead.Attempts, item.Dead.Error));
        }
    }

    [Fact]
    [Expects(LogEvent.HandlerFailed, LogEvent.DurableHandlerFailed, LogEvent.DurableMessageGivenUp, LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp)]
    public async Task A_dead_letter_is_resent_once_and_only_to_the_consumer_that_failed()
    {
        var host = await _hosts.StartHostAsync("a");
        var mesh = host.Services.GetRequiredService<IMesh>();
        await ReachesServerAsync(mesh);
        var channels = host.Services.GetRequiredService<IDurableChannels>();
        var handled = new ConcurrentQueue<string>();
        var isDown = true;
        var options = new ConsumeOptions { Retry = new RetryOptions { FirstPause = TimeSpan.FromMilliseconds(1), AttemptsMax = 2 } };
        await using var failing = mesh.Consume<int>("jobs", "failing", (job, _, _) => HandleAsync($"failing {job}"), options);
        await using var sound = mesh.Consume<int>("jobs", "sound", (job, message, _) =>
        {
            handled.Enqueue($"sound {job} from {message.From}");
            return default;
        });
        await using var subscription = mesh.Subscribe<int>("news", (job, _, _) => HandleAsync($"subscriber {job}"), new SubscribeOptions { Retry = new RetryOptions { AttemptsMax = 1 } });
        await mesh.PublishAsync("jobs", 1);
        await mesh.SendToAsync(mesh.Self.Id, 2, MessageProfile.Durable, "news");
        await mesh.PublishAsync("jobs", 4);
        await MeshFixture.Eventually("all were given up", () => Count("jobs.dead") + Count("news.dead") == 3);

        Volatile.Write(ref isDown, false);

        Assert.Equal(1, await channels.ResendAsync("jobs.dead", limit: 1));
        Assert.Equal((1, 1, 0), (await channels.ResendAsync("jobs.dead"), await channels.ResendAsync("news.dead"), await channels.ResendAsync("jobs.dead")));
        await mesh.PublishAsync("jobs", 3);
        await MeshFixture.Eventually("all were handled", () => handled.Count >= 7);
        Assert.Equal(["failing 1", "failing 3", "failing 4", "sound 1 from a", "sound 3 from a", "sound 4 from a", "subscriber 2"], handled.Order(StringComparer.Ordinal));
        await Assert.ThrowsAsync<ArgumentException>(() => channels.ResendAsync("jobs"));

        ValueTask HandleAsync(string job)
        {
            if (Volatile.Read(ref isDown))
            {
                throw new TimeoutException("no database");
            }

            handled.Enqueue(job);
            return default;
        }

        int Count(string channel) => (int)(channels.FindAsync(channel).GetAwaiter().GetResult()?.Messages ?? 0);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    public async Task A_consumer_continues_in_an_emptied_channel_without_a_repetition(int before)
    {
        var host = await _hosts.StartHostAsync("a", services => services.AddSingleton<ILoggerFactory>(_warnings), static options => options.Backends.Iggy.Partitions = 1);
        var (mesh, channels) = (host.Services.GetRequiredService<IMesh>(), host.Services.GetRequiredService<IDurableChannels>());
        var handled = new ConcurrentQueue<(string Node, int Job)>();
        await using var consumer = Work(mesh, handled);
        await PublishAsync(mesh, 0, before);
        await MeshFixture.Eventually("the progress is stored", async () => handled.Count == before && await channels.LagAsync("jobs") is [{ Lag: 0 }]);

        await channels.EmptyAsync("jobs");
        await MeshFixture.Eventually("the consumer has noticed it", () => _warnings.Count(LogEvent.PartitionWentBack) > 0);
        await PublishAsync(mesh, before, before + 10);

        await MeshFixture.Eventually("the new messages are handled", () => handled.Count >= before + 10);
        Assert.Equal(Enumerable.Range(0, before + 10), handled.Select(static one => one.Job).Order());
    }

    [Fact]
    [Expects(LogEvent.IdleConsumers)]
    public async Task Members_without_a_partition_are_named_in_a_warning()
    {
        await _hosts.StartHostAsync("a", configure: static options => options.Backends.Iggy.Partitions = 1);
        var other = await _hosts.StartHostAsync("b", services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(_warnings)), static options => options.Backends.Iggy.Partitions = 1);
        var third = await _hosts.StartHostAsync("c", services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(_warnings)), static options => options.Backends.Iggy.Partitions = 1);
        await using var b = other.Services.GetRequiredService<IMesh>().Consume<int>("jobs", "workers", static (_, _, _) => default);
        await using var c = third.Services.GetRequiredService<IMesh>().Consume<int>("jobs", "workers", static (_, _, _) => default);

        await MeshFixture.Eventually(
            "there is a warning",
            () => _warnings.Texts.Any(static text => text.Contains("receive no messages of channel jobs", StringComparison.Ordinal) && text.Contains("--partitions", StringComparison.Ordinal)));
    }

    [Fact]
    [Expects(LogEvent.ReplaySkippedUnreadable)]
    public async Task A_channel_has_typed_values_and_can_be_read_again()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        await ReachesServerAsync(meshes[1]);
        for (var number = 0; number < 5; number++)
        {
            await PublishedAsync(meshes[1], number, new SendOptions(OrderingKey: "one"));
        }

        await PublishedAsync(meshes[1], "no number", new SendOptions(OrderingKey: "one"));
        var read = new List<MeshMessage<int>>();
        await foreach (var message in meshes[0].ReplayAsync<int>("jobs"))
        {
            read.Add(message);
        }

        Assert.Equal([0, 1, 2, 3, 4], read.Select(static message => message.Value));
        Assert.All(read, static message => Assert.Equal(("b", "one", "jobs", MessageProfile.Durable), (message.From.Value, message.Key, message.Topic, message.Profile)));
        var last = read[^1];
        await foreach (var message in meshes[0].ReplayAsync<int>("jobs", new ReplayOptions { Partition = last.Partition, Offset = last.Offset, Limit = 1 }))
        {
            Assert.Equal(last, message);
        }
    }

    [Fact]
    public async Task A_node_is_a_member_of_a_group_once_and_names_are_checked()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        await using var consumer = mesh.Consume<int>("jobs", "workers", static (_, _, _) => default);

        Assert.Throws<InvalidOperationException>(() => mesh.Consume<int>("jobs", "workers", static (_, _, _) => default));
        Assert.Throws<ArgumentException>(() => mesh.Consume<int>("chirps.jobs", "workers", static (_, _, _) => default));
        Assert.Throws<ArgumentException>(() => mesh.Consume<int>(new string('x', 200), new string('y', 31), static (_, _, _) => default));
        Assert.Throws<ArgumentOutOfRangeException>(() => mesh.Consume<int>("jobs", "others", static (_, _, _) => default, new ConsumeOptions { Concurrency = 0 }));
        await Assert.ThrowsAsync<ArgumentException>(() => mesh.PublishAsync("chirps.jobs", 1).AsTask());
    }

    [Fact]
    public async Task A_consumer_can_be_replaced_while_the_disposed_one_still_works()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        var (begun, released, handled) = (new TaskCompletionSource(), new TaskCompletionSource(), new ConcurrentQueue<(string Node, int Job)>());
        var first = mesh.Consume<int>("jobs", "workers", async (_, _, stop) =>
        {
            begun.TrySetResult();
            await released.Task;
            stop.ThrowIfCancellationRequested();
        });
        await PublishAsync(mesh, 0, 20);
        await begun.Task.WaitAsync(MeshFixture.WaitTimeout);

        first.Dispose();
        Work(mesh, handled).Dispose();
        await using var last = Work(mesh, handled);
        released.SetResult();

        await MeshFixture.Eventually("the last one has all jobs", () => handled.Count >= 20);
        Assert.Equal(Enumerable.Range(0, 20), handled.Select(static one => one.Job).Order());
    }

    [Theory]
    [InlineData(false, 6)]
    [InlineData(true, 6)]
    [InlineData(true, 2)]
    public async Task A_replay_follows_added_partitions_and_a_channel_that_is_created_again(bool isDeleted, int partitions)
    {
        var host = await _hosts.StartHostAsync("a");
        var (mesh, channels) = (host.Services.GetRequiredService<IMesh>(), host.Services.GetRequiredService<IDurableChannels>());
        await ReachesServerAsync(mesh);
        await PublishAsync(mesh, 0, 20);
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        var replay = await channels.ReplayAsync("jobs", new ReplaySettings { Follow = true });
        var read = 0;
        var reading = replay.Where(static item => item.Gap is null).Select(item => (Number: ++read, item.Payload)).Take(80).ToListAsync(timeout.Token);
        await MeshFixture.Eventually("the replay is at the end", () => read == 20);

        if (isDeleted)
        {
            await channels.DeleteAsync("jobs");
        }

        await channels.SetPartitionsAsync("jobs", partitions, force: true);
        await PublishAsync(mesh, 20, 80);

        Assert.Equal(Enumerable.Range(0, 80), (await reading).Select(static item => int.Parse(item.Payload, null)).Order());
    }

    [Fact]
    [Expects(LogEvent.ConsumerGaveUp, LogEvent.RetentionDiffers)]
    public async Task Dead_letters_are_kept_as_long_as_the_messages_of_their_channel()
    {
        var host = await _hosts.StartHostAsync("a", configure: static options => options.Backends.Iggy.Retention = TimeSpan.FromDays(1));
        var (mesh, channels) = (host.Services.GetRequiredService<IMesh>(), host.Services.GetRequiredService<IDurableChannels>());
        await channels.RetainAsync("jobs", TimeSpan.FromDays(30));
        await using var consumer = Work(mesh, []);

        await mesh.PublishAsync("jobs", "no number");

        await MeshFixture.Eventually("it is a dead letter", async () => await channels.FindAsync("jobs.dead") is not null);
        Assert.Equal(TimeSpan.FromDays(30), (await channels.FindAsync("jobs.dead"))!.Retention);
    }

    private static IMeshSubscription Work(IMesh mesh, ConcurrentQueue<(string, int)> handled) => mesh.Consume<int>("jobs", "workers", async (job, _, _) =>
    {
        await Task.Delay(1, CancellationToken.None);
        handled.Enqueue((mesh.Self.Id.Value, job));
    }, new ConsumeOptions { Concurrency = 4 });

    private static async Task PublishAsync(IMesh mesh, int from, int to)
    {
        await PublishedAsync(mesh, from, null);
        await Task.WhenAll(Enumerable.Range(from + 1, to - from - 1).Select(job => PublishedAsync(mesh, job, null)));
    }

    private static async Task ReachesServerAsync(IMesh mesh)
    {
        while ((await mesh.PublishAsync("others", 0)).Outcome != SendOutcome.Persisted)
        {
            await Task.Delay(10);
        }
    }

    /// <summary>Publishes, and retries until the server that the node hosts is up, shortly after the node.</summary>
    private static async Task<SendReceipt> PublishedAsync<T>(IMesh mesh, T job, SendOptions? options)
    {
        while (true)
        {
            var receipt = await mesh.PublishAsync("jobs", job, options);
            if (receipt.Reason != SendFailure.NotConnected)
            {
                Assert.True(receipt.Outcome is SendOutcome.Persisted or SendOutcome.Queued, $"{receipt}");
                return receipt;
            }
        }
    }
}
