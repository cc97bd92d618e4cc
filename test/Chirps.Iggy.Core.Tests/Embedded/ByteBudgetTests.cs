using Chirps.Iggy.Embedded;

namespace Chirps.Tests.Iggy.Embedded;

public sealed class ByteBudgetTests
{
    [Fact]
    public async Task Requests_above_the_available_bytes_wait_in_order()
    {
        var budget = new ByteBudget(100);
        var first = await budget.TakeAsync(60);
        var second = budget.TakeAsync(50).AsTask();
        var third = budget.TakeAsync(10).AsTask();

        Assert.False(second.IsCompleted);
        Assert.False(third.IsCompleted);
        first.Dispose();
        (await second).Dispose();
        (await third).Dispose();
        Assert.Equal(100, budget.Left);
    }

    [Fact]
    public async Task A_request_larger_than_the_budget_takes_all_of_it()
    {
        var budget = new ByteBudget(100);
        var all = await budget.TakeAsync(101);

        Assert.Equal(0, budget.Left);
        all.Dispose();
        Assert.Equal(100, budget.Left);
    }
}
