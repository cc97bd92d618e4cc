using Chirps.Channels.Stores;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Hosting;
using Chirps.Node;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Disks;

/// <summary>What a host with a bad disk tells its senders and its operator.</summary>
public sealed class HostDiskTests : IAsyncLifetime
{
    private readonly DurableMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Theory]
    [InlineData("write", LogEvent.StoreNotWritten)]
    [InlineData("sync", LogEvent.StoreWriteFailed)]
    [Expects(LogEvent.StoreNotWritten, LogEvent.StoreWriteFailed, LogEvent.ChannelAcceptsNothing)]
    public async Task Failures_of_the_disk_are_logged_once_and_named_in_the_receipt(string failing, int logged)
    {
        var options = _mesh.Options("a");
        options.Backends.Iggy.SendTimeout = MeshFixture.WaitTimeout;
        using var disk = new SimulatedFileSystem(Directory.CreateDirectory(Path.Combine(options.Mesh.DataDirectory, "iggy")).FullName);
        await using var node = await _mesh.StartAsync(options);
        await _mesh.ReachesServer(node);
        var channels = _mesh.Channels(node);
        Assert.Equal(Outcome.Persisted, (await channels.PublishAsync("orders", new byte[1])).Outcome);

        // Only files of channels fail. The node may still be creating its inbox, and the log of the catalog would report its own failure.
        disk.Fault = operation => operation.StartsWith(failing, StringComparison.Ordinal) && operation.Contains("topics", StringComparison.Ordinal) && Path.HasExtension(operation)
            ? new IOException("Input/output error", 5)
            : null;
        for (var count = 0; count < 5; count++)
        {
            var result = await channels.PublishAsync("orders", new byte[1]);
            Assert.Equal((Outcome.Unknown, FailureReason.ServerFailed), (result.Outcome, result.Reason));
        }

        disk.Fault = static _ => null;
        Assert.Equal(Outcome.Persisted, (await channels.PublishAsync("orders", new byte[1])).Outcome);
        Assert.Equal(1, _mesh.Warnings.Count(logged));
    }

    [Fact]
    [Expects(LogEvent.StoreFileLost, LogEvent.StoreMoveFailed)]
    public async Task A_host_that_has_lost_a_segment_refuses_a_backup_and_a_move()
    {
        var nodes = await _mesh.StartAsync("a", "b");
        await _mesh.PublishAsync(nodes[0], 1);
        var host = _mesh.Host(nodes[0]);

        Array.ForEach(Directory.GetFiles(Path.Combine(_mesh.Directory, "iggy", "a", "topics"), "*.log", SearchOption.AllDirectories), File.Delete);

        var move = await Assert.ThrowsAsync<ChannelException>(() => host.MoveAsync(nodes[1].Membership.Self.Id, CancellationToken.None));
        string?[] texts = [move.Message, Assert.Throws<ChannelException>(() => host.PrepareBackup()).Message, _mesh.Channels(nodes[0]).Status.Problem];
        Assert.All(texts, static text => Assert.Contains("another program has deleted", text, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_replay_creates_no_files()
    {
        var node = (await _mesh.StartAsync("a"))[0];
        await _mesh.PublishAsync(node, 1);

        Assert.Equal(["1"], await _mesh.ReadAsync(node, 1));

        Assert.Single(Directory.GetFiles(Path.Combine(_mesh.Directory, "iggy", "a", "topics"), "*.log", SearchOption.AllDirectories));
    }

    [Fact]
    [Expects(LogEvent.HostingFailed, LogEvent.NoDurableServer)]
    public async Task A_node_whose_catalog_is_lost_keeps_its_offer_and_its_status_has_the_command_that_continues()
    {
        var options = _mesh.Options("a");
        var store = Path.Combine(options.Mesh.DataDirectory, "iggy", "a");
        await StoreKit.FillAsync(store, "a");
        StoredFiles.Damage(store, "SinceMicroseconds");

        var node = await _mesh.StartAsync(options);

        await MeshFixture.Eventually("the status has the remedy", () => _mesh.Channels(node).Status.Problem?.Contains("chirps iggy restore", StringComparison.Ordinal) == true);
        Assert.True(node.LiveStates().Select(AnnouncedServer.Read).Single() is { IsAnnounced: false, Address.Length: 0 });
        Assert.Equal(1, _mesh.Warnings.Count(LogEvent.HostingFailed));
    }

    [Fact]
    [Expects(LogEvent.NoDurableServer)]
    public async Task A_temporary_seed_that_waits_for_a_lasting_member_names_the_command_that_continues()
    {
        var options = _mesh.Options("a");
        options.Backends.Iggy.Host = false; // so the test decides what the node publishes
        var node = await _mesh.StartAsync(options);
        var waiting = new HostCandidate(node.Membership.Self.Id, DiskKind.Temporary) { IsFirst = true };

        await ((INodeContext)node).SetReservedAsync(HostCandidate.Key, waiting.Encode(), CancellationToken.None);

        await MeshFixture.Eventually("the status has the remedy", () => _mesh.Link(node).Problem?.Contains("chirps iggy take-over", StringComparison.Ordinal) == true);
    }
}
