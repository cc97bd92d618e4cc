using Chirps.SignalR;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Chirps.Tests.Quic;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static Chirps.Tests.Adapters.HubClient;

namespace Chirps.Tests.Adapters;

/// <summary>Clients that would otherwise miss messages without a sign.</summary>
[Trait("Group", "waits")]
public sealed class HubGapTests
{
    [Fact]
    public async Task A_stopping_instance_closes_a_new_connection()
    {
        await using var mesh = await WebMesh.StartAsync();
        mesh.Get<IHostApplicationLifetime>(1).StopApplication();

        await using var client = await PipeClient.ConnectAsync(mesh.Get<HubLifetimeManager<RoomHub>>(1));

        await Expect.Eventually(() => client.Connection.ConnectionAborted.IsCancellationRequested, "it is closed");
    }

    [Theory]
    [InlineData(false, "With CloseConnectionsAfterGap")]
    [InlineData(true, "Closed the 1 connections")]
    [Expects(LogEvent.RejectedByMembers, LogEvent.HubGap, LogEvent.HubClosedAfterGap)]
    public async Task An_instance_that_has_missed_messages_warns_and_can_close_its_connections(bool closes, string warning)
    {
        await using var mesh = await WebMesh.StartAsync(detectsFailures: true, (services, _) => services.Configure<ChirpsSignalROptions>(options => options.CloseConnectionsAfterGap = closes));
        await using var client = await PipeClient.ConnectAsync(mesh.Get<HubLifetimeManager<RoomHub>>(2));
        mesh.Nodes.Partition(2);
        await mesh.Nodes.SeenAsync(0, 2, MemberState.Dead);

        await mesh.Hub(0).Clients.All.SendAsync(Method, "missed");
        mesh.Nodes.Heal();

        await Expect.Eventually(() => mesh.CountLogged(2, warning) > 0, "it warns");
        await Expect.Eventually(() => client.Connection.ConnectionAborted.IsCancellationRequested == closes, "the connection is as configured");
    }

    [Fact]
    public async Task What_a_worker_sends_before_it_has_joined_arrives_in_order()
    {
        await using var hosts = new MeshHosts();
        var web = (await hosts.StartHostAsync("a", AddHubs)).Services;
        await using var client = await PipeClient.ConnectAsync(web.GetRequiredService<HubLifetimeManager<RoomHub>>());
        var worker = (await hosts.StartHostAsync("b", AddHubs, static options => options.Mesh.Seeds.Nodes = [MeshFixture.ReservedAddress()])).Services;
        var hub = worker.GetRequiredService<IHubContext<RoomHub>>();

        var sending = Task.WhenAll(hub.Clients.All.SendAsync("first"), hub.Clients.Client(client.Id).SendAsync("second"));
        await worker.GetRequiredService<IMesh>().JoinAsync([web.GetRequiredService<IMesh>().Self.Address]);
        await sending;

        Assert.Equal("first", (await client.NextAsync()).GetProperty("target").GetString());
        Assert.Equal("second", (await client.NextAsync()).GetProperty("target").GetString());

        static void AddHubs(IServiceCollection services) => services.AddSignalR().AddChirps();
    }

    [Fact]
    public async Task By_an_option_awaited_sends_wait_for_a_slow_client_of_their_instance()
    {
        await using var mesh = await WebMesh.StartAsync(configure: static (services, _) =>
            services.Configure<ChirpsSignalROptions>(static options => (options.ClientBacklogBytes, options.WaitForSlowClients) = (100_000, true)));
        await using var slow = await PipeClient.ConnectAsync(mesh.Get<HubLifetimeManager<RoomHub>>(0));
        var texts = Enumerable.Range(0, 1000).Select(static number => $"{number}").ToArray();

        var sending = SendAllAsync();

        Assert.False(sending.IsCompleted);
        foreach (var text in texts)
        {
            Assert.Equal(text, (await slow.NextAsync()).GetProperty("arguments")[0].GetString());
        }

        await sending;

        async Task SendAllAsync()
        {
            foreach (var text in texts)
            {
                await mesh.Hub(0).Clients.All.SendAsync(Method, text);
            }
        }
    }

    [Fact]
    public async Task Null_among_users_or_groups_is_skipped()
    {
        await using var mesh = await WebMesh.StartAsync();
        await using var client = await ConnectAsync(mesh, 1, "/room?user=ann");
        await mesh.Hub(1).Groups.AddToGroupAsync(client.Id, "room");

        await mesh.Hub(0).Clients.Users([null!, "ann"]).SendAsync(Method, "user");
        await mesh.Hub(0).Clients.Groups([null!, "room"]).SendAsync(Method, "group");

        Assert.Equal("user group", await client.ReceivedFromAsync(mesh.Hub(0).Clients));
    }
}
