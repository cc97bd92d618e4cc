using Chirps.Node;
using Chirps.SignalR;
using Chirps.Tests.Quic;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.DependencyInjection;
using static Chirps.Tests.Adapters.HubClient;

namespace Chirps.Tests.Adapters;

/// <summary>Slow clients, lost instances, and instances that differ.</summary>
public sealed class HubFailureTests
{
    [Fact]
    [Expects(LogEvent.SlowHubClient)]
    [Trait("Group", "waits")]
    public async Task A_slow_client_delays_no_other_and_catches_up_in_order_or_is_closed_at_the_limit()
    {
        await using var mesh = await WebMesh.StartAsync(configure: static (services, _) => services.Configure<ChirpsSignalROptions>(static options => options.ClientBacklogBytes = 100_000));
        await using var slow = await PipeClient.ConnectAsync(mesh.Get<HubLifetimeManager<RoomHub>>(1));
        await using var stuck = await PipeClient.ConnectAsync(mesh.Get<HubLifetimeManager<RoomHub>>(1));
        await using var fast = await ConnectAsync(mesh, 1);

        foreach (var batch in Enumerable.Range(0, 300).Select(static number => $"{number}").Chunk(100))
        {
            await Task.WhenAll(batch.Select(text => mesh.Hub(0).Clients.All.SendAsync(Method, text)));
            Assert.Equal(string.Join(' ', batch), await fast.ReceivedFromAsync(mesh.Hub(0).Clients));
            foreach (var text in batch)
            {
                Assert.Equal(text, (await slow.NextAsync()).GetProperty("arguments")[0].GetString());
            }
        }

        await Expect.Eventually(() => stuck.Connection.ConnectionAborted.IsCancellationRequested, "the stuck client is closed");
        Assert.Equal(1, mesh.CountLogged(1, "Closed the SignalR connection"));
    }

    [Fact]
    [Expects(LogEvent.RejectedByMembers)]
    [Trait("Group", "waits")]
    public async Task A_lost_instance_stalls_no_sender_and_fails_the_calls_to_its_clients()
    {
        await using var mesh = await WebMesh.StartAsync(detectsFailures: true);
        await using var lost = await ConnectAsync(mesh, 2);
        await mesh.Hub(0).Groups.AddToGroupAsync(lost.Id, "room");
        var call = await lost.AskInVainAsync(mesh.Hub(0).Clients);

        mesh.Nodes.Partition(2);

        Assert.True(mesh.Hub(0).Clients.Group("room").SendAsync(Method, "a").IsCompletedSuccessfully);
        Assert.Contains("node-3", (await Assert.ThrowsAsync<IOException>(() => call)).Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<IOException>(() => mesh.Hub(0).Groups.RemoveFromGroupAsync(lost.Id, "room"));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_sender_waits_beyond_the_limit_of_unconfirmed_messages()
    {
        await using var mesh = await WebMesh.StartAsync();
        await using var client = await PipeClient.ConnectAsync(mesh.Get<HubLifetimeManager<RoomHub>>(2));
        await mesh.Hub(2).Groups.AddToGroupAsync(client.Id, "room");
        mesh.Nodes.Partition(2);

        // In two protocols, each message has 3 of the 8 MiB.
        var haveReturned = Enumerable.Range(0, 3).Select(_ => mesh.Hub(0).Clients.Group("room").SendAsync(Method, new string('x', 3 << 19)).IsCompleted);

        Assert.Equal([true, true, false], haveReturned.ToList());
    }

    [Fact]
    public async Task A_connection_is_not_announced_and_a_call_to_it_fails_when_its_instance_restarts()
    {
        await using var mesh = await WebMesh.StartAsync();
        var version = mesh.Get<MeshNode>(2).Interest.Version;
        await using var client = await PipeClient.ConnectAsync(mesh.Get<HubLifetimeManager<RoomHub>>(2));
        var call = mesh.Hub(0).Clients.Client(client.Id).InvokeAsync<int>("ask", default).WaitAsync(Expect.WaitTimeout);
        await client.NextAsync();
        Assert.Equal(version, mesh.Get<MeshNode>(2).Interest.Version);

        await mesh.Nodes.RestartAsync(2);

        await Assert.ThrowsAsync<IOException>(() => call);
    }

    [Fact]
    [Expects(LogEvent.HubProtocolMissing)]
    [Trait("Group", "waits")]
    public async Task A_client_whose_protocol_the_sender_lacks_stays_connected_and_the_loss_is_logged()
    {
        await using var mesh = await WebMesh.StartAsync(configure: static (services, node) =>
            services.Configure<HubOptions>(options => options.SupportedProtocols = node == 0 ? ["json"] : ["json", "messagepack"]));
        await using var client = await ConnectAsync(mesh, 1, usesMessagePack: true);

        await mesh.Hub(0).Clients.All.SendAsync(Method, "a");
        await Assert.ThrowsAsync<IOException>(() => mesh.Hub(0).Clients.Client(client.Id).InvokeAsync<int>("ask", default));

        Assert.Equal("", await client.ReceivedFromAsync(mesh.Hub(2).Clients));
        Assert.Equal(1, mesh.CountLogged(1, "hub protocol messagepack"));
    }

    [Fact]
    public async Task A_result_that_is_too_large_fails_its_call_and_another_application_does_not_find_the_client()
    {
        await using var mesh = await WebMesh.StartAsync(configure: static (services, node) => services
            .Configure<HubOptions>(static options => options.MaximumReceiveMessageSize = null)
            .Configure<ChirpsSignalROptions>(options => options.Application = node == 2 ? "other" : "shop"));
        await using var client = await ConnectAsync(mesh, 1, usesMessagePack: true);
        client.Connection.On("ask", static () => new byte[5 << 20]);

        var large = await Assert.ThrowsAsync<IOException>(() => mesh.Hub(0).Clients.Client(client.Id).InvokeAsync<byte[]>("ask", default));
        var other = await Assert.ThrowsAsync<IOException>(() => mesh.Hub(2).Clients.Client(client.Id).InvokeAsync<byte[]>("ask", default));

        Assert.Contains("Limits:ControlBytes", large.Message, StringComparison.Ordinal);
        Assert.Contains("does not exist", other.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Without_a_node_the_error_names_the_missing_call()
    {
        using var services = new ServiceCollection().AddLogging().AddSignalR().AddChirps().Services.BuildServiceProvider();

        var error = Assert.Throws<InvalidOperationException>(services.GetRequiredService<HubLifetimeManager<RoomHub>>);

        Assert.Contains("Services.AddChirps", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Expects(LogEvent.RejectedByMembers, LogEvent.HubAdditionsLost)]
    [Trait("Group", "waits")]
    public async Task A_removal_from_a_group_reaches_an_instance_that_was_taken_for_dead_and_an_addition_is_reported()
    {
        await using var mesh = await WebMesh.StartAsync(detectsFailures: true);
        await using var client = await PipeClient.ConnectAsync(mesh.Get<HubLifetimeManager<RoomHub>>(2));
        var interest = mesh.Get<MeshNode>(2).Interest;
        await mesh.Hub(2).Groups.AddToGroupAsync(client.Id, "room");
        var withRoom = interest.Count;
        mesh.Nodes.Partition(2);
        await mesh.Nodes.SeenAsync(0, 2, MemberState.Dead);

        await mesh.Hub(0).Groups.AddToGroupAsync(client.Id, "hall");
        await mesh.Hub(0).Groups.RemoveFromGroupAsync(client.Id, "room");
        mesh.Nodes.Heal();

        await Expect.Eventually(() => interest.Count < withRoom, "its instance no longer has a client in the group");
        Assert.Equal(1, mesh.CountLogged(0, "may be missing from those groups"));
    }
}
