using Chirps.Node;
using Chirps.Tests.Iggy.Backend;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Node;

/// <summary>A node reports a data directory that is gone, hangs, or is that of another node.</summary>
public sealed class DiskWatchTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [NeedsLinux]
    [Expects(LogEvent.DataDirectoryLost)]
    public async Task A_node_whose_lock_is_deleted_or_replaced_is_not_ready(bool isReplaced)
    {
        await using var mesh = new MeshFixture();
        var node = await mesh.StartAsync(mesh.Options("a"));
        var path = Path.Combine(mesh.Directory, "lock-a");

        File.Delete(path);
        if (isReplaced)
        {
            await File.WriteAllTextAsync(path, "a");
        }

        await MeshFixture.Eventually("the check fails", () => node.Health().Checks.Any(static check => check is { Name: "disk", IsGood: false }));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public async Task A_new_name_warns_unless_the_node_of_the_directory_runs(bool isStopped, int warnings)
    {
        using var log = new WarningLog();
        await using var mesh = new MeshFixture(log);
        var former = await mesh.StartAsync(mesh.Options("a"));
        Directory.CreateDirectory(Path.Combine(mesh.Directory, "iggy", "a"));
        if (isStopped)
        {
            await former.DisposeAsync();
        }

        await mesh.StartAsync(mesh.Options("b"));

        Assert.Equal(warnings, log.Count(LogEvent.DataOfOtherNode));
    }

    [Fact]
    public async Task A_node_warns_of_the_data_of_a_member_that_runs_elsewhere()
    {
        using var log = new WarningLog();
        await using var mesh = new MeshFixture(log);
        await (await mesh.StartAsync(mesh.Options("a"))).DisposeAsync();
        Directory.CreateDirectory(Path.Combine(mesh.Directory, "iggy", "a"));
        var node = await mesh.StartAsync(mesh.Options("b"));
        var moved = mesh.Options("a", node.Membership.Self.Address.ToString());
        moved.Mesh.DataDirectory = Path.Combine(mesh.Directory, "other");
        var certificates = Directory.CreateDirectory(Path.Combine(moved.Mesh.DataDirectory, "dev-certs")).FullName;
        Array.ForEach(Directory.GetFiles(Path.Combine(mesh.Directory, "dev-certs"), "ca.*"), file => File.Copy(file, Path.Combine(certificates, Path.GetFileName(file))));

        await mesh.StartAsync(moved);

        await MeshFixture.Eventually("b warns", () => log.Texts.Any(static text => text.Contains("a runs at", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_disk_that_hangs_is_reported_and_does_not_block_the_ticker()
    {
        using var log = new WarningLog();
        using var thawed = new ManualResetEventSlim();
        var time = new FakeTimeProvider();
        await using var watch = new DiskWatch(new FileIdentity(AppContext.BaseDirectory), () => thawed.Wait(MeshFixture.WaitTimeout), time, log);

        await MeshFixture.Eventually("the disk is reported", () => HealthAfter(seconds: 11) is { IsDegraded: true });
        thawed.Set();

        await MeshFixture.Eventually("the report ends", () => HealthAfter(seconds: 0) is null);
        Assert.Equal(1, log.Count(LogEvent.DiskHangs));

        HealthCheck? HealthAfter(int seconds)
        {
            time.Advance(TimeSpan.FromSeconds(seconds));
            watch.Tick();
            return watch.Health;
        }
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task The_disk_of_a_store_outside_the_data_directory_is_probed_too()
    {
        await using var mesh = new MeshFixture();
        var options = mesh.Options("a");
        var store = options.Backends.Iggy.DataDirectory = Directory.CreateDirectory(Path.Combine(mesh.Directory, "other-disk")).FullName;
        await mesh.StartAsync(options);

        Directory.SetLastWriteTimeUtc(store, DateTime.UnixEpoch);

        await MeshFixture.Eventually("the node writes to it", () => Directory.GetLastWriteTimeUtc(store) > DateTime.UnixEpoch);
    }
}
