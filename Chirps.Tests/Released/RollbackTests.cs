using Chirps.Silo.Commands;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Chirps.Tests.Silo;

namespace Chirps.Tests.Released;

/// <summary>The last release uses what this version has written. The fault suite's case <c>rollback</c> does that under load.</summary>
[Trait("Group", "releases")]
[NeedsQuic]
[NeedsReleasedPrograms]
public sealed class RollbackTests : IDisposable
{
    private const string AnyPort = "127.0.0.1:0";

    private static readonly string _released = ReleasedVersion.All[0].Program;

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-rollback-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task The_last_release_restores_a_backup_of_this_version()
    {
        var (backup, restored) = (Path.Combine(_directory, "store.tar"), Folder("restored"));
        using (var node = await SiloProcess.StartAsync(Folder("new"), "a", AnyPort, null))
        {
            await node.PublishFirstAsync("orders");
            Assert.Equal("Persisted", await node.PublishAsync("orders", "second", Guid.NewGuid()));
            await using var archive = await node.FollowAsync("/api/store/backup");
            await using var file = File.Create(backup);
            await archive.CopyToAsync(file);
        }

        await RunReleasedAsync("iggy", "restore", backup, "--data", Path.Combine(restored, "iggy", "a"));

        using var old = await SiloProcess.StartAsync(restored, "a", AnyPort, null, _released);
        await old.AllStoredAsync();
        Assert.Equal(["first", "second"], await old.ReplayAsync("orders"));
    }

    [Fact]
    public async Task Nodes_without_seeds_keep_their_mesh_and_messages_through_a_rollback_and_the_next_upgrade()
    {
        string[] addresses = [MeshFixture.ReservedAddress(), MeshFixture.ReservedAddress()];
        string?[] programs = [null, _released, null];
        for (var step = 0; step < programs.Length; step++)
        {
            using var host = await SiloProcess.StartAsync(_directory, "a", addresses[0], null, programs[step]);
            using var other = await SiloProcess.StartAsync(_directory, "b", addresses[1], step == 0 ? addresses[0] : null, programs[step]);
            await other.AwaitAsync("/membership", static reply => reply.GetProperty("members").GetArrayLength() == 2);
            await other.PublishFirstAsync("orders");

            Assert.Equal(step + 1, (await host.ReplayAsync("orders")).Length);
            await other.StopAsync();
            await host.StopAsync();
            Assert.DoesNotContain("skipped", await RunReleasedAsync("data", "check", _directory), StringComparison.Ordinal);
        }
    }

    private string Folder(string name) => Directory.CreateDirectory(Path.Combine(_directory, name)).FullName;

    private async Task<string> RunReleasedAsync(params string[] arguments)
    {
        using var process = new ProgramProcess(_released, _directory, null, arguments);
        Assert.True(await process.ExitCodeAsync() == ExitCode.Ok, process.Printed);
        return process.Printed;
    }
}
