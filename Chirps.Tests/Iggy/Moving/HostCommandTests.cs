using System.Text;
using Chirps.Channels.Backend;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Hosting;
using Chirps.Iggy.Protocol;
using Chirps.Node;
using Chirps.Silo.Commands;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;
using Chirps.Tests.Silo;

namespace Chirps.Tests.Iggy.Moving;

/// <summary>An operator moves the embedded store, replaces a lost host, or leaves the store for a server.</summary>
public sealed class HostCommandTests : IAsyncLifetime
{
    private static readonly IggyConsumer _billing = IggyConsumer.Of("chirps.group/billing");

    private readonly DurableMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed)]
    public async Task A_move_keeps_offsets_and_progress_while_messages_are_sent_and_can_be_reversed()
    {
        var nodes = await _mesh.StartAsync("a", "b", "c");
        var partition = (uint)(await _mesh.PublishAsync(nodes[1], 0)).Partition!.Value;
        await _mesh.Link(nodes[1]).Client!.StoreOffsetAsync(_billing, "chirps", "orders", partition, 0);
        Assert.Contains("a hosts", (await Assert.ThrowsAsync<ChannelException>(() => MoveAsync(nodes[1], "c"))).Message, StringComparison.Ordinal);
        var sent = 1;

        foreach (var (from, to) in new[] { (nodes[0], "c"), (nodes[2], "a") })
        {
            var moving = MoveAsync(from, to);
            for (var limit = sent + 2000; !moving.IsCompleted && sent < limit; sent++)
            {
                Assert.NotEqual(Outcome.Rejected, (await _mesh.PublishAsync(nodes[1], sent)).Outcome);
            }

            Assert.True(StoreFiles.HasStore(await moving));
            await _mesh.AllUseAsync(to, nodes);
            Assert.False(IggyHost.HasStoreOf(from));
            Assert.Equal(Enumerable.Range(0, sent).Select(number => $"{number}"), await _mesh.ReadAsync(nodes[1], sent));
            Assert.Equal(0ul, (await _mesh.Link(nodes[1]).Client!.GetOffsetAsync(_billing, "chirps", "orders", partition))?.StoredOffset);
        }
    }

    [Fact]
    [Trait("Group", "waits")]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed)]
    public async Task A_move_keeps_waiting_messages_and_cancellations_and_forwarding_continues()
    {
        var nodes = await _mesh.StartAsync("a", "b");
        var channels = (MeshChannels)_mesh.Channels(nodes[1]);
        await _mesh.PublishAsync(nodes[1], 0);
        await DelayAsync("2", TimeSpan.FromHours(1));
        await channels.CancelWaitingAsync(await DelayAsync("canceled", TimeSpan.FromHours(1)), default);

        await MoveAsync(nodes[0], "b");
        await _mesh.AllUseAsync("b", nodes);
        await DelayAsync("1", TimeSpan.Zero);

        await MeshFixture.Eventually("one message waits", async () => (await channels.ListDelayedAsync(null, 10, default)).Count == 1);
        Assert.Equal(1, await channels.ForwardDelayedAsync(within: null, default));
        Assert.Equal(["0", "1", "2"], (await _mesh.ReadAsync(nodes[1], 3)).Order());

        async Task<Guid> DelayAsync(string text, TimeSpan delay)
        {
            var record = channels.PrepareDelayed("orders", Encoding.UTF8.GetBytes(text), DateTimeOffset.UtcNow + delay, new PublishSettings("k"));
            await channels.StoreConfirmedAsync(record, MeshFixture.WaitTimeout, default);
            return record.Id;
        }
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed)]
    public async Task A_move_does_not_repeat_a_message_whose_progress_was_not_stored()
    {
        var nodes = await _mesh.StartAsync("a", "b");
        using var subscription = nodes[1].Subscribe("t");
        await nodes[0].SendAsync(MemberId.Parse("b"), "first"u8.ToArray(), Profile.Durable, "t");
        using var unfinished = await subscription.Messages.ReadAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);

        await MoveAsync(nodes[0], "b");
        await _mesh.AllUseAsync("b", nodes);
        await nodes[0].SendAsync(MemberId.Parse("b"), "second"u8.ToArray(), Profile.Durable, "t");

        Assert.Equal(["second"], await DurableMesh.TakeAsync(subscription, 1));
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed)]
    public async Task A_former_host_without_seeds_waits_for_the_new_one_after_a_restart()
    {
        var nodes = await _mesh.StartAsync("a", "b");
        await MoveAsync(nodes[0], "b");
        await _mesh.AllUseAsync("b", nodes);
        await nodes[1].DisposeAsync();
        await nodes[0].DisposeAsync();

        var again = await _mesh.StartAsync(_mesh.Options("a"));

        await MeshFixture.Eventually("a waits for b", () => _mesh.Channels(again).Status.Problem?.Contains("waiting for b", StringComparison.Ordinal) == true);
        await _mesh.AllUseAsync("b", again, await _mesh.StartAsync(_mesh.Options("b", again)));
        Assert.False(IggyHost.HasStoreOf(again));
    }

    [Fact]
    [Expects(LogEvent.StoreMoveFailed)]
    public async Task The_host_continues_if_the_target_cannot_store_the_messages()
    {
        var nodes = await _mesh.StartAsync("a", "b");
        await _mesh.PublishAsync(nodes[1], 0);
        await File.WriteAllTextAsync(Path.Combine(Directory.CreateDirectory(IggyHost.DirectoryOf(nodes[1])).FullName, "incoming"), "a file where a folder is needed");

        var failure = await Assert.ThrowsAsync<ChannelException>(() => MoveAsync(nodes[0], "b"));

        Assert.Contains("remains the host", failure.Message, StringComparison.Ordinal);
        await _mesh.PublishAsync(nodes[1], 1);
        await _mesh.AllUseAsync("a", nodes);
        Assert.Equal(["0", "1"], await _mesh.ReadAsync(nodes[1], 2));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.StoreTakenOver, LogEvent.StoreReplaced)]
    [Trait("Group", "waits")]
    public async Task A_node_takes_over_from_a_lost_host_with_an_empty_or_a_restored_store(bool restores)
    {
        var nodes = await _mesh.StartAsync("a", "b", "c");
        await MeshFixture.Eventually("the store has a name", () => _mesh.Backend(nodes[1]).StoreWatch?.Name is not null);
        await _mesh.PublishAsync(nodes[1], 0);
        using var backup = new MemoryStream();
        await _mesh.Host(nodes[0]).PrepareBackup()(backup, CancellationToken.None);
        Assert.Contains("a is alive", (await Assert.ThrowsAsync<ChannelException>(() => _mesh.Host(nodes[2]).TakeOverAsync(CancellationToken.None))).Message, StringComparison.Ordinal);
        await nodes[0].DisposeAsync();
        await MeshFixture.Eventually("the host is gone", () => nodes[1..].All(node => AnnouncedServer.In(node).Count == 0));
        Assert.Equal(Outcome.Queued, (await _mesh.PublishAsync(nodes[1], 1)).Outcome);
        if (restores)
        {
            backup.Position = 0;
            await StoreFiles.RestoreAsync(backup, IggyHost.DirectoryOf(nodes[2]));
        }

        await _mesh.Host(nodes[2]).TakeOverAsync(CancellationToken.None);

        await _mesh.AllUseAsync("c", nodes[1..]);
        string[] expected = restores ? ["0", "1"] : ["1"];
        Assert.Equal(expected, await _mesh.ReadAsync(nodes[1], expected.Length));
        await MeshFixture.Eventually("only an empty store is reported", () => _mesh.Warnings.Count(LogEvent.StoreReplaced) > 0 != restores);
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.UnreadInFormerStore, LogEvent.StoreReplaced)]
    public async Task A_host_that_gets_a_url_reports_the_messages_that_were_neither_processed_nor_copied()
    {
        await using var server = await ServerKit.StartAsync();
        var node = (await _mesh.StartAsync("a"))[0];
        var directory = IggyHost.DirectoryOf(node);
        var partition = (uint)(await _mesh.PublishAsync(node, 0)).Partition!.Value;
        await _mesh.PublishAsync(node, 1);
        await _mesh.PublishAsync(node, 2);
        await _mesh.Link(node).Client!.StoreOffsetAsync(_billing, "chirps", "orders", partition, 0);
        await node.DisposeAsync();
        var options = _mesh.Options("a");
        options.Backends.Iggy.Url = server.Url;

        node = await _mesh.StartAsync(options);

        await MeshFixture.Eventually("the node warns", () => _mesh.Warnings.Texts.Any(line => line.Contains("but 2 unread durable messages", StringComparison.Ordinal)));
        Assert.True(UnusedStore.IsOn(node, MemberId.Parse("a")));
        await MeshFixture.Eventually("the store is free", () => Record.Exception(() => Chirps.Iggy.Embedded.Storage.Lock(directory).Dispose()) is null);
        Assert.Equal(ExitCode.Ok, (await RunningSilo.TypeAsync(CancellationToken.None, "channels", "copy", "--from", directory, "--to", server.Url, "--unread")).Code);
        Assert.Equal(["1", "2"], await _mesh.ReadAsync(node, 2));
        using var log = new WarningLog();
        await UnusedStore.ReportAsync(node, "chirps", TimeProvider.System, log, CancellationToken.None);
        Assert.Empty(log.Texts);
    }

    private Task<string> MoveAsync(MeshNode host, string target) => _mesh.Host(host).MoveAsync(MemberId.Parse(target), CancellationToken.None).WaitAsync(MeshFixture.WaitTimeout);
}
