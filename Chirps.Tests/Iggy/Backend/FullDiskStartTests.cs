using Chirps.Node;
using Chirps.Tests.Fakes;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>Restarts of a node that hosts the durable server, on a full disk.</summary>
public sealed class FullDiskStartTests : IAsyncLifetime
{
    private readonly DurableMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.DiskFull, LogEvent.StoreDiskFull, LogEvent.OutboxWriteFailed)]
    public async Task It_serves_stored_messages_and_reports_the_full_disk()
    {
        var options = _mesh.Options("a");
        options.Mesh.DataDirectory = Path.Combine(_mesh.Directory, "small");
        using var disk = SmallDisk.Mount(options.Mesh.DataDirectory, megabytes: 4);
        if (disk is null)
        {
            return;
        }

        var node = await _mesh.StartAsync(options);
        await _mesh.ReachesServer(node);
        Assert.Equal(Outcome.Persisted, (await node.BroadcastAsync("before"u8.ToArray(), Profile.Durable, "t")).Stored!.Value.Outcome);
        await node.DisposeAsync();
        var generation = node.Membership.Self.Generation;
        disk.Fill();

        // Twice, because the reserved space that the first start uses must be available again for the second.
        for (var start = 0; start < 2; start++)
        {
            node = await _mesh.StartAsync(options);
            await _mesh.ReachesServer(node);

            Assert.Equal(1UL, (await _mesh.Link(node).Client!.GetTopicAsync(_mesh.Link(node).Stream, "chirps.broadcast"))!.Topic.Messages);
            Assert.NotEqual(Outcome.Persisted, (await node.BroadcastAsync(new byte[100_000], Profile.Durable, "t")).Stored!.Value.Outcome);
            Assert.Contains("no space", node.Health().Checks.Single(check => check.Name == "disk").Text, StringComparison.Ordinal);
            Assert.True(node.Membership.Self.Generation.Value > generation.Value);
            generation = node.Membership.Self.Generation;
            await node.DisposeAsync();
            Assert.StartsWith($"{generation.Value} ", CheckedFile.Read(Path.Combine(options.Mesh.DataDirectory, "generation-a"), static _ => false).Text, StringComparison.Ordinal);
        }
    }
}
