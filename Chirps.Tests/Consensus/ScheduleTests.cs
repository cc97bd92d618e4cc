using System.Collections.Concurrent;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Threading.Channels;
using Chirps.Consensus;
using Chirps.Consensus.Schedules;
using Chirps.Hosting.Schedules;
using Chirps.Node;
using Chirps.Testing;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Consensus;

/// <summary>Schedules on real nodes, with a clock that the test advances.</summary>
public sealed class ScheduleTests(ScheduleTests.ThreeNodes nodes) : IClassFixture<ScheduleTests.ThreeNodes>, IAsyncLifetime, IDisposable
{
    private static readonly DateTimeOffset _noon = new(2026, 6, 1, 12, 0, 0, TimeSpan.Zero);
    private static readonly DateTimeOffset _firstNight = _noon.AddHours(15);
    private static readonly TimeSpan _day = TimeSpan.FromDays(1);

    private readonly string _name = $"nightly-{Guid.NewGuid()}";
    private readonly FakeTimeProvider _clock = new(_noon);
    private readonly CancellationTokenSource _stop = new();
    private readonly Channel<(string Node, DateTimeOffset DueAt)> _runs = Channel.CreateUnbounded<(string, DateTimeOffset)>();
    private readonly List<Task> _schedules = [];
    private volatile int _lastAttempt;

    private RunStore Store => nodes.Hosts[0].Services.GetRequiredService<RunStore>();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_schedules).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    public void Dispose() => _stop.Dispose();

    [Fact]
    public async Task Each_occurrence_runs_on_one_of_three_nodes()
    {
        nodes.Hosts.ForEach(host => Schedule(host, static (_, _) => Task.CompletedTask, _stop.Token));

        var times = new List<DateTimeOffset>();
        for (var night = 0; night < 5; night++)
        {
            _clock.Advance(_day);
            times.Add((await NextRunAsync()).DueAt);
        }

        await FinishedAsync(nodes.Hosts[0], times[^1]);
        Assert.Equal(Enumerable.Range(0, 5).Select(static night => _firstNight.AddDays(night)), times);
        Assert.Equal(0, _runs.Reader.Count);
    }

    [Fact]
    public async Task A_job_that_disposes_its_lease_runs_once()
    {
        nodes.Hosts.ForEach(host => Schedule(host, static (run, _) => run.Lease.DisposeAsync().AsTask(), _stop.Token));

        _clock.Advance(_day);

        await FinishedAsync(nodes.Hosts[0], _firstNight);
        Assert.Equal(1, _runs.Reader.Count);
    }

    [Fact]
    [Expects(LogEvent.ScheduledRunCrashed)]
    public async Task A_waiting_node_repeats_the_crashed_run_of_another_expression()
    {
        Schedule(nodes.Hosts[0], static (_, _) => Task.CompletedTask, _stop.Token);
        await FinishedAsync(nodes.Hosts[0], _noon);
        var (stored, version) = await Store.ReadProgressAsync(_name, _stop.Token);
        await Store.ReplaceProgressAsync(_name, stored!.WithRun(_noon.AddHours(1), fence: 1), version, _stop.Token);

        _clock.Advance(TimeSpan.FromHours(2));

        Assert.Equal(("a", _noon.AddHours(1)), await NextRunAsync());
        Assert.Equal(2, _lastAttempt);
    }

    [Fact]
    public async Task An_occurrence_whose_node_stops_is_repeated_by_another_one()
    {
        var (a, b) = (nodes.Hosts[0], nodes.Hosts[1]);
        using var stopOfB = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        Schedule(b, ReturnWhenCanceledAsync, stopOfB.Token);
        _clock.Advance(_day);
        Assert.Equal(("b", _firstNight), await NextRunAsync());
        Schedule(a, static (_, _) => Task.CompletedTask, _stop.Token);

        await stopOfB.CancelAsync();

        Assert.Equal(("a", _firstNight), await NextRunAsync());
        Assert.Equal(1, _lastAttempt);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _schedules[0]);
    }

    [Fact]
    [Expects(LogEvent.ScheduledRunCrashed)]
    [Trait("Group", "waits")]
    public async Task An_occurrence_whose_node_is_killed_is_repeated_by_another_one()
    {
        await using var mesh = await TestMesh.StartAsync(2, static (builder, _) => builder.Services.AddChirpsConsensus(static options => options.Voters = ["node-1"]));
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var repeated = new TaskCompletionSource<ScheduledRun>(TaskCreationOptions.RunContinuationsAsynchronously);
        var options = new ScheduleOptions { TimeProvider = _clock };
        _schedules.Add(mesh.Services(1).GetRequiredService<ILeases>().ScheduleAsync(_name, "0 3 * * *", StartAsync, options, _stop.Token));
        _clock.Advance(_day);
        await started.Task.WaitAsync(MeshFixture.WaitTimeout);
        _schedules.Add(mesh.Services(0).GetRequiredService<ILeases>().ScheduleAsync(_name, "0 3 * * *", (run, _) => Task.FromResult(repeated.TrySetResult(run)), options, _stop.Token));

        mesh.Kill(1);

        var second = await repeated.Task.WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal((_firstNight, 2), (second.DueAt, second.Attempt));
        await mesh.DisposeAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _schedules[1].WaitAsync(MeshFixture.WaitTimeout)); // a schedule ends with its host

        Task StartAsync(ScheduledRun run, CancellationToken lost)
        {
            started.TrySetResult();
            return Task.Delay(Timeout.Infinite, lost);
        }
    }

    [Fact]
    [Expects(LogEvent.LeaseLost)]
    public async Task An_occurrence_whose_lease_is_revoked_is_repeated()
    {
        var host = nodes.Hosts[0];
        Schedule(host, ReturnWhenCanceledAsync, _stop.Token);
        _clock.Advance(_day);
        await NextRunAsync();

        await ConsensusMesh.Leases(host).RevokeAsync(_name);

        Assert.Equal(("a", _firstNight), await NextRunAsync());
        Assert.Equal(1, _lastAttempt);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_stop_is_not_a_crash_even_if_the_work_ignores_it()
    {
        var end = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Schedule(nodes.Hosts[0], (_, _) => end.Task.WaitAsync(MeshFixture.WaitTimeout * 2, CancellationToken.None), _stop.Token);
        _clock.Advance(_day);
        await NextRunAsync();

        await _stop.CancelAsync();

        await MeshFixture.Eventually("the run is withdrawn", async () => (await Store.ReadProgressAsync(_name, CancellationToken.None)).Value is { Open.Fences: [] });
        Assert.False(_schedules[0].IsCompleted);
        end.SetResult();
    }

    [Theory]
    [InlineData(3, 0, 4)]
    [InlineData(4, 1, 1)] // a later occurrence is due
    [Expects(LogEvent.ScheduledRunCrashed, LogEvent.OccurrencesMissed)]
    public async Task The_attempt_counts_the_crashes_of_the_same_occurrence(int crashes, int daysLater, int attempt)
    {
        await StoreCrashesAsync(crashes);
        _clock.Advance(_day * (1 + daysLater));

        Schedule(nodes.Hosts[0], static (_, _) => Task.CompletedTask, _stop.Token);

        Assert.Equal(("a", _firstNight.AddDays(daysLater)), await NextRunAsync());
        Assert.Equal(attempt, _lastAttempt);
    }

    [Fact]
    [Expects(LogEvent.ScheduledRunCrashed, LogEvent.ScheduledRunGivenUp)]
    [Trait("Group", "waits")]
    public async Task After_four_crashes_an_occurrence_is_given_up_and_the_next_one_runs()
    {
        var host = nodes.Hosts[0];
        await StoreCrashesAsync(4);
        Schedule(host, static (_, _) => Task.CompletedTask, _stop.Token);

        _clock.Advance(_day);
        await FinishedAsync(host, _firstNight);
        _clock.Advance(_day);

        Assert.Equal(("a", _firstNight + _day), await NextRunAsync());
        Assert.Contains("chirps_schedules_given_up_total 1", host.Services.GetRequiredService<MeshNode>().Metrics.ToPrometheusText().Split('\n'));
    }

    [Fact]
    [Expects(LogEvent.ScheduledRunCrashed, LogEvent.SchedulePaused, LogEvent.OccurrencesMissed)]
    [Trait("Group", "waits")]
    public async Task A_job_that_is_due_again_before_each_takeover_pauses_after_four_crashes()
    {
        const string EachMinute = "* * * * *";
        var host = nodes.Hosts[1];
        await Store.AdvanceAsync(_name, new CronSchedule(EachMinute, TimeZoneInfo.Utc, _noon).ProgressAt(_noon), _stop.Token);
        for (var crash = 0; crash < 4; crash++)
        {
            await CrashAsync();
        }

        _clock.Advance(TimeSpan.FromMinutes(1));
        Schedule(host, static (_, _) => Task.CompletedTask, _stop.Token, EachMinute);
        await FinishedAsync(host, _noon.AddMinutes(15));
        _clock.Advance(TimeSpan.FromMinutes(11));

        Assert.Equal(("b", _noon.AddMinutes(16)), await NextRunAsync());
        await FinishedAsync(host, _noon.AddMinutes(16));
        Assert.Null((await Store.ReadProgressAsync(_name, _stop.Token)).Value!.Earlier);

        // Stops a run, and restores what was stored while it ran.
        async Task CrashAsync()
        {
            using var stop = new CancellationTokenSource();
            _clock.Advance(TimeSpan.FromMinutes(1));
            Schedule(host, ReturnWhenCanceledAsync, stop.Token, EachMinute);
            await NextRunAsync();
            var (running, _) = await Store.ReadProgressAsync(_name, _stop.Token);
            await stop.CancelAsync();
            await Task.WhenAny(_schedules[^1]);
            Assert.True(await Store.ReplaceProgressAsync(_name, running!, (await Store.ReadProgressAsync(_name, _stop.Token)).Version, _stop.Token));
        }
    }

    [Fact]
    public async Task Progress_in_the_format_of_0_4_is_continued_and_keeps_its_fields_during_a_run()
    {
        const string Released = """{"schedule":"0 0 3 * * * UTC","doneUntil":"2026-06-01T03:00:00+00:00","next":"2026-06-02T03:00:00+00:00"}""";
        var values = nodes.Hosts[0].Services.GetRequiredService<IAgreedValues>();
        var key = $"chirps/schedule/{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(_name)))}";
        await values.WriteAsync(key, Encoding.UTF8.GetBytes(Released));
        _clock.Advance(_day);

        Schedule(nodes.Hosts[0], ReturnWhenCanceledAsync, _stop.Token);

        Assert.Equal(("a", _firstNight), await NextRunAsync());
        using var stored = JsonDocument.Parse((await values.ReadAsync(key)).Value);
        Assert.StartsWith(Released.TrimEnd('}'), stored.RootElement.GetRawText(), StringComparison.Ordinal);
    }

    [Fact]
    [Expects(LogEvent.ScheduleInFuture, LogEvent.OccurrencesMissed)]
    [Trait("Group", "waits")]
    public async Task A_schedule_that_ran_with_a_fast_clock_continues_when_it_is_rewound()
    {
        Schedule(nodes.Hosts[0], static (_, _) => Task.CompletedTask, _stop.Token);
        _clock.Advance(_day * 365);
        await FinishedAsync(nodes.Hosts[0], (await NextRunAsync()).DueAt);
        _clock.AdjustTime(_noon);

        Assert.Equal(_firstNight.AddDays(364), await Store.RewindAsync(_name, _noon, _stop.Token));
        _clock.Advance(_day);

        Assert.Equal(("a", _firstNight), await NextRunAsync());
    }

    [Theory]
    [InlineData(typeof(IOException))]
    [InlineData(typeof(TaskCanceledException))] // a timeout of HttpClient
    [Expects(LogEvent.ScheduledRunFailed)]
    public async Task Work_that_throws_is_counted_and_the_schedule_continues_with_the_next_occurrence(Type exception)
    {
        var host = nodes.Hosts[0];
        var failures = Failures();
        Schedule(host, (_, _) => throw (Exception)Activator.CreateInstance(exception)!, _stop.Token);
        _clock.Advance(_day);
        await NextRunAsync();
        await FinishedAsync(host, _firstNight);
        Assert.Equal(failures + 1, Failures());

        _clock.Advance(_day);

        Assert.Equal(("a", _firstNight + _day), await NextRunAsync());

        int Failures()
        {
            var line = host.Services.GetRequiredService<MeshNode>().Metrics.ToPrometheusText().Split('\n')
                .Single(static line => line.StartsWith("chirps_schedules_failures_total ", StringComparison.Ordinal));
            return int.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture);
        }
    }

    [Fact]
    [Trait("Group", "waits")]
    [Expects(LogEvent.OccurrencesMissed)]
    public async Task Of_the_occurrences_that_were_missed_while_no_node_took_part_the_latest_is_made_up()
    {
        var (before, after) = (nodes.Hosts[1], nodes.Hosts[0]);
        using var stopBefore = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        Schedule(before, static (_, _) => Task.CompletedTask, stopBefore.Token);
        await FinishedAsync(before, _noon);
        await stopBefore.CancelAsync();
        _clock.Advance(_day * 3);

        Schedule(after, static (_, _) => Task.CompletedTask, _stop.Token);

        await FinishedAsync(after, _firstNight.AddDays(2));
        Assert.Equal(("a", _firstNight.AddDays(2)), await NextRunAsync());
        Assert.Equal(0, _runs.Reader.Count);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_late_write_of_a_former_holder_does_not_make_an_occurrence_due_again()
    {
        var store = nodes.Hosts[0].Services.GetRequiredService<RunStore>();
        var name = new string('夜', 1000);
        await store.AdvanceAsync(name, new LastRun(_noon, "b"), _stop.Token);

        await store.AdvanceAsync(name, new LastRun(_noon - _day, "a"), _stop.Token);

        Assert.Equal(new LastRun(_noon, "b"), await store.ReadLastRunAsync(name, _stop.Token));
    }

    [Fact]
    [Expects(LogEvent.OccurrencesMissed)]
    public async Task A_run_learns_which_occurrences_it_replaces()
    {
        var missed = new ConcurrentQueue<DateTimeOffset?>();
        Schedule(nodes.Hosts[0], (run, lost) => Task.Run(() => missed.Enqueue(run.MissedSince), lost), _stop.Token);
        _clock.Advance(_day);
        await FinishedAsync(nodes.Hosts[0], _firstNight);

        _clock.SetUtcNow(_noon.AddDays(4));
        await FinishedAsync(nodes.Hosts[0], _firstNight.AddDays(3));

        Assert.Equal([null, _firstNight + _day], missed);
    }

    [Theory]
    [InlineData(2, 0, 3)]
    [InlineData(9, 0, 4)]
    [InlineData(9, 16, 1)]
    [Expects(LogEvent.ScheduledRunRetried, LogEvent.ScheduledRunFailed)]
    public async Task A_job_is_retried_until_it_succeeds_or_reaches_its_limit_or_its_next_occurrence(int failures, int pauseHours, int attempts)
    {
        var retry = new RetryOptions { AttemptsMax = 4, Decide = _ => RetryDecision.After(TimeSpan.FromHours(pauseHours)) };
        Schedule(nodes.Hosts[0], (_, _) => _runs.Reader.Count > failures ? Task.CompletedTask : throw new IOException(), _stop.Token, retry: retry);

        _clock.Advance(_day);
        await FinishedAsync(nodes.Hosts[0], _firstNight);

        Assert.Equal(attempts, _runs.Reader.Count);
    }

    [Fact]
    [Expects(LogEvent.ScheduledRunFailed)]
    public async Task A_job_that_fails_degrades_all_its_nodes_until_a_run_succeeds()
    {
        var third = _firstNight.AddDays(2);
        nodes.Hosts.ForEach(host => Schedule(host, (run, _) => run.DueAt == third ? Task.CompletedTask : throw new IOException(), _stop.Token));
        _clock.Advance(_day);
        await FinishedAsync(nodes.Hosts[0], _firstNight);
        _clock.Advance(_day);
        await FinishedAsync(nodes.Hosts[0], _firstNight + _day);

        await AllReportAsync($"'{_name}' has failed in every run since 2026-06-02 03:00:00Z");
        Assert.Equal(_firstNight, (await Store.ListAsync(_stop.Token)).Single(one => one.Name == _name).FailingSince);
        _clock.Advance(_day);
        await AllReportAsync(null);

        Task AllReportAsync(string? text) => MeshFixture.Eventually($"all nodes report '{text}'", () => nodes.Hosts.TrueForAll(host
            => host.Services.GetRequiredService<MeshNode>().Health().Checks.FirstOrDefault(static check => check is { Name: "schedules", IsDegraded: true })?.Text == text));
    }

    private static async Task ReturnWhenCanceledAsync(ScheduledRun run, CancellationToken lost) => await Task.Delay(Timeout.Infinite, lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Stores what processes leave behind that crash in the first night.</summary>
    private Task StoreCrashesAsync(int crashes)
    {
        var begun = Assert.IsType<ScheduleStep.Begin>(new CronSchedule("0 3 * * *", TimeZoneInfo.Utc, _noon).Decide(_noon, null)).Progress;
        return Store.AdvanceAsync(_name, Enumerable.Range(1, crashes).Aggregate(begun, static (stored, fence) => stored.WithRun(_firstNight, fence)), _stop.Token);
    }

    /// <summary>Waits until the progress is stored, and all nodes have left the line of the lease.</summary>
    private Task FinishedAsync(IHost host, DateTimeOffset until) => MeshFixture.Eventually("the occurrence is finished", async () =>
    {
        var (stored, _) = await host.Services.GetRequiredService<RunStore>().ReadProgressAsync(_name, CancellationToken.None);
        return stored?.DoneUntil == until && (await ConsensusMesh.Leases(host).ListAsync()).All(lease => lease.Name != _name);
    });

    private void Schedule(IHost host, Func<ScheduledRun, CancellationToken, Task> work, CancellationToken stop, string cron = "0 3 * * *", RetryOptions? retry = null)
    {
        var node = host.Services.GetRequiredService<IMesh>().Self.Id.Value;
        _schedules.Add(ConsensusMesh.Leases(host).ScheduleAsync(_name, cron, RecordAsync, new ScheduleOptions { TimeProvider = _clock, Retry = retry }, stop));

        Task RecordAsync(ScheduledRun run, CancellationToken lost)
        {
            _lastAttempt = run.Attempt;
            _runs.Writer.TryWrite((node, run.DueAt));
            return work(run, lost);
        }
    }

    private Task<(string Node, DateTimeOffset DueAt)> NextRunAsync() => _runs.Reader.ReadAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);

    /// <summary>One mesh for all tests, because founding the group of voters takes a lease time.</summary>
    public sealed class ThreeNodes : IAsyncLifetime
    {
        public ConsensusMesh Mesh { get; } = new();

        public List<IHost> Hosts { get; } = [];

        public async Task InitializeAsync() => Hosts.AddRange([await Mesh.StartAsync("a"), await Mesh.StartAsync("b"), await Mesh.StartAsync("c")]);

        public Task DisposeAsync() => Mesh.DisposeAsync().AsTask();
    }
}
