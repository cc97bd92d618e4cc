using Chirps.Consensus;
using Chirps.Node;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Consensus;

/// <summary>What exceeds a limit is refused at once, and everything else continues.</summary>
public sealed class LeaseLimitTests : IAsyncLifetime
{
    private static readonly ParallelOptions _manyAtOnce = new() { MaxDegreeOfParallelism = 256 };

    private readonly ConsensusMesh _mesh = new() { LeaseTime = TimeSpan.FromMilliseconds(500) };
    private IServiceProvider _services = null!;

    private ILeases Leases => _services.GetRequiredService<ILeases>().WithLeaseTime(TimeSpan.FromMinutes(5));

    private IAgreedValues Values => _services.GetRequiredService<IAgreedValues>();

    private string Metrics => _services.GetRequiredService<MeshNode>().Metrics.ToPrometheusText();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    public async Task Names_keys_and_values_are_checked_before_they_are_sent()
    {
        await StartAsync();
        var longest = new string('語', ConsensusLimits.NameLengthMax);

        await using var lease = await Leases.AcquireAsync(longest);
        await Values.WriteAsync(longest, new byte[ConsensusLimits.ValueBytesMax]);

        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => Leases.AcquireAsync(longest + "x"));
        await Assert.ThrowsAsync<ArgumentException>(() => Leases.AcquireAsync("a" + '\ud800'));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => Values.WriteAsync(longest + "x", new byte[1]));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => Values.WriteAsync("key", new byte[ConsensusLimits.ValueBytesMax + 1]));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => Values.ReadAsync(new string('x', 5 << 20)));
        Assert.Contains("chirps_consensus_refused_total{limit=\"size\"} 5\n", Metrics, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Concurrent_writes_fill_the_voters_exactly_up_to_the_limit()
    {
        await StartAsync(storedValueBytes: 4 << 20);
        var value = new byte[(64 << 10) - "key-000".Length];

        var writes = Enumerable.Range(0, 100).Select(number => Values.WriteAsync($"key-{number:000}", value, expected: 0)).ToArray();
        var refusals = await Task.WhenAll(writes.Select(static write => Record.ExceptionAsync(() => write)));

        Assert.Equal((64, 36), (refusals.Count(static refusal => refusal is null), refusals.OfType<ConsensusLimitException>().Count()));
        Assert.Contains("chirps_consensus_refused_total{limit=\"value_bytes\"} 36\n", Metrics, StringComparison.Ordinal);
        await MeshFixture.Eventually("the usage is reported", () => Metrics.Contains("chirps_consensus_usage{limit=\"value_bytes\"} 4194304\n", StringComparison.Ordinal));
    }

    [Theory]
    [Trait("Group", "faults")]
    [InlineData("leases", ConsensusLimits.LeasesMax, 6)]
    [InlineData("lease_names", ConsensusLimits.LeaseNameCharactersMax / ConsensusLimits.NameLengthMax, ConsensusLimits.NameLengthMax)]
    public async Task A_lease_beyond_a_limit_is_refused_until_another_one_is_released(string limit, int count, int nameLength)
    {
        await StartAsync();
        string Name(int number) => $"{number}".PadLeft(nameLength, '0');
        var held = new Lease[count];
        await Parallel.ForAsync(0, count, _manyAtOnce, async (number, token) => held[number] = await Leases.AcquireAsync(Name(number), token));

        await AssertRefusedAsync(limit, () => Leases.AcquireAsync(Name(count)));

        await held[0].DisposeAsync();
        held[0] = await Leases.AcquireAsync(Name(count));
        await Parallel.ForEachAsync(held, _manyAtOnce, static (lease, _) => lease.DisposeAsync());
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task A_value_beyond_the_limit_of_values_is_refused_and_others_can_still_change()
    {
        await StartAsync();
        await Parallel.ForAsync(0, ConsensusLimits.ValuesMax, _manyAtOnce, async (number, token) => await Values.WriteAsync($"{number}", new byte[1], expected: 0, token));

        await AssertRefusedAsync("values", () => Values.WriteAsync("one more", new byte[1]));

        Assert.True((await Values.WriteAsync("0", new byte[2])).IsWritten);
    }

    [Fact]
    public async Task A_lease_time_beyond_the_limit_is_refused_and_those_in_use_still_work()
    {
        await StartAsync();
        Task<Lease> AcquireAsync(int number, string name) => Leases.WithLeaseTime(TimeSpan.FromSeconds(300 + number)).AcquireAsync(name);
        var held = await Task.WhenAll(Enumerable.Range(0, ConsensusLimits.LeaseTimesMax).Select(number => AcquireAsync(number, $"job-{number}")));

        await AssertRefusedAsync("lease_times", () => AcquireAsync(ConsensusLimits.LeaseTimesMax, "next"));

        await using var next = await AcquireAsync(0, "next");
        await Task.WhenAll(held.Select(static lease => lease.DisposeAsync().AsTask()));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_stored_group_above_the_limit_opens_and_can_shrink()
    {
        await StartAsync();
        var value = new byte[ConsensusLimits.ValueBytesMax];
        await Task.WhenAll(Values.WriteAsync("a", value), Values.WriteAsync("b", value));
        await _mesh.StopAsync("a");

        await StartAsync(storedValueBytes: 1 << 20);

        await Assert.ThrowsAsync<ConsensusLimitException>(() => Values.WriteAsync("c", new byte[1]));
        Assert.True((await Values.WriteAsync("a", value)).IsWritten);
        Assert.True((await Values.WriteAsync("a", default)).IsWritten);
        Assert.True((await Values.WriteAsync("b", new byte[1])).IsWritten);
        Assert.True((await Values.WriteAsync("c", new byte[1])).IsWritten);
    }

    [Fact]
    public async Task A_value_that_does_not_fit_into_a_message_is_refused()
    {
        _mesh.ConfigureMesh = static options => options.Limits.ControlBytes = 64 << 10;
        await StartAsync();

        await Assert.ThrowsAsync<ConsensusLimitException>(() => Values.WriteAsync("key", new byte[64 << 10]).WaitAsync(MeshFixture.WaitTimeout));
    }

    [Fact]
    public async Task Waits_beyond_the_limit_are_refused_and_other_calls_continue()
    {
        _mesh.ConfigureMesh = static options => options.Raft.Requests = 64;
        await StartAsync();
        using var stop = new CancellationTokenSource();
        await using var held = await Leases.AcquireAsync("job");
        var sameKey = Enumerable.Range(0, 100).Select(_ => Values.WatchAsync("key", stop.Token).CountAsync().AsTask()).ToArray();

        var waiters = Enumerable.Range(0, 100).Select(_ => Leases.AcquireAsync("job", stop.Token)).ToArray();
        await MeshFixture.Eventually("all but 39 waiters are refused", () => waiters.Count(static waiter => waiter.Exception?.InnerException is ConsensusLimitException) == 61);

        await Assert.ThrowsAsync<ConsensusLimitException>(() => Leases.WatchAsync("job").FirstAsync().AsTask());
        await MeshFixture.Eventually("the refused waiters have left the line", async () => (await Leases.ListAsync())[0].Waiting.Count == 39);
        await using var free = await Leases.AcquireAsync("free");
        Assert.DoesNotContain(sameKey, static watch => watch.IsCompleted);
        await stop.CancelAsync();
        await MeshFixture.Eventually("all waits have ended", () => Metrics.Contains("chirps_consensus_usage{limit=\"waits\"} 0\n", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_list_that_exceeds_a_message_arrives_completely()
    {
        _mesh.ConfigureMesh = static options => options.Limits.ControlBytes = 64 << 10;
        await StartAsync();
        using var stop = new CancellationTokenSource();
        string[] names = [.. Enumerable.Range(0, 100).Select(static number => $"{number:000}".PadRight(1000, '語'))];
        var held = await Task.WhenAll(names.Select(name => Leases.AcquireAsync(name)));

        var waiters = Enumerable.Range(0, 250).Select(_ => Leases.AcquireAsync(names[50], stop.Token)).ToArray();
        await MeshFixture.Eventually("all wait", async () => (await Leases.ListAsync())[50].Waiting.Count == waiters.Length);

        Assert.Equal(held.Select(static lease => (lease.Name, lease.Fence)), (await Leases.ListAsync()).Select(static lease => (lease.Name, lease.Holder.Fence)));
        await stop.CancelAsync();
        await Task.WhenAll(held.Select(static lease => lease.DisposeAsync().AsTask()));
    }

    [Fact]
    [Expects(LogEvent.LeaseLost)] // only a session with the short lease time is stored
    public async Task A_node_that_cannot_store_its_session_still_acquires_leases()
    {
        await StartAsync();
        var directory = Path.Combine(_services.GetRequiredService<MeshNode>().Options.Mesh.DataDirectory, "consensus", "a");
        Directory.CreateDirectory(Path.Combine(directory, "session.new")); // writing that file now fails, as on a full disk

        await using var lease = await _services.GetRequiredService<ILeases>().AcquireAsync("job").WaitAsync(MeshFixture.WaitTimeout);

        Assert.False(File.Exists(Path.Combine(directory, "session")));
    }

    private async Task AssertRefusedAsync(string limit, Func<Task> call)
    {
        await Assert.ThrowsAsync<ConsensusLimitException>(call);
        Assert.Contains($"chirps_consensus_refused_total{{limit=\"{limit}\"}} 1\n", Metrics, StringComparison.Ordinal);
    }

    private async Task StartAsync(int storedValueBytes = 32 << 20)
    {
        _mesh.ConfigureServices = services => services.AddSingleton(new ConsensusOptions { LeaseTime = _mesh.LeaseTime, StoredValueBytes = storedValueBytes });
        _services = (await _mesh.StartAsync("a")).Services;
    }
}
