using Chirps.Iggy.Hosting;
using Chirps.Iggy.Protocol;
using Chirps.Node;
using Chirps.Tests.Fakes;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using static Chirps.Tests.Credentials.Invitations.InvitedMesh;

namespace Chirps.Tests.Iggy.Moving;

/// <summary>Durable messages leave a temporary disk in time, or the node says what is lost.</summary>
public sealed class TemporaryDiskTests : IAsyncLifetime
{
    private static readonly IggyConsumer _billing = IggyConsumer.Of("chirps.group/billing");

    private readonly DurableMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.StoreOnTemporaryDisk, LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.StoreLostAtStop)]
    public async Task A_rollout_without_a_lasting_disk_keeps_messages_and_progress()
    {
        var host = await StartAsync("a", DiskKind.Temporary);
        await _mesh.AllUseAsync("a", host);
        var partition = (uint)(await _mesh.PublishAsync(host, 0)).Partition!.Value;
        await _mesh.Link(host).Client!.StoreOffsetAsync(_billing, "chirps", "orders", partition, 0);

        foreach (var name in new[] { "b", "c" })
        {
            var next = await StartAsync(name, DiskKind.Temporary, host);
            await MeshFixture.Eventually("the host knows the new member", () => MeshHosting.Of(host).Candidates.Any(one => one.Member == next.Membership.Self.Id));
            await StopAsync(host);
            await _mesh.AllUseAsync(name, next);
            host = next;
        }

        Assert.Equal(0, _mesh.Warnings.Count(LogEvent.StoreLostAtStop)); // only the last host logs it, after the test
        Assert.Equal(["0"], await _mesh.ReadAsync(host, 1));
        Assert.Equal(0ul, (await _mesh.Link(host).Client!.GetOffsetAsync(_billing, "chirps", "orders", partition))?.StoredOffset);
        Assert.Contains(host.Health().Checks, static check => check.IsGood && check.Text.StartsWith("c hosts the channels on a temporary disk", StringComparison.Ordinal));
    }

    [Fact]
    [Expects(LogEvent.StoreOnTemporaryDisk, LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed)]
    public async Task The_store_moves_to_a_lasting_member_unless_an_operator_has_placed_it()
    {
        var pod = await StartAsync("pod", DiskKind.Temporary);
        await _mesh.PublishAsync(pod, 0);

        var server = await StartAsync("server", DiskKind.Lasting, pod);

        await _mesh.AllUseAsync("server", pod, server);
        Assert.Equal(DiskKind.Lasting, MemberDisk.Of(server.Membership.Self, pod));
        Assert.Null(_mesh.Channels(pod).Status.Caveat);
        await _mesh.Host(server).MoveAsync(pod.Membership.Self.Id, CancellationToken.None);
        await _mesh.AllUseAsync("pod", pod, server);
        Assert.False(_mesh.Host(pod).HasPendingMove);
        await StopAsync(pod);
        await _mesh.AllUseAsync("server", server);
        Assert.Equal(["0"], await _mesh.ReadAsync(server, 1));
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.NoDurableServer)]
    public async Task A_temporary_node_empties_its_outbox_before_it_leaves()
    {
        var pod = await StartWithQueuedMessageAsync();

        var stopping = StopAsync(pod);
        var server = await StartAsync("server", DiskKind.Lasting);
        await server.JoinAsync([pod.Membership.Self.Address.ToString()]);
        await stopping;

        Assert.Equal(["0"], await _mesh.ReadAsync(server, 1));
    }

    [Fact]
    [Expects(LogEvent.OutboxLostAtStop, LogEvent.NoDurableServer)]
    public async Task A_node_that_runs_out_of_time_says_how_many_queued_messages_are_lost()
    {
        _mesh.Hosting = new StoreHostSettings { ShutdownTimeout = TimeSpan.FromMilliseconds(50) };

        await StopAsync(await StartWithQueuedMessageAsync());

        Assert.Single(_mesh.Warnings.Texts, static text => text.Contains("outbox. Durable messages lost with its temporary disk: 1", StringComparison.Ordinal));
    }

    [Fact]
    [Expects(LogEvent.StoreOnTemporaryDisk, LogEvent.StoreLostAtStop, LogEvent.StoreTooLargeToMove)]
    public async Task A_host_warns_of_a_store_that_cannot_move_in_time_and_counts_its_loss()
    {
        _mesh.Hosting = new StoreHostSettings { ShutdownTimeout = TimeSpan.Zero };
        var host = await StartAsync("a", DiskKind.Lasting);
        await _mesh.AllUseAsync("a", host);
        await _mesh.PublishAsync(host, 0);
        await _mesh.PublishAsync(host, 1);
        await StopAsync(host);

        host = await StartAsync("a", DiskKind.Temporary);
        await MeshFixture.Eventually("the status warns", () => _mesh.Channels(host).Status.Caveat?.Contains("too large", StringComparison.Ordinal) == true);
        await StopAsync(host);

        Assert.Equal((1, 1), (_mesh.Warnings.Count(LogEvent.StoreOnTemporaryDisk), _mesh.Warnings.Count(LogEvent.StoreTooLargeToMove)));
        Assert.Single(_mesh.Warnings.Texts, static text => text.Contains("disk: 2, of which 2 unread", StringComparison.Ordinal));
    }

    [Fact]
    [Expects(LogEvent.NoDurableServer)]
    public async Task A_lasting_node_says_how_many_queued_messages_wait_for_its_next_start()
    {
        await StopAsync(await StartWithQueuedMessageAsync(DiskKind.Lasting));

        Assert.Single(_mesh.Warnings.Texts, static text => text.Contains("stops with 1 durable messages in its outbox", StringComparison.Ordinal));
    }

    [Fact]
    [Expects(LogEvent.NoDurableServer)]
    public async Task A_lasting_node_sends_its_backlog_to_a_reachable_store_before_it_leaves()
    {
        var pod = await StartWithQueuedMessageAsync(DiskKind.Lasting);
        await Task.WhenAll(Enumerable.Range(1, 3000).Select(async number => await _mesh.PublishAsync(pod, number)));
        var server = await StartAsync("server", DiskKind.Lasting);
        await server.JoinAsync([pod.Membership.Self.Address.ToString()]);
        await _mesh.AllUseAsync("server", pod);

        await pod.HandOverAsync(CancellationToken.None);

        Assert.Equal(0, _mesh.Channels(pod).Status.Outbox.Messages);
    }

    [Theory]
    [InlineData(DiskKind.Temporary, false)]
    [InlineData(DiskKind.Lasting, false)]
    [InlineData(DiskKind.Temporary, true)]
    [InlineData(DiskKind.Lasting, true)]
    [NeedsSmallDisk]
    [Expects(LogEvent.StoreOnTemporaryDisk, LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.StoreDiskFull)]
    public async Task A_store_leaves_a_full_disk(DiskKind kind, bool lacksInodes)
    {
        var options = _mesh.Options("a");
        (options.Mesh.Disk, options.Backends.Iggy.DataDirectory) = (kind, Path.Combine(_mesh.Directory, "small"));
        using var disk = SmallDisk.Mount(options.Backends.Iggy.DataDirectory, megabytes: 8)!;
        var full = await _mesh.StartAsync(options);
        await _mesh.AllUseAsync("a", full);
        await _mesh.PublishAsync(full, 0);
        Action fill = lacksInodes ? disk.FillInodes : disk.Fill;
        fill();

        var server = await StartAsync("server", DiskKind.Lasting, full);
        if (kind == DiskKind.Lasting)
        {
            await _mesh.AllUseAsync("a", server);
            await _mesh.Host(full).MoveAsync(server.Membership.Self.Id, CancellationToken.None);
        }

        await _mesh.AllUseAsync("server", full, server);
        await StopAsync(full);
        Assert.Equal(["0"], await _mesh.ReadAsync(server, 1));
    }

    private async Task<MeshNode> StartWithQueuedMessageAsync(DiskKind disk = DiskKind.Temporary)
    {
        var options = _mesh.Options("pod");
        (options.Mesh.Disk, options.Backends.Iggy.Host) = (disk, false);
        var pod = await _mesh.StartAsync(options);
        Assert.Equal(Outcome.Queued, (await _mesh.PublishAsync(pod, 0)).Outcome);
        return pod;
    }

    private Task<MeshNode> StartAsync(string name, DiskKind disk, params MeshNode[] seeds)
    {
        var options = _mesh.Options(name, seeds);
        options.Mesh.Disk = disk;
        return _mesh.StartAsync(options);
    }
}
