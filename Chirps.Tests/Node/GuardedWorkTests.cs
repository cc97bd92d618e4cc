using Chirps.Node;
using Chirps.Tests.Fakes;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Node;

public sealed class GuardedWorkTests
{
    private static readonly TimeSpan _second = TimeSpan.FromSeconds(1);

    private readonly RecordingLogger _log = new();
    private readonly FakeTimeProvider _clock = new();
    private int _calls;

    [Theory]
    [InlineData(Timeout.Infinite, 2)]
    [InlineData(1000, 3)]
    public void A_timer_whose_callback_fails_logs_that_repeats_the_call_and_keeps_its_period(int periodMilliseconds, int calls)
    {
        using var timer = new GuardedTimer(() => FailOnce(), _log, _clock);
        timer.Change(_second, TimeSpan.FromMilliseconds(periodMilliseconds));

        _clock.Advance(_second);
        _clock.Advance(_second);
        _clock.Advance(_second);

        Assert.Equal(calls, _calls);
        Assert.Single(_log.At(LogLevel.Error));
    }

    [Fact]
    public void Files_are_still_watched_after_a_check_has_failed()
    {
        using var watch = new FileWatch([], _second, _second, FailOnce, _clock);

        _clock.Advance(_second);
        _clock.Advance(_second);

        Assert.Equal(2, _calls);
    }

    [Fact]
    public async Task Failed_work_on_the_thread_pool_is_logged()
    {
        GuardedWork.Queue(static test => test.FailOnce(), this, _log);
        GuardedWork.Queue(new FailingWork(_log));

        await MeshFixture.Eventually("both failures are logged", () => _log.At(LogLevel.Error).Count == 2);
    }

    [Fact]
    public void A_broken_log_does_not_let_a_failure_through() => Assert.False(GuardedWork.TryRun(() => FailOnce(), new BrokenLogger()));

    private bool FailOnce()
    {
        _calls++;
        ObjectDisposedException.ThrowIf(_calls == 1, this);
        return false;
    }

    private sealed record FailingWork(ILogger Log) : IGuardedWork
    {
        public void Run() => throw new ObjectDisposedException("the node");
    }
}
