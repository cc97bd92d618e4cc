using System.Collections.Concurrent;
using Chirps.Channels.Groups;
using Chirps.Channels.Groups.Protocol;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Tests.Fakes;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Hosting;

/// <summary>Handlers that hang, are busy with one key, or fail.</summary>
[Trait("Group", "waits")]
public sealed class StandstillTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();
    private readonly FastClock _clock = new();
    private readonly WarningLog _warnings = new();
    private readonly ConcurrentQueue<int> _handled = new();
    private readonly TaskCompletionSource _released = new();
    private IHost _host = null!;

    private IMesh Mesh => _host.Services.GetRequiredService<IMesh>();

    private IDurableChannels Channels => _host.Services.GetRequiredService<IDurableChannels>();

    private bool StandsStill => _host.Services.GetRequiredService<MeshNode>().Health().Checks.Any(static check => check.IsDegraded && check.Text.Contains("stands still", StringComparison.Ordinal));

    public async Task InitializeAsync() => _host = await _hosts.StartHostAsync(
        "a",
        services => services.AddSingleton<TimeProvider>(_clock).AddSingleton<ILoggerProvider>(new SingleLoggerProvider(_warnings)),
        static options => (options.Backends.Iggy.ClaimTimeout, options.Backends.Iggy.Partitions) = (TimeSpan.FromHours(1), 1));

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.ConsumerRunsLong, LogEvent.DurableHeldUp)]
    public async Task A_consumer_that_hangs_is_logged_and_shown_on_other_nodes_and_degrades_health_while_messages_wait()
    {
        using var consumer = Mesh.Consume<int>("jobs", "workers", HangAsync, new ConsumeOptions { WarnAfter = TimeSpan.FromMilliseconds(100) });
        var other = (await _hosts.StartHostAsync("b")).Services.GetRequiredService<IDurableChannels>();
        var sent = await Mesh.PublishAsync("jobs", 1, new SendOptions(OrderingKey: "alice"));

        await MeshFixture.Eventually("it is logged", () => _warnings.Texts.Any(text => text.Contains($"{sent.MessageId}, key alice", StringComparison.Ordinal)));
        await MeshFixture.Eventually("the lag shows it", async () => await other.LagAsync("jobs", ["workers"]) is [{ Partitions: [{ Owner: "a", Running: { Key: "alice", Offset: 0 } }] }]);
        Assert.False(StandsStill);
        await Mesh.PublishAsync("jobs", 2);
        await MeshFixture.Eventually("health is degraded", () => StandsStill);
        _released.SetResult();
        await MeshFixture.Eventually("health is good", () => !StandsStill);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [Expects(LogEvent.HandlerRunsLong)]
    public async Task A_subscriber_that_hangs_is_logged_and_degrades_health_while_messages_wait(int places)
    {
        await using var subscription = Mesh.Subscribe<int>("jobs", HangAsync, new SubscribeOptions { Concurrency = places, WarnAfter = TimeSpan.FromMilliseconds(100) });
        await Task.WhenAll(Enumerable.Range(0, places).Select(SendAsync));

        await MeshFixture.Eventually("it is logged", () => _warnings.Count(LogEvent.HandlerRunsLong) > 0);
        var before = StandsStill;
        await SendAsync(places);
        await MeshFixture.Eventually("health is degraded", () => StandsStill);
        _released.SetResult();
        await MeshFixture.Eventually("health is good", () => !StandsStill);
        Assert.False(before);

        Task SendAsync(int job) => Mesh.SendToAsync(Mesh.Self.Id, job, MessageProfile.Control, "jobs").AsTask();
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed)]
    public async Task One_key_that_keeps_failing_degrades_health_without_raising_an_alert()
    {
        var node = _host.Services.GetRequiredService<MeshNode>();
        var options = new ConsumeOptions { WarnAfter = TimeSpan.FromMilliseconds(100) };
        using var consumer = Mesh.Consume<int>("jobs", "workers", (_, _, _) => _released.Task.IsCompleted ? default : throw new TimeoutException(), options);

        await Mesh.PublishAsync("jobs", 1);

        await MeshFixture.Eventually("health is degraded", IsLate);
        Assert.Contains("\nchirps_durable_problems 0\n", node.Metrics.ToPrometheusText(), StringComparison.Ordinal);
        _released.SetResult();
        await MeshFixture.Eventually("health is good", () => !IsLate());

        bool IsLate() => node.Health().Checks.Any(static check => check.IsDegraded && check.Text.Contains("is late", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Another_key_overtakes_the_backlog_of_a_hot_one()
    {
        await PublishAsync(3001, static job => job < 3000 ? "hot" : "other");

        using var consumer = Mesh.Consume<int>("jobs", "workers", async (job, _, stop) =>
        {
            _handled.Enqueue(job);
            await Task.Delay(_handled.Contains(3000) ? 0 : 20, stop);
        }, new ConsumeOptions { Concurrency = 16 });

        await MeshFixture.Eventually("all are handled", () => _handled.Count == 3001);
        Assert.InRange(_handled.ToList().IndexOf(3000), 0, 1000);
        Assert.Equal(Enumerable.Range(0, 3000), _handled.Where(static job => job < 3000));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Expects(LogEvent.ConsumerFailed, LogEvent.DurableHeldUp, LogEvent.ConsumerGaveUp)]
    public async Task An_outage_of_15_minutes_makes_dead_letters_only_if_the_application_has_set_a_shorter_duration(bool hasLimit)
    {
        var (failures, dead) = (0, 0);
        var retry = new RetryOptions { LongestPause = TimeSpan.FromMilliseconds(500) };
        var options = new ConsumeOptions
        {
            Retry = hasLimit ? retry with { Duration = TimeSpan.FromMinutes(9) } : retry,
            WarnAfter = Timeout.InfiniteTimeSpan,
            OnError = (_, _) => Interlocked.Increment(ref dead),
        };
        await PublishAsync(100, static job => $"{job % 20}");
        using var consumer = Mesh.Consume<int>(
            "jobs", "workers", (job, message, stop) => _released.Task.IsCompleted ? HangAsync(job, message, stop) : throw new TimeoutException($"{Interlocked.Increment(ref failures)}"), options);
        await MeshFixture.Eventually("it is reported", () => StandsStill);

        _clock.Skip(TimeSpan.FromMinutes(15));
        var before = Volatile.Read(ref failures);
        await MeshFixture.Eventually("it has tried again", () => Volatile.Read(ref failures) >= before + 3);
        _released.SetResult();

        await MeshFixture.Eventually("all are processed", () => _handled.Count + Volatile.Read(ref dead) == 100 && !StandsStill);
        Assert.Equal(hasLimit, dead > 0);
        Assert.All(_handled.GroupBy(static job => job % 20), static key => Assert.Equal(key.Order(), key));
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, LogEvent.DurableHeldUp)]
    public async Task An_outage_whose_failures_take_minutes_makes_no_dead_letters()
    {
        var dead = 0;
        await PublishAsync(13, static job => $"{job}");
        var options = new ConsumeOptions { WarnAfter = Timeout.InfiniteTimeSpan, OnError = (_, _) => Interlocked.Increment(ref dead) };

        using var consumer = Mesh.Consume<int>("jobs", "workers", (job, message, _) =>
        {
            if (message.Attempt == 1 || (job, message.Attempt) == (0, 2))
            {
                _clock.Skip(TimeSpan.FromSeconds(100));
                throw new TimeoutException();
            }

            _handled.Enqueue(job);
            return default;
        }, options);

        await MeshFixture.Eventually("all are processed", () => _handled.Count + Volatile.Read(ref dead) == 13);
        Assert.Equal(0, dead);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, LogEvent.DurableHeldUp)]
    public async Task A_good_message_passes_more_bad_ones_than_fit_into_memory()
    {
        _released.SetResult();
        await PublishAsync(2001, static job => $"{job}");
        var options = new ConsumeOptions { Retry = new RetryOptions { FirstPause = TimeSpan.FromSeconds(30) } };

        using var consumer = Mesh.Consume<int>("jobs", "workers", (job, message, stop) => job == 2000 ? HangAsync(job, message, stop) : throw new FormatException(), options);

        await MeshFixture.Eventually("it is handled", () => !_handled.IsEmpty);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Expects(LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp, LogEvent.HandlerFailed, LogEvent.DurableHandlerFailed, LogEvent.DurableMessageGivenUp, LogEvent.DecideFailed)]
    public async Task A_rule_chooses_a_dead_letter_or_the_pause_and_its_own_failure_is_logged(bool isConsumer)
    {
        var retry = new RetryOptions { FirstPause = TimeSpan.FromHours(1), LongestPause = TimeSpan.FromHours(1), Decide = Decide };
        using var reader = isConsumer ? Mesh.Consume<int>("jobs", "workers", Fail, new ConsumeOptions { Retry = retry }) : Mesh.Subscribe<int>("jobs", Fail, new SubscribeOptions { Retry = retry });

        for (var job = 0; job < 3; job++)
        {
            await (isConsumer ? Mesh.PublishAsync("jobs", job, new SendOptions(OrderingKey: "one")) : Mesh.SendToAsync(Mesh.Self.Id, job, MessageProfile.Durable, "jobs"));
        }

        await MeshFixture.Eventually("the rule has failed", () => _warnings.Count(LogEvent.DecideFailed) > 0);
        Assert.Equal([0, 1, 1, 2], _handled);
        Assert.Equal(0, (await Mesh.ReplayAsync<int>("jobs.dead").SingleAsync()).Value);

        static RetryDecision Decide(Exception failure) => failure.Message switch
        {
            "0" => RetryDecision.DeadLetter,
            "1" => RetryDecision.After(TimeSpan.FromMilliseconds(1)),
            _ => throw new NotSupportedException(),
        };

        ValueTask Fail(int job, MeshMessage<int> message, CancellationToken stop)
        {
            _handled.Enqueue(job);
            return message.Attempt == 1 ? throw new InvalidOperationException($"{job}") : default;
        }
    }

    [Fact]
    [Expects(LogEvent.PauseIgnored)]
    public async Task A_member_of_an_older_version_that_joins_a_paused_group_is_reported()
    {
        _released.SetResult();
        await using var consumer = Mesh.Consume<int>("jobs", "workers", HangAsync);
        await Mesh.PublishAsync("jobs", 1);
        await MeshFixture.Eventually("it runs", () => !_handled.IsEmpty);
        await Channels.PauseGroupAsync("jobs", "workers");
        var reading = _host.Services.GetRequiredService<IggyBackendFactory>().Reading;

        await using var older = GroupMember.StartHolding(reading, new LocalMember("jobs", "workers", "old/5be1c09a77d2") { Partitions = 1 }, static claim => claim.Revoked);

        await MeshFixture.Eventually("it is logged", () => _warnings.Count(LogEvent.PauseIgnored) > 0);
    }

    [Fact]
    public async Task A_subscriber_that_hangs_with_its_first_message_has_a_lag()
    {
        using var subscription = Mesh.Subscribe<int>("jobs", HangAsync);

        await Mesh.SendToAsync(Mesh.Self.Id, 1, MessageProfile.Durable, "jobs");

        Assert.Equal(1ul, Assert.Single(await Channels.LagAsync("chirps.inbox.a")).Lag);
    }

    private async ValueTask HangAsync(int job, MeshMessage<int> message, CancellationToken stop)
    {
        await _released.Task.WaitAsync(MeshFixture.WaitTimeout * 2, stop);
        _handled.Enqueue(job);
    }

    private async Task PublishAsync(int count, Func<int, string> keyOf)
    {
        await Mesh.PublishAsync("jobs", 0, new SendOptions(OrderingKey: keyOf(0)));
        await Task.WhenAll(Enumerable.Range(1, count - 1).Select(job => Mesh.PublishAsync("jobs", job, new SendOptions(OrderingKey: keyOf(job))).AsTask()));
    }
}
