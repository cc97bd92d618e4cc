using Chirps.Consensus;
using Chirps.Consensus.Schedules;
using Chirps.Hosting;
using Chirps.Tests.Fakes;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.LifeCycle;

public sealed class ScheduleLifeCycleTests : LeaseLifeCycleSuite
{
    private static readonly TimeSpan _day = TimeSpan.FromDays(1);

    private readonly FakeTimeProvider _clock = new();

    private ScheduleOptions Options => new() { TimeProvider = _clock };

    [Theory]
    [MemberData(nameof(Forms))]
    [Expects(LogEvent.ScheduledRunFailed)]
    [Trait("Group", "waits")]
    public async Task After_an_exception_the_next_occurrence_follows(Form form)
    {
        var app = await StartWorkAsync("a", form);
        var first = await Runs(app).NextAsync();

        first.End.SetException(new IOException());
        _clock.Advance(_day);

        await Runs(app).NextAsync();
        Assert.Equal(form == Form.Class, first.Instance.IsDisposed);
        Assert.Contains("chirps_schedules_failures_total 1", Metrics(app));
    }

    [Theory]
    [InlineData(HostKind.Plain)]
    [InlineData(HostKind.Web)]
    [InlineData(HostKind.Silo)]
    [Trait("Group", "waits")]
    public async Task At_the_stop_a_class_finishes_its_run_and_begins_no_other(HostKind kind)
    {
        var app = await StartWorkAsync("a", Form.Class, kind);
        var run = await Runs(app).NextAsync();

        await app.BeginStopAsync();
        var stopping = app.StopAsync();
        _clock.Advance(_day);
        Assert.Single(await Leases(app).ListAsync());
        run.End.SetResult();
        await stopping.WaitAsync(MeshFixture.WaitTimeout);

        Assert.Equal((false, 0), (run.Token.IsCancellationRequested, Runs(app).Unread));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_run_that_outlasts_the_stop_is_canceled_and_repeated_as_the_same_attempt()
    {
        var (other, migration) = await StartUntilWorkAsync(Form.Class);
        var app = await StartWorkAsync("b", Form.Class);
        var run = await Runs(app).NextAsync();

        // Only the classes run out of time. The node stays, as it does for the rest of the shutdown time.
        await app.Host.Services.GetRequiredService<HandlerLifeCycle>().DrainClassesAsync(new CancellationToken(canceled: true));
        await run.EndWhenCanceledAsync();
        migration.Open();

        Assert.Equal(1, (await Runs(other).NextAsync()).Attempt);
    }

    [Theory]
    [MemberData(nameof(Forms))]
    [Trait("Group", "waits")]
    public async Task A_run_that_throws_during_the_stop_is_repeated_as_the_same_attempt(Form form)
    {
        var (other, migration) = await StartUntilWorkAsync(Form.Class);
        var app = await StartWorkAsync("b", form);
        var run = await Runs(app).NextAsync();
        var store = other.Host.Services.GetRequiredService<RunStore>();

        await app.BeginStopAsync();
        if (form == Form.Class)
        {
            await MeshFixture.Eventually("a kill would not count", async () => await store.ReadProgressAsync(Name, default) is ({ Open.Fences: [] }, _));
        }

        run.End.SetException(new IOException());
        migration.Open();

        Assert.Equal(1, (await Runs(other).NextAsync()).Attempt);
        await app.StopAsync();
    }

    [Fact]
    [Expects(LogEvent.ScheduledRunIsLong, LogEvent.OccurrencesMissed)]
    public async Task A_run_that_holds_up_the_next_one_is_reported()
    {
        var (log, hostClock) = (new RecordingLogger(), new FakeTimeProvider(DateTimeOffset.UtcNow));
        var app = await StartAsync("a", services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(log)).AddSingleton<TimeProvider>(hostClock)
            .AddSingleton<LeasedRuns>().AddChirpsConsensus().AddSchedule<LeasedWork>(Name, "* * * * *", Options, LeaseTime));
        await MeshFixture.Eventually("the voters are founded, and a run begins", () =>
        {
            hostClock.Advance(TimeSpan.FromMilliseconds(100));
            _clock.Advance(TimeSpan.FromSeconds(10));
            return Runs(app).Unread > 0;
        });
        var run = await Runs(app).NextAsync();

        hostClock.Advance(TimeSpan.FromMinutes(1));

        await MeshFixture.Eventually("it warns", () => log.At(LogLevel.Warning).Any(static line => line.Contains("has not ended", StringComparison.Ordinal)));
        run.End.SetResult();
    }

    [Fact]
    [Expects(LogEvent.BothDayFields)]
    public async Task An_expression_with_both_day_fields_causes_one_warning()
    {
        var log = new RecordingLogger();

        await StartAsync("a", services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(log)).AddChirpsConsensus()
            .AddSingleton<LeasedRuns>().AddSchedule<LeasedWork>("unlucky", "0 3 13 * FRI", Options).AddSchedule<LeasedWork>("weekly", "0 3 * * FRI", Options));

        Assert.Contains("unlucky", Assert.Single(log.At(LogLevel.Warning), static line => line.Contains("crontab", StringComparison.Ordinal)), StringComparison.Ordinal);
    }

    protected override void AddClass(IServiceCollection services) => services.AddSchedule<LeasedWork>(Name, "0 3 * * *", Options, LeaseTime);

    protected override Task PassDelegateAsync(ILeases leases, LeasedWork work, CancellationToken cancellationToken)
        => leases.ScheduleAsync(Name, "0 3 * * *", work.RunAsync, Options, cancellationToken);

    protected override async Task<App> StartWorkAsync(string name, Form form, HostKind kind = HostKind.Plain)
    {
        var app = await base.StartWorkAsync(name, form, kind);
        _clock.Advance(_day);
        return app;
    }
}
