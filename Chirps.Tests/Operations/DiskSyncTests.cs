using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Silo.Commands;
using Chirps.Tests.Consensus;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Operations;

/// <summary>Needs strace, which makes a system call of a program fail.</summary>
public sealed class NeedsStraceAttribute : RequirementAttribute
{
    public override string? Missing => ExternalProgram.Find("strace") is null ? "It needs strace." : null;
}

/// <summary>Syncs that really fail. The tests run alone, because a program that another test starts briefly inherits the open files, which prevents an unmount.</summary>
[Collection(nameof(Alone))]
[Trait("Group", "processes")]
public sealed class DiskSyncTests : IDisposable
{
    /// <summary>Enough to need new blocks.</summary>
    private static readonly byte[] _large = [.. Enumerable.Repeat((byte)'x', 20_000)];

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-sync-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    [NeedsLoopDevice]
    public void A_small_file_keeps_its_content_if_the_new_one_cannot_be_synced()
    {
        using var disk = new ThinDisk();
        var path = Path.Combine(disk.Folder, "generation");
        AtomicFile.Write(path, "1", AtomicFile.OwnerOnly);
        disk.Pool.Fill();

        var failure = Assert.Throws<IOException>(() => AtomicFile.Write(path, "2", AtomicFile.OwnerOnly));

        disk.Remount();
        Assert.Contains(path, failure.Message, StringComparison.Ordinal);
        Assert.Equal("1", File.ReadAllText(path));
    }

    [Fact]
    [NeedsLoopDevice]
    [Expects(LogEvent.ReplicaFailed)]
    public async Task A_voter_confirms_no_write_whose_sync_failed_and_keeps_those_after_its_restart()
    {
        using var disk = new ThinDisk();
        await using var mesh = new ConsensusMesh { ConfigureMesh = options => options.Mesh.DataDirectory = disk.Folder };
        var host = await mesh.StartAsync("a");
        await Values(host).WriteAsync("before", _large).WaitAsync(MeshFixture.WaitTimeout);
        disk.Pool.Fill();

        var lost = Values(host).WriteAsync("lost", _large);
        await MeshFixture.Eventually("the voter reports its disk", () => lost.IsCompleted || !host.Services.GetRequiredService<MeshNode>().Health().IsReady);
        await mesh.StopAsync("a");
        Assert.False(lost.IsCompletedSuccessfully);

        // The process restarts while the system still caches the failed write, and the machine only later.
        disk.Pool.Free();
        await Values(await mesh.StartAsync("a")).WriteAsync("after", _large).WaitAsync(MeshFixture.WaitTimeout);
        await mesh.StopAsync("a");
        disk.Remount();

        var values = Values(await mesh.StartAsync("a"));
        var read = await Task.WhenAll(values.ReadAsync("before"), values.ReadAsync("lost"), values.ReadAsync("after")).WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal([_large, [], _large], read.Select(static one => one.Value.ToArray()));
    }

    [Theory]
    [NeedsStrace]
    [InlineData("EINVAL", 0, "cannot sync, so a power failure")]
    [InlineData("EOPNOTSUPP", 0, "cannot sync, so a power failure")]
    [InlineData("EIO", ExitCode.Usage, "to stable storage: Input/output error. Check the disk")]
    public async Task A_command_fails_with_its_sync_and_only_warns_where_the_file_system_has_none(string error, int expectedCode, string text)
    {
        var (code, output) = await FailingSync.RunAsync(error, null, "certs", "init", "--directory", _directory);

        Assert.Contains(code == 0 ? $"{_directory} cannot" : _directory, output, StringComparison.Ordinal);
        Assert.Single(output.Split('\n'), line => line.Contains(text, StringComparison.Ordinal));
        Assert.Equal(expectedCode, code);
    }

    [Theory]
    [NeedsStrace]
    [InlineData("n.crt.new", "rotate", "n")]
    [InlineData("ca.key.new", "init", "--force")]
    public async Task A_key_and_its_certificate_are_both_kept_if_one_cannot_be_synced(string failing, string command, string argument)
    {
        AuthorityStore.At(_directory).IssueFiles("chirps", "n");
        var before = Contents();

        var (code, _) = await FailingSync.RunAsync("EIO", Path.Combine(_directory, failing), "certs", command, argument, "--directory", _directory);

        Assert.Equal(ExitCode.Usage, code);
        Assert.Equal(before, Contents());
    }

    private string[] Contents() => [.. Directory.GetFiles(_directory).Order(StringComparer.Ordinal).Select(File.ReadAllText)];

    private static IAgreedValues Values(IHost host) => host.Services.GetRequiredService<IAgreedValues>();
}
