using Chirps.Silo.Commands;
using Chirps.Tests.Silo;

namespace Chirps.Tests.Released;

/// <summary><c>chirps lock</c> of 0.3.0 with today's nodes, and the reverse.</summary>
[Trait("Group", "releases")]
[NeedsLinux]
[NeedsReleasedPrograms]
public sealed class ReleasedLockTests : IDisposable
{
    private static readonly string _released = ReleasedVersion.Of("0.3").Program;

    private readonly LockScene _scene = new();

    public void Dispose() => _scene.Dispose();

    [Fact]
    public async Task The_released_command_has_stopped_its_program_before_a_node_that_stops_releases_the_lease()
    {
        await _scene.StartAsync(LockScene.Current);
        var first = _scene.Lock(_released, LockScene.Writer);
        var second = await _scene.QueueSuccessorAsync();

        await _scene.Node.SignalAsync("TERM");

        await _scene.AssertNoOverlapAsync(second);
        Assert.Equal(ExitCode.Failed, await first.ExitCodeAsync());
    }

    [Fact]
    public async Task The_released_command_has_stopped_its_program_before_a_revoked_lease_is_released()
    {
        await _scene.StartAsync(LockScene.Current);
        var first = _scene.Lock(_released, LockScene.Writer);
        var second = await _scene.QueueSuccessorAsync();

        await _scene.RevokeAsync();

        await _scene.AssertNoOverlapAsync(second);
        Assert.Equal(ExitCode.Failed, await first.ExitCodeAsync());
    }

    [Fact]
    public async Task Programs_run_in_turn_on_released_nodes()
    {
        await _scene.StartAsync(_released);
        var first = _scene.Lock(LockScene.Current, $"({LockScene.Writer} &); until [ -e go ]; do sleep 0.02; done; exit 7", "--grace", "1s");
        var second = await _scene.QueueSuccessorAsync();
        Assert.Equal(ExitCode.Negative, await _scene.Lock(LockScene.Current, "true", "--wait", "0s").ExitCodeAsync());

        await File.WriteAllTextAsync(Path.Combine(_scene.Directory, "go"), "");

        await _scene.AssertNoOverlapAsync(second);
        Assert.Equal(7, await first.ExitCodeAsync());
        Assert.Contains("--grace needs version 0.4.0", first.Printed, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_released_node_revokes_the_lease_and_does_not_run_a_program_that_has_a_period()
    {
        await _scene.StartAsync(_released);
        var first = _scene.Lock(LockScene.Current, LockScene.Writer);
        await _scene.QueueSuccessorAsync();

        var periodic = _scene.Lock(LockScene.Current, "true", "--once-per", "20h");
        await _scene.RevokeAsync();

        Assert.Equal((ExitCode.Failed, "chirps: --once-per needs a node of version 0.4.0 or later"), (await periodic.ExitCodeAsync(), periodic.Printed));
        Assert.Equal(ExitCode.Failed, await first.ExitCodeAsync());
    }
}
