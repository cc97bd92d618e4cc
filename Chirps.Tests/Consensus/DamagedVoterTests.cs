using Chirps.Tests.Node;

namespace Chirps.Tests.Consensus;

/// <summary>Real voters that start with damaged files.</summary>
public sealed class DamagedVoterTests : IAsyncLifetime
{
    private const string Log = "log/000000000001.log";

    private readonly VoterMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Theory]
    [InlineData("group")]
    [InlineData(Log)]
    [Expects(LogEvent.VoterDamaged, LogEvent.VoterHealed)]
    public async Task A_voter_of_three_with_a_wrong_bit_gets_the_data_from_the_others(string file)
    {
        await _mesh.StartAsync("abc");
        await _mesh.VoteAsync("abc");
        await _mesh.WriteAsync('a', "kept");
        await _mesh.CrashAsync("c");
        Change('c', file, static bytes => [.. bytes[..3], (byte)(bytes[3] ^ 1), .. bytes[4..]]);

        await _mesh.StartAsync("c");

        await MeshFixture.Eventually("c has the value again", () => _mesh.Voter('c') is { IsVoter: true, Status.Keys: 1 });
        Assert.Equal("kept", await _mesh.ReadAsync('c'));
        Assert.StartsWith(_mesh.DiskOf('c'), Assert.Single(Directory.GetDirectories(Path.GetDirectoryName(_mesh.DiskOf('c'))!, "*.replaced-*")), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("group", "second")]
    [InlineData(Log, "first")]
    [Expects(LogEvent.VoterDamaged, LogEvent.VoterSalvaged, LogEvent.VoterRecovered)]
    public async Task A_single_voter_with_a_cut_file_waits_for_a_recovery_which_keeps_what_is_readable_and_raises_the_versions(string file, string kept)
    {
        _mesh.Seeds = "a";
        await _mesh.StartAsync("a");
        await _mesh.WriteAsync('a', "first");
        var highest = await _mesh.WriteAsync('a', "second");
        await _mesh.StopAsync("a");
        Change('a', file, static bytes => bytes[..^5]);

        await _mesh.StartAsync("a");

        await _mesh.WaitsAsync('a', "chirps leases recover");
        Assert.Contains(Path.GetFileName(file), _mesh.Health('a').Text, StringComparison.Ordinal);
        Assert.NotNull(await _mesh.FoundAsync('a'));
        Assert.Null(await _mesh.RecoverAsync('a'));
        Assert.Equal(kept, await _mesh.ReadAsync('a'));
        Assert.True((await _mesh.Get<IAgreedValues>('a').ReadAsync("key")).Version > highest);
    }

    [Fact]
    [Expects(LogEvent.IncompleteLogWriteRemoved)]
    public async Task Versions_do_not_go_back_when_damage_after_a_power_failure_looks_like_an_interrupted_write()
    {
        _mesh.Seeds = "a";
        await _mesh.StartAsync("a");
        await _mesh.WriteAsync('a', "first");
        var highest = await _mesh.WriteAsync('a', "second");
        await _mesh.StopAsync("a");
        Change('a', Log, static bytes => bytes[..^5]);
        Change('a', "log/end.mark", static _ => []);

        await _mesh.StartAsync("a");

        Assert.True(await _mesh.WriteAsync('a', "third") > highest + 1000);
    }

    private void Change(char node, string file, Func<byte[], byte[]> change)
    {
        var path = Path.Combine(_mesh.DiskOf(node), file);
        File.WriteAllBytes(path, change(File.ReadAllBytes(path)));
    }
}
