using System.Text;
using Chirps.Node;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>An outbox on a full disk.</summary>
public sealed class OutboxDiskTests : IAsyncLifetime
{
    private readonly DurableMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.StoreDiskFull, LogEvent.OutboxWriteFailed, LogEvent.OutboxPositionNotStored, LogEvent.OutboxCloseFailed)]
    public async Task New_messages_are_rejected_and_queued_ones_arrive_once_and_in_order()
    {
        var options = _mesh.Options("a");
        options.Mesh.Seeds.Nodes = ["127.0.0.1:1"];
        var outbox = Path.Combine(options.Mesh.DataDirectory, "outbox", "a");
        using var disk = SmallDisk.Mount(outbox, megabytes: 1);
        if (disk is null)
        {
            return;
        }

        var node = await _mesh.StartAsync(options);
        var queued = new List<string>();
        Assert.Equal(FailureReason.OutboxFull, await PublishUntilRejected(node, queued));
        Assert.InRange(queued.Count, 50, 110);

        // The failed write must not prevent the delivery of the queued messages, although the disk is still full.
        var host = await _mesh.StartAsync(_mesh.Options("host"));
        using var subscription = host.Subscribe("t");
        await node.JoinAsync([host.Membership.Self.Address.ToString()]);

        Assert.Equal(queued, (await DurableMesh.TakeAsync(subscription, queued.Count)).Select(text => text.TrimEnd()));
        await MeshFixture.Eventually("the outbox is empty", () => _mesh.Channels(node).Status.Outbox.Messages == 0);
        Assert.Equal(queued.Count, subscription.Received);
        Assert.Equal(Outcome.Persisted, (await node.BroadcastAsync("x"u8.ToArray(), Profile.Durable, "t")).Stored!.Value.Outcome);
        await node.DisposeAsync();
    }

    /// <summary>Broadcasts messages of 10,000 bytes until one is not queued.</summary>
    private static async Task<FailureReason> PublishUntilRejected(MeshNode node, List<string> queued)
    {
        while (true)
        {
            var text = $"{queued.Count}";
            var result = (await node.BroadcastAsync(Encoding.UTF8.GetBytes(text.PadRight(10_000)), Profile.Durable, "t")).Stored!.Value;
            if (result.Outcome != Outcome.Queued)
            {
                return result.Reason;
            }

            queued.Add(text);
        }
    }
}
