using Chirps.Consensus;
using Chirps.DistributedLock;
using Chirps.Tests.Fakes;
using Chirps.Tests.Quic;
using Medallion.Threading;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Adapters;

public sealed class LockTests(WebMesh.WithLocks mesh) : IClassFixture<WebMesh.WithLocks>
{
    private readonly string _name = Guid.NewGuid().ToString();

    [Theory]
    [InlineData(0, 0)]
    [InlineData(1, 0)]
    [InlineData(1, 20)]
    public async Task A_held_lock_is_refused_also_to_its_holder(int node, int milliseconds)
    {
        var timeout = TimeSpan.FromMilliseconds(milliseconds);
        await using var held = await On(0).AcquireAsync();

        Assert.Null(await On(node).TryAcquireAsync(timeout));
        Assert.Null(await Task.Run(() => On(node).TryAcquire(timeout)));
        await Assert.ThrowsAsync<TimeoutException>(() => On(node).AcquireAsync(timeout).AsTask());
        await Assert.ThrowsAsync<TimeoutException>(() => Task.Run(() => On(node).Acquire(timeout)));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task The_first_try_in_a_new_mesh_gets_the_free_lock()
    {
        // A try waits this long for an answer, so the default would depend on the load of the machine.
        await using var fresh = await WebMesh.StartAsync(configure: static (services, _) =>
            services.AddChirpsConsensus(static options => options.LeaseTime = TimeSpan.FromSeconds(8)).AddChirpsDistributedLocks());

        Assert.NotNull(await fresh.Get<IDistributedLockProvider>(1).TryAcquireLockAsync(_name));
    }

    [Fact]
    public async Task Holders_on_all_instances_take_turns()
    {
        var count = 0;

        await Task.WhenAll(Enumerable.Range(0, 12).Select(async index =>
        {
            await using var held = await On(index % 3).AcquireAsync();
            var read = count;
            await mesh.Get<ILeases>(0).ListAsync();
            count = read + 1;
        }));

        Assert.Equal(12, count);
    }

    [Fact]
    public async Task A_release_frees_the_lock_once_and_is_not_a_loss()
    {
        var first = await Task.Run(() => On(0).Acquire());
        var lost = first.HandleLostToken;

        await Task.Run(first.Dispose);
        await Expect.Eventually("a try gets the free lock", async () => await On(0).TryAcquireAsync() is not null);
        await first.DisposeAsync();

        Assert.Null(await On(1).TryAcquireAsync());
        Assert.False(lost.IsCancellationRequested);
        Assert.Throws<ObjectDisposedException>(() => first.HandleLostToken);
    }

    [Fact]
    public async Task A_canceled_waiter_leaves_the_line()
    {
        using var cancel = new CancellationTokenSource();
        var held = await On(0).AcquireAsync();
        var waiting = On(1).TryAcquireAsync(TimeSpan.FromMilliseconds(int.MaxValue), cancel.Token).AsTask();
        await Expect.Eventually("it waits", async () => (await mesh.Get<ILeases>(0).ListAsync()).Any(lease => lease.Name == _name && lease.Waiting.Count == 1));

        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        await held.DisposeAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => On(1).TryAcquireAsync(TimeSpan.Zero, cancel.Token).AsTask());
        await using var next = await On(2).AcquireAsync(Expect.WaitTimeout);
    }

    [Fact]
    [Expects(LogEvent.LeaseLost)]
    [Trait("Group", "waits")]
    public async Task A_lost_lease_cancels_the_token_whose_callback_may_dispose_of_the_handle()
    {
        var disposed = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var held = await On(1).AcquireAsync();
        held.HandleLostToken.Register(() =>
        {
            held.Dispose();
            disposed.SetResult(true);
        });

        await mesh.Get<ILeases>(0).RevokeAsync(_name);

        await Expect.Event(disposed, "the holder is told");
    }

    [Fact]
    public async Task The_lease_time_is_30_seconds()
    {
        await using var held = await On(0).AcquireAsync();

        Assert.Equal(TimeSpan.FromSeconds(30), PrivateField.Get<Lease>(held, "_lease").Time);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task Any_text_names_its_own_lock()
    {
        string[] names = ["", "a", "A", "a\0", "\ud800", "\ud801", new string('x', 1000), new string('x', 1001), new string('x', 1002)];

        await Task.WhenAll(names.Select(name => On(0, name).AcquireAsync(Expect.WaitTimeout).AsTask()));

        Assert.All(await Task.WhenAll(names.Select(name => On(1, name).TryAcquireAsync().AsTask())), Assert.Null);
    }

    [Theory]
    [InlineData(-2)]
    [InlineData(int.MaxValue + 1L)]
    public void An_invalid_timeout_is_refused(long milliseconds)
    {
        Assert.Throws<ArgumentOutOfRangeException>(() => On(0).Acquire(TimeSpan.FromMilliseconds(milliseconds)));
        Assert.Throws<ArgumentOutOfRangeException>(() => On(0).TryAcquire(TimeSpan.FromMilliseconds(milliseconds)));
    }

    [Fact]
    public void A_lease_time_beyond_the_limit_stops_the_start()
        => Assert.Throws<ArgumentOutOfRangeException>("leaseTime", static () => new ServiceCollection().AddChirpsDistributedLocks(TimeSpan.FromMinutes(11)));

    private IDistributedLock On(int node, string? name = null) => mesh.Get<IDistributedLockProvider>(node).CreateLock(name ?? _name);
}
