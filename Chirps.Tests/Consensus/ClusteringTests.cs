using Chirps.Clustering;
using Chirps.Tests.Node;
using Chirps.Tests.OrleansInternals;
using Orleans.GrainDirectory;

namespace Chirps.Tests.Consensus;

/// <summary>Orleans clusters that keep their membership table in the mesh, without a database.</summary>
[Expects(LogEvent.LeaseLost)] // a starting silo holds a lease of half a second, and JIT compilation can pause it for longer
[Trait("Group", "waits")]
public sealed class ClusteringTests : IAsyncLifetime
{
    private readonly VoterMesh _mesh = new() { AreSilos = true };

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Expects("Orleans")]
    public async Task Silos_that_start_together_form_a_cluster_and_the_last_one_can_restart_alone()
    {
        await _mesh.StartAsync("abc");
        await MeshFixture.Eventually("each silo sees three active ones", async () => (await Task.WhenAll("abc".Select(ActiveAsync))).All(static active => active == 3));
        await _mesh.VoteAsync("abc");

        await _mesh.StopAsync("a");
        await _mesh.StopAsync("b");
        await _mesh.StopAsync("c");
        await _mesh.StartAsync("c");

        Assert.Equal((1, 3), (await _mesh.RowsAsync('c', SiloStatus.Active), await _mesh.RowsAsync('c', SiloStatus.Dead)));
    }

    /// <summary>Orleans alone would try for two minutes, which is longer than the fixture waits.</summary>
    [Fact]
    [Expects(LogEvent.MembershipTableNotStored, LogEvent.SiloStatusNotStored, "Orleans")]
    public async Task A_silo_stops_without_a_majority_of_the_voters()
    {
        _mesh.NamedVoters = "abc";
        await _mesh.StartAsync("abc");
        await _mesh.VoteAsync("abc");
        await _mesh.StopAsync("a");
        await _mesh.StopAsync("b");

        await _mesh.StopAsync("c");

        Assert.Contains(_mesh.Log, static entry => entry.Contains("[4163] The status Dead", StringComparison.Ordinal));
    }

    [Fact]
    [Expects(LogEvent.MembershipTableNotStored, LogEvent.SiloRemovedFromTable, LogEvent.SiloStatusNotStored, LogEvent.LeftSecondGroupOfVoters, LogEvent.VotersFoundedByOperator, "Orleans")]
    public async Task A_silo_ends_before_new_silos_begin_with_an_empty_table()
    {
        _mesh.AreSilos = false;
        await _mesh.StartAsync("abc");
        await _mesh.VoteAsync("abc");
        _mesh.AreSilos = true;
        await _mesh.StartAsync("d");
        await MeshFixture.Eventually("d has stored the voters", () => _mesh.Remembers('d', "abc"));
        var former = _mesh.Get<IMesh>('a').Self;
        await _mesh.CrashAsync("abc");
        _mesh.LoseDisks("abc");

        // Seeds that all start before any of them meets d cannot know that there was a table.
        var first = _mesh.StartAsync("a");
        await MeshFixture.Eventually("d has met the new a", () => _mesh.Get<IMesh>('d').Members.Any(member => member.Id == former.Id && member.Generation > former.Generation));
        await Task.WhenAll(first, _mesh.StartAsync("bc"));

        Assert.True(((FatalErrorRecorder)_mesh.Get<IFatalErrorHandler>('d')).Requested.IsCompleted);
        Assert.Equal(3, await _mesh.RowsAsync('a', SiloStatus.Active));
    }

    [Fact]
    [Expects("Orleans")]
    [Trait("Group", "waits")]
    public async Task A_grain_whose_registration_was_lost_does_not_stay_active_twice()
    {
        await _mesh.StartAsync("ab");
        await MeshFixture.Eventually("both are active", async () => await ActiveAsync('a') == 2 && await ActiveAsync('b') == 2);
        var grain = _mesh.Get<IGrainFactory>('a').GetGrain<ISpreadGrain>(1).GetGrainId();
        await MeshFixture.Eventually("it is active twice", async () =>
        {
            foreach (var name in "ab")
            {
                var locator = DirectoryOf(name).LocatorOf(grain);
                await Task.WhenAll(Activations().Select(lost => locator.Unregister(lost.Address, UnregistrationCause.Force)));
                locator.InvalidateCache(grain);
                await _mesh.Get<IGrainFactory>(name).GetGrain<ISpreadGrain>(grain).CountCalls();
            }

            return Activations().Length == 2;
        });

        await _mesh.StartAsync("c");

        await MeshFixture.Eventually("one activation has ended", () => Activations().Length == 1);

        OrleansDirectory DirectoryOf(char name) => OrleansDirectory.Find(_mesh.Get<IServiceProvider>(name))!;
        IGrainContext[] Activations() => [.. "ab".SelectMany(name => DirectoryOf(name).Registered).Where(one => one.GrainId == grain)];
    }

    private async Task<int> ActiveAsync(char name) => (await _mesh.Get<IGrainFactory>(name).GetGrain<IManagementGrain>(0).GetHosts(onlyActive: true)).Count;
}
