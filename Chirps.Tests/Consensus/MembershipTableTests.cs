using System.Net;
using Chirps.Clustering;
using Chirps.Consensus;
using Chirps.Node;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Serialization;

namespace Chirps.Tests.Consensus;

/// <summary>The requirements of Orleans for a membership table, modeled on its tests for providers.</summary>
public sealed class MembershipTableTests : IAsyncLifetime
{
    private static readonly DateTime _start = new(2026, 1, 31, 12, 0, 0, DateTimeKind.Utc);
    private static readonly SiloAddress _self = SiloAddress.New(IPAddress.Loopback, 20_000, 1);
    private static readonly Serializer _serializer = new ServiceCollection().AddSerializer().BuildServiceProvider().GetRequiredService<Serializer>();

    private readonly FatalErrorRecorder _end = new();
    // A new group waits one lease time, and these tests hold no lease.
    private readonly ConsensusMesh _mesh = new() { LeaseTime = new ConsensusOptions().LeaseTime };
    private IHost _host = null!;
    private int _generation;

    public async Task InitializeAsync() => _host = await _mesh.StartAsync("a");

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Trait("Group", "waits")]
    public async Task Writes_with_an_outdated_version_are_rejected()
    {
        var table = Table("changes");
        await table.InitializeMembershipTable(true);
        var empty = await table.ReadAll();
        Assert.Equal((0, 0), (empty.Members.Count, empty.Version.Version));

        var (first, next) = (Entry(), empty.Version.Next());
        Assert.True(await table.InsertRow(first, next));
        Assert.False(await table.InsertRow(first, next));
        Assert.False(await table.InsertRow(Entry(), next));
        Assert.False(await table.InsertRow(first, (await table.ReadAll()).Version.Next()));

        var row = Assert.Single((await table.ReadRow(first.SiloAddress)).Members);
        first.Status = SiloStatus.Active;
        first.SuspectTimes = [Tuple.Create(Entry().SiloAddress, _start)];
        Assert.False(await table.UpdateRow(first, row.Item2, next));
        Assert.True(await table.UpdateRow(first, row.Item2, (await table.ReadAll()).Version.Next()));
        Assert.False(await table.UpdateRow(first, row.Item2, (await table.ReadAll()).Version.Next()));
        Assert.False(await table.UpdateRow(Entry(), row.Item2, (await table.ReadAll()).Version.Next()));
        var (written, version) = ((await table.ReadAll()).Members[0].Item1, (await table.ReadAll()).Version.Version);
        Assert.Equal((SiloStatus.Active, first.SuspectTimes[0], _start, 2), (written.Status, written.SuspectTimes![0], written.StartTime, version));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task Concurrent_changes_are_applied_one_after_the_other()
    {
        var (table, entry) = (Table("parallel"), Entry());
        var next = (await table.ReadAll()).Version.Next();

        var inserted = await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => table.InsertRow(entry, next)));
        await Task.WhenAll(Enumerable.Range(0, 9).Select(async _ =>
        {
            for (var isDone = false; !isDone;)
            {
                var now = await table.ReadAll();
                isDone = await table.UpdateRow(now.Members[0].Item1, now.Members[0].Item2, now.Version.Next());
            }
        }));

        Assert.Single(inserted, static one => one);
        Assert.Equal(10, (await table.ReadAll()).Version.Version);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task An_update_of_IAmAlive_does_not_change_the_version()
    {
        var (table, entry) = (Table("alive"), Entry());
        await table.InsertRow(entry, (await table.ReadAll()).Version.Next());
        var before = await table.ReadAll();

        await table.UpdateIAmAlive(new MembershipEntry { SiloAddress = entry.SiloAddress, IAmAliveTime = _start.AddMinutes(1) });

        var after = await table.ReadAll();
        Assert.Equal((before.Version, _start.AddMinutes(1)), (after.Version, after.Members[0].Item1.IAmAliveTime));
        Assert.True(await table.UpdateRow(entry, before.Members[0].Item2, before.Version.Next()));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task Cleanup_removes_only_old_rows_of_dead_silos()
    {
        var table = Table("cleanup");
        foreach (var (status, days) in new[] { (SiloStatus.Dead, 10), (SiloStatus.Active, 10), (SiloStatus.Active, 0), (SiloStatus.Dead, 0) })
        {
            await table.InsertRow(Entry(status, days), (await table.ReadAll()).Version.Next());
        }

        await table.CleanupDefunctSiloEntries(_start.AddDays(-3));
        Assert.Equal(3, (await table.ReadAll()).Members.Count);

        await table.DeleteMembershipTableEntries("cleanup");
        Assert.Empty((await table.ReadAll()).Members);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task Cleanup_keeps_the_row_of_a_silo_that_was_declared_dead_recently()
    {
        var (table, entry) = (Table("votes"), Entry(SiloStatus.Dead, daysOld: 10));
        entry.SuspectTimes = [Tuple.Create(_self, _start)];
        await table.InsertRow(entry, (await table.ReadAll()).Version.Next());

        await table.CleanupDefunctSiloEntries(_start.AddDays(-3));

        Assert.Single((await table.ReadAll()).Members);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_silo_can_join_a_table_that_dead_rows_have_filled()
    {
        var rows = new List<Tuple<MembershipEntry, string>> { Tuple.Create(Entry(SiloStatus.Active, daysOld: 9), "1") };
        var stored = () => _serializer.SerializeToArray(new MembershipTableData([.. rows], new TableVersion(7, "7")));
        rows.AddRange(Enumerable.Range(0, 100).Select(age => Tuple.Create(Entry(SiloStatus.Dead, daysOld: age, hostLength: 10_000), "1")));
        await Values.WriteAsync("orleans/full/members", stored());
        var (table, entry) = (Table("full"), Entry(hostLength: (1 << 20) - stored().Length));

        Assert.True(await table.InsertRow(entry, (await table.ReadAll()).Version.Next()));

        var kept = (await table.ReadAll()).Members.Select(static row => row.Item1.SiloAddress.Generation).Order().ToArray();
        Assert.Equal([.. Enumerable.Range(1, kept.Length - 1), entry.SiloAddress.Generation], kept); // the active row, the latest dead ones, and the new one
        Assert.InRange((await Values.ReadAsync("orleans/full/members")).Value.Length, TableStore.TrimBytes / 4, TableStore.TrimBytes);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_silo_whose_row_is_gone_ends_and_does_not_write_to_the_new_table()
    {
        var (table, entry) = (Table("lost"), Entry(SiloStatus.Active));
        entry.SiloAddress = _self;
        await table.InsertRow(entry, (await table.ReadAll()).Version.Next());

        await Values.WriteAsync("orleans/lost/members", default);

        await Assert.ThrowsAsync<OrleansException>(() => table.InsertRow(entry, new TableVersion(0, "0").Next()));
        Assert.True(_end.Requested.IsCompleted);
        Assert.Equal(0, (await Values.ReadAsync("orleans/lost/members")).Version);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task The_version_of_a_table_that_a_recovery_has_set_back_is_raised_again()
    {
        var table = Table("earlier");
        await table.InsertRow(Entry(), (await table.ReadAll()).Version.Next());
        var earlier = await Values.ReadAsync("orleans/earlier/members");
        await table.InsertRow(Entry(), new TableVersion(5000, (await table.ReadAll()).Version.VersionEtag));
        await Values.WriteAsync("orleans/earlier/members", earlier.Value);

        await table.RaiseVersionAsync();

        Assert.InRange((await table.ReadAll()).Version.Version, 5001, int.MaxValue);
    }

    private IAgreedValues Values => _host.Services.GetRequiredService<IAgreedValues>();

    private MeshMembershipTable Table(string cluster) => new(
        new TableStore(new Lazy<IAgreedValues>(Values), _serializer, MeshFixture.WaitTimeout, TimeProvider.System, NullLogger.Instance),
        new Lazy<MeshNode>(_host.Services.GetRequiredService<MeshNode>()),
        cluster,
        _self,
        _end,
        TimeProvider.System,
        NullLogger.Instance);

    private MembershipEntry Entry(SiloStatus status = SiloStatus.Joining, int daysOld = 0, int hostLength = 4) => new()
    {
        SiloAddress = SiloAddress.New(IPAddress.Loopback, 30_000, ++_generation),
        HostName = new string('h', hostLength),
        SiloName = "silo",
        Status = status,
        ProxyPort = 1,
        StartTime = _start.AddDays(-daysOld),
        IAmAliveTime = _start.AddDays(-daysOld),
    };
}
