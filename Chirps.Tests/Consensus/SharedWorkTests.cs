using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Chirps.Consensus.Leases;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Consensus;

/// <summary>What a node needs to take part in shared work.</summary>
public sealed class SharedWorkTests : IAsyncLifetime
{
    private readonly ConsensusMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Trait("Group", "waits")]
    public async Task Shards_run_with_a_serializer_that_knows_no_types_as_in_Native_AOT()
    {
        var serializer = new JsonMeshSerializer(new JsonSerializerOptions { TypeInfoResolver = JsonTypeInfoResolver.Combine() });
        _mesh.ConfigureServices = services => services.AddSingleton<IMeshSerializer>(serializer);
        var leases = ConsensusMesh.Leases(await _mesh.StartAsync("a"));

        var sharing = leases.ShareAsync("orders", 1, static (_, _, _) => throw new IOException("the shard has run"), CancellationToken.None);

        await Assert.ThrowsAsync<IOException>(() => sharing.WaitAsync(MeshFixture.WaitTimeout));
    }

    [Fact]
    public async Task A_node_whose_key_values_are_full_throws_instead_of_running_no_shard()
    {
        var host = await _mesh.StartAsync("a");
        var mesh = host.Services.GetRequiredService<IMesh>();
        var key = 0;
        foreach (var bytes in (int[])[30_000, 1000, 1])
        {
            while (await mesh.SetStateAsync($"{key}", new byte[bytes]) == StateOutcome.Written)
            {
                key++;
            }
        }

        var sharing = ConsensusMesh.Leases(host).ShareAsync("orders", 4, static (_, _, _) => Task.CompletedTask, CancellationToken.None);

        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => sharing.WaitAsync(MeshFixture.WaitTimeout));
        Assert.Contains("Chirps:State:NodeBytesMax", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(4, 8)]
    [InlineData(8, 4)]
    [Expects(LogEvent.ShardCountsDiffer)]
    [Trait("Group", "waits")]
    public async Task Another_number_of_shards_applies_when_all_shards_of_the_former_one_have_ended(int before, int after)
    {
        var log = new RecordingLogger();
        _mesh.ConfigureServices = services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(log));
        var (a, b) = (ConsensusMesh.Leases(await _mesh.StartAsync("a")), ConsensusMesh.Leases(await _mesh.StartAsync("b")));
        var running = new ConcurrentDictionary<(int Count, int Shard), bool>();
        var lastEnds = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var stop = new CancellationTokenSource();
        using var stopFirst = new CancellationTokenSource();
        var first = ShareAsync(a, before, stopFirst.Token);
        await MeshFixture.Eventually("all shards run", () => running.Count == before);

        var second = ShareAsync(b, after, stop.Token);
        await MeshFixture.Eventually("both warn", () => log.At(LogLevel.Warning).Count(static line => line.Contains("shards", StringComparison.Ordinal)) == 2);
        Assert.Equal(before, running.Count);
        await stopFirst.CancelAsync();
        await MeshFixture.Eventually("one shard is left", async () => await b.ListAsync() is [_]);
        lastEnds.SetResult();

        await MeshFixture.Eventually("all new shards run", () => running.Keys.Count(one => one.Count == after) == after);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(first, second));

        Task ShareAsync(ILeases leases, int count, CancellationToken token) => leases.ShareAsync("orders", count, async (shard, lease, lost) =>
        {
            running[(count, shard)] = true;
            Assert.All(running.Keys, one => Assert.Equal(count, one.Count));
            await Task.Delay(Timeout.Infinite, lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await (shard == count - 1 ? lastEnds.Task : Task.CompletedTask);
            running.TryRemove((count, shard), out _);
        }, token);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_number_stays_in_force_while_it_is_wanted_or_one_of_its_leases_is_held()
    {
        var host = await _mesh.StartAsync("a");
        var leases = ConsensusMesh.Leases(host);
        Assert.Equal(8, await AgreeAsync(8, isOtherWanted: false));
        Assert.Equal(8, await AgreeAsync(4, isOtherWanted: true));
        await using (await leases.AcquireAsync("orders/7"))
        {
            Assert.Equal(8, await AgreeAsync(4, isOtherWanted: false));
        }

        Assert.Equal(4, await AgreeAsync(4, isOtherWanted: false));
        Assert.Equal(4, await AgreeAsync(8, isOtherWanted: true));

        Task<int> AgreeAsync(int own, bool isOtherWanted)
            => new ShardCount(host.Services.GetRequiredService<IAgreedValues>(), leases, "orders", own).AgreeAsync(_ => isOtherWanted, CancellationToken.None);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_node_that_has_left_stops_its_shards_and_ends_only_by_cancellation()
    {
        var host = await _mesh.StartAsync("a");
        var started = new TaskCompletionSource<Lease>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var stop = new CancellationTokenSource();
        var sharing = ConsensusMesh.Leases(host).ShareAsync("orders", 1, (_, lease, lost) =>
        {
            started.TrySetResult(lease);
            return Task.Delay(Timeout.Infinite, lost);
        }, stop.Token);
        var held = await started.Task.WaitAsync(MeshFixture.WaitTimeout);

        await host.Services.GetRequiredService<IMesh>().LeaveAsync();

        await MeshFixture.Eventually("the shard has stopped", () => !held.IsHeld);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => sharing);
    }

    [Fact]
    public async Task A_name_that_is_too_long_is_refused_with_its_limit()
    {
        var leases = ConsensusMesh.Leases(await _mesh.StartAsync("a"));

        var refusal = await Assert.ThrowsAsync<ArgumentException>(() => leases.ShareAsync(new string('x', 250), 4, static (_, _, _) => Task.CompletedTask, CancellationToken.None));

        Assert.Contains("249 bytes", refusal.Message, StringComparison.Ordinal);
    }
}
