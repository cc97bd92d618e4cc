using Chirps.Tests.Hosting;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Released;

/// <summary>Headers in a mesh with a released node, which hosts the durable messages.</summary>
[Trait("Group", "releases")]
[NeedsQuic]
[NeedsReleasedPrograms]
public sealed class ReleasedHeaderTests
{
    [Theory]
    [InlineData("0.1", false)]
    [InlineData("0.2", false)]
    [InlineData("0.3", true)]
    [Expects(LogEvent.MemberOfFirstRelease)] // a member runs version 0.1.0
    public async Task An_old_node_is_sent_no_headers_and_stores_and_reads_a_channel_that_has_some(string version, bool supportsRequests)
    {
        await using var hosts = new MeshHosts();
        using var old = await SiloProcess.StartAsync(hosts.DataDirectory, "old", "127.0.0.1:0", null, ReleasedVersion.Of(version).Program);
        var host = await hosts.StartHostAsync("new", configure: options => options.Mesh.Seeds.Nodes = [old.Mesh]);
        var (mesh, target) = (host.Services.GetRequiredService<IMesh>(), new NodeId("old"));
        var options = new SendOptions { Headers = new() { ["tenant"] = "42", ["empty"] = "", ["token"] = new string('x', 1000) } };
        await MeshFixture.Eventually("the nodes know each other", () => mesh.Members.Count == 2 && mesh.TryGetState<string>(target, "chirps.answers/", out _) == supportsRequests);

        // A Control message waits for the old node's hello, so it is sent first.
        SendReceipt[] receipts =
        [
            await mesh.SendToAsync(target, "", MessageProfile.Control, "t", options),
            await mesh.SendToAsync(target, "", MessageProfile.Ephemeral, "t", options),
            await mesh.SendToAsync(target, "", MessageProfile.Durable, "t", options),
            (await mesh.BroadcastAsync("", MessageProfile.Control, "t", options)).Members[0].Receipt,
            (await mesh.BroadcastAsync("", MessageProfile.Durable, "t", options)).Stored!,
            (await mesh.EmitAsync("", MessageProfile.Control, "t", options)).Failed[0].Receipt,
        ];
        var request = await Assert.ThrowsAsync<MeshRequestException>(
            () => mesh.RequestAsync<string, string>(target, "", "t", new MeshRequestOptions { Headers = options.Headers, Deadline = MeshFixture.WaitTimeout }));
        await MeshFixture.Eventually("the server is reached", async () => (await mesh.PublishAsync("start", "")).Outcome == SendOutcome.Persisted);
        Assert.Equal(SendOutcome.Persisted, (await mesh.PublishAsync("orders", "pen", options)).Outcome);

        Assert.All(receipts, static receipt => Assert.Equal((SendOutcome.Rejected, SendFailure.HeadersUnsupported), (receipt.Outcome, receipt.Reason)));
        Assert.Equal((supportsRequests ? SendFailure.HeadersUnsupported : SendFailure.NoSubscriber, false), (request.Reason, request.MayHaveBeenHandled));
        Assert.Equal(["pen"], await old.ReplayAsync("orders"));
        Assert.Equal(options.Headers, (await mesh.ReplayAsync<string>("orders").SingleAsync()).Headers);
        await host.StopAsync();
    }
}
