using System.Runtime.CompilerServices;

namespace Chirps.Tests.Node;

public sealed class SharedPoolBuilderTests
{
    private readonly AsyncLocal<int> _local = new();

    [Fact]
    public async Task Concurrent_calls_keep_their_own_results_and_contexts()
    {
        var numbers = Enumerable.Range(0, 5000).ToArray();

        var results = await Task.WhenAll(numbers.Select(number => Task.Run(async () => await EchoAsync(number, Task.Run(static () => { })))));

        Assert.Equal(numbers, results);
    }

    [Fact]
    public async Task A_call_does_not_change_the_context_of_its_caller()
    {
        var result = await EchoAsync(7, Task.CompletedTask);

        Assert.Equal((7, 0), (result, _local.Value));
    }

    [Fact]
    public async Task A_failure_reaches_the_caller_before_and_after_a_wait()
    {
        var gate = new TaskCompletionSource();
        var (early, late) = (EchoAsync(1, Task.FromException(new IOException())).AsTask(), EchoAsync(2, gate.Task).AsTask());

        gate.SetCanceled();

        await Assert.ThrowsAsync<IOException>(() => early);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => late);
        Assert.True(late.IsCanceled);
    }

    [AsyncMethodBuilder(typeof(SharedPoolBuilder<>))]
    private async ValueTask<int> EchoAsync(int number, Task gate)
    {
        _local.Value = number;
        await gate;
        await Task.Yield();
        return _local.Value;
    }
}
