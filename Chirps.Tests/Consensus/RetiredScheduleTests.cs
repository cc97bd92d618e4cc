using System.Text;
using Chirps.Consensus;
using Chirps.Node;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Consensus;

/// <summary>Schedules that are no longer used, and the room that they take at the voters.</summary>
[Trait("Group", "waits")]
public sealed class RetiredScheduleTests : IAsyncLifetime
{
    private const string Hourly = "0 * * * *";

    private readonly ConsensusMesh _mesh = new();
    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2030, 1, 1, 0, 30, 0, TimeSpan.Zero));

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    public async Task Canceled_schedules_are_listed_and_retired_by_name_or_if_an_older_version_stored_them_by_id()
    {
        var host = await _mesh.StartAsync("a");
        var (leases, id) = (ConsensusMesh.Leases(host), new string('a', 64));
        var older = """{"schedule":"0 0 * * * * UTC","doneUntil":"2029-01-01T00:00:00+00:00","next":"2029-01-01T01:00:00+00:00"}""";
        await host.Services.GetRequiredService<IAgreedValues>().WriteAsync($"chirps/schedule/{id}", Encoding.UTF8.GetBytes(older));
        using var cancel = new CancellationTokenSource();
        var scheduling = leases.ScheduleAsync("tenant-7", Hourly, static (_, _) => Task.CompletedTask, new ScheduleOptions { TimeProvider = _time }, cancel.Token);
        await MeshFixture.Eventually("it is stored", async () => (await leases.ListSchedulesAsync()).Count == 2);
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => scheduling);

        Assert.Equal([(null, 2029), ("tenant-7", 2030)], (await leases.ListSchedulesAsync()).Select(static one => (one.Name, one.Next.Year)).Order());
        Assert.Equal((true, true, false), (await leases.RetireScheduleAsync("tenant-7"), await leases.RetireScheduleAsync(id), await leases.RetireScheduleAsync(id)));
        Assert.Empty(await leases.ListSchedulesAsync());
    }

    [Fact]
    public async Task A_schedule_is_listed_without_a_run_until_its_first_one()
    {
        var leases = ConsensusMesh.Leases(await _mesh.StartAsync("a"));
        using var cancel = new CancellationTokenSource();
        _ = leases.ScheduleAsync("hourly", Hourly, static (_, _) => Task.CompletedTask, new ScheduleOptions { TimeProvider = _time }, cancel.Token);
        await MeshFixture.Eventually("it is stored without a run", async () => await leases.ListSchedulesAsync() is [{ HasNoRun: true }]);

        _time.Advance(TimeSpan.FromMinutes(31));

        await MeshFixture.Eventually("it has run", async () => await leases.ListSchedulesAsync() is [{ HasNoRun: false, DoneUntil.Hour: 1 }]);
        await cancel.CancelAsync();
    }

    [Fact]
    public async Task A_node_warns_once_if_its_schedules_are_only_on_temporary_disks()
    {
        var warnings = new WarningLog();
        _mesh.ConfigureMesh = static options => options.Mesh.Disk = DiskKind.Temporary;
        _mesh.ConfigureServices = services => services.AddSingleton<ILoggerFactory>(warnings);
        var leases = ConsensusMesh.Leases(await _mesh.StartAsync("a"));
        using var cancel = new CancellationTokenSource();

        foreach (var name in new[] { "one", "other" })
        {
            _ = leases.ScheduleAsync(name, Hourly, static (_, _) => Task.CompletedTask, new ScheduleOptions { TimeProvider = _time }, cancel.Token);
        }

        await MeshFixture.Eventually("both are stored", async () => (await leases.ListSchedulesAsync()).Count == 2);
        await cancel.CancelAsync();
        Assert.Equal(1, warnings.Count(LogEvent.ScheduleOnTemporaryDisks));
    }

    [Fact]
    public async Task A_schedule_that_is_retired_while_in_use_keeps_its_progress()
    {
        var leases = ConsensusMesh.Leases(await _mesh.StartAsync("a"));
        var runs = 0;
        using var cancel = new CancellationTokenSource();
        _ = leases.ScheduleAsync("hourly", Hourly, (_, _) => Task.FromResult(Interlocked.Increment(ref runs)), new ScheduleOptions { TimeProvider = _time }, cancel.Token);
        await MeshFixture.Eventually("it is stored", async () => (await leases.ListSchedulesAsync()).Count == 1);
        _time.Advance(TimeSpan.FromMinutes(31));
        await MeshFixture.Eventually("it has run", async () => await leases.ListSchedulesAsync() is [{ DoneUntil.Hour: 1 }]);

        await leases.RetireScheduleAsync("hourly");
        await MeshFixture.Eventually("it is stored again", async () =>
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            return await leases.ListSchedulesAsync() is [{ DoneUntil.Hour: 1 }];
        });
        await cancel.CancelAsync();

        Assert.Equal(1, runs);
    }

    [Fact]
    public async Task Full_voters_still_take_a_membership_table()
    {
        _mesh.ConfigureServices = static services => services.AddChirpsConsensus(static options => options.StoredValueBytes = 1 << 20);
        var values = (await _mesh.StartAsync("a")).Services.GetRequiredService<IAgreedValues>();
        await values.WriteAsync("a", new byte[(1 << 20) - 1]);

        await Assert.ThrowsAsync<ConsensusLimitException>(() => values.WriteAsync("b", new byte[100]));
        Assert.True((await values.WriteAsync("orleans/green/members", new byte[100])).IsWritten);
    }
}
