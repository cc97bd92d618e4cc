using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Node;

public sealed class WaitsTests
{
    [Fact]
    [Trait("Group", "waits")]
    public async Task A_wait_that_timed_out_leaves_nothing_on_a_task_that_lives_on()
    {
        var (time, longLived) = (new FakeTimeProvider(), new TaskCompletionSource());
        var (wait, other) = Begin(longLived.Task, time);

        time.Advance(TimeSpan.FromSeconds(1));
        await wait;

        await MeshFixture.Eventually("the other task is collected", () =>
        {
            GC.Collect();
            return !other.IsAlive;
        });
        GC.KeepAlive(longLived);
    }

    [Fact]
    public async Task A_wait_for_either_task_throws_the_failure_of_one_and_the_cancellation()
    {
        var never = new TaskCompletionSource().Task;

        await Waits.ForEitherAsync(Task.CompletedTask, never, CancellationToken.None);

        await Assert.ThrowsAsync<IOException>(() => Waits.ForEitherAsync(never, Task.FromException(new IOException()), CancellationToken.None));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Waits.ForEitherAsync(never, never, new CancellationToken(canceled: true)));
    }

    /// <summary>A continuation on the long-lived task would keep the other task alive.</summary>
    private static (Task Wait, WeakReference Other) Begin(Task longLived, TimeProvider time)
    {
        var other = new TaskCompletionSource().Task;
        return (Waits.ForAnyAsync([longLived, other], TimeSpan.FromSeconds(1), time, CancellationToken.None), new WeakReference(other));
    }
}
