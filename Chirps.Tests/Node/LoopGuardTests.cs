using Chirps.Tests.Iggy.Backend;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Tests.Node;

public sealed class LoopGuardTests
{
    [Fact]
    public void A_loop_on_its_own_thread_runs_again_after_a_failure()
    {
        var runs = 0;

        LoopGuard.Run("The test", () => ObjectDisposedException.ThrowIf(++runs == 1, this), new BrokenLogger());

        Assert.Equal(2, runs);
    }

    [Fact]
    public async Task A_loop_that_fails_runs_again_and_one_that_ends_does_not()
    {
        var runs = 0;

        await LoopGuard.RunAsync("The test", _ => FailUntil(3, ref runs), NullLogger.Instance, TimeProvider.System, CancellationToken.None);

        Assert.Equal(3, runs);
    }

    [Fact]
    public async Task A_failing_logger_does_not_end_the_loop()
    {
        var runs = 0;

        await LoopGuard.RunAsync("The test", _ => FailUntil(2, ref runs), new BrokenLogger(), TimeProvider.System, CancellationToken.None);

        Assert.Equal(2, runs);
    }

    private static Task FailUntil(int successfulRun, ref int runs)
    {
        runs++;
        return runs < successfulRun ? throw new InvalidOperationException() : Task.CompletedTask;
    }

    [Fact]
    public async Task A_loop_that_is_stopped_ends_without_a_failure()
    {
        using var stopping = new CancellationTokenSource();
        var running = LoopGuard.RunAsync("The test", stopped => Task.Delay(Timeout.Infinite, stopped), NullLogger.Instance, TimeProvider.System, stopping.Token);

        await stopping.CancelAsync();

        await running.WaitAsync(MeshFixture.WaitTimeout);
    }

    /// <summary>A delivery to a subscriber can fail just after its partition was handed over. The next owner repeats it.</summary>
    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public void A_failure_is_an_error_only_if_the_loop_continues(bool isStopped, int errors)
    {
        var log = new WarningLog();

        _ = LoopGuard.PauseAsync("The test", new InvalidOperationException(), log, TimeProvider.System, new CancellationToken(isStopped));

        Assert.Equal(errors, log.Texts.Count);
    }

    private sealed class BrokenLogger : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull
            => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
            => throw new IOException("Standard output is closed.");
    }
}
