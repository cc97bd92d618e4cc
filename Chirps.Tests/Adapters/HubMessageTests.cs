using Chirps.Node;
using Chirps.Tests.Quic;
using Microsoft.AspNetCore.SignalR;
using static Chirps.Tests.Adapters.HubClient;

namespace Chirps.Tests.Adapters;

/// <summary>The first instance sends. Each instance has one client; that of the third uses MessagePack, and has the same user as the first.</summary>
public sealed class HubMessageTests(WebMesh mesh) : IClassFixture<WebMesh>, IAsyncLifetime
{
    private readonly string _group = Guid.NewGuid().ToString();
    private HubClient[] _clients = [];

    private IHubClients Sender => mesh.Hub(0).Clients;

    private IGroupManager Groups => mesh.Hub(0).Groups;

    public async Task InitializeAsync()
        => _clients = await Task.WhenAll(ConnectAsync(mesh, 0, "/room?user=ann"), ConnectAsync(mesh, 1, "/room?user=Ann"), ConnectAsync(mesh, 2, "/room?user=ann", usesMessagePack: true));

    public Task DisposeAsync() => Task.WhenAll(_clients.Select(static client => client.DisposeAsync().AsTask()));

    [Fact]
    public async Task A_message_to_all_reaches_each_client_once_unless_it_is_excluded()
    {
        await Sender.All.SendAsync(Method, "a");
        await Sender.AllExcept(_clients[0].Id, _clients[1].Id).SendAsync(Method, "b");

        Assert.Equal("a|a|a b", await ReceivedAsync());
    }

    [Fact]
    public async Task A_message_to_connections_reaches_only_those()
    {
        await Sender.Client(_clients[1].Id).SendAsync(Method, "a");
        await Sender.Clients(_clients[0].Id, _clients[2].Id, _clients[2].Id, "unknown").SendAsync(Method, "b");

        Assert.Equal("b|a|b", await ReceivedAsync());
    }

    [Fact]
    public async Task A_message_to_a_user_reaches_all_its_connections()
    {
        await (await ConnectAsync(mesh, 2, "/room?user=ann")).DisposeAsync();

        await Sender.User("ann").SendAsync(Method, "a");
        await Sender.Users("Ann", "Ann", "unknown").SendAsync(Method, "b");

        Assert.Equal("a|b|a", await ReceivedAsync());
    }

    [Fact]
    public async Task A_message_to_a_group_reaches_its_present_members_in_their_protocols()
    {
        await Task.WhenAll(_clients.Concat(_clients).Select(client => Groups.AddToGroupAsync(client.Id, _group)));

        await Sender.Group(_group).SendAsync(Method, "a");
        await Sender.GroupExcept(_group, _clients[0].Id, _clients[2].Id).SendAsync(Method, "b");
        await Groups.RemoveFromGroupAsync(_clients[0].Id, _group);
        await Groups.RemoveFromGroupAsync(_clients[1].Id, _group);
        await Sender.Groups(_group, "empty").SendAsync(Method, "c");

        Assert.Equal("a|a b|a c", await ReceivedAsync());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task After_a_join_has_returned_a_message_of_another_instance_arrives(int caller)
    {
        for (var number = 0; number < 50; number++)
        {
            await mesh.Hub(caller).Groups.AddToGroupAsync(_clients[1].Id, $"{_group}{number}");
            await Sender.Group($"{_group}{number}").SendAsync(Method, $"{number}");
        }

        Assert.Equal(string.Join(' ', Enumerable.Range(0, 50)), await _clients[1].ReceivedFromAsync(Sender));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task Messages_keep_their_order_across_groups_users_and_connections(int node)
    {
        await Groups.AddToGroupAsync(_clients[node].Id, _group);
        IClientProxy[] ways = [Sender.Group(_group), Sender.Client(_clients[node].Id), Sender.User("ann"), Sender.All];
        string[] texts = [.. Enumerable.Range(0, 1000).Select(static number => $"{number:D500}")];

        await Task.WhenAll(texts.Select((text, index) => ways[index % ways.Length].SendAsync(Method, text)));

        Assert.Equal(string.Join(' ', texts), await _clients[node].ReceivedFromAsync(Sender));
        await ReceivedAsync(); // so that none reaches the clients of the next test
    }

    [Fact]
    public async Task A_group_can_have_any_name()
    {
        string[] joined = ["", "*", "a.>", "..", "\ud800", new string('é', 10_000)];
        string[] others = [" ", "a", "a.b", "\ud801", new string('é', 10_001)];
        await Task.WhenAll(joined.Select(name => Groups.AddToGroupAsync(_clients[1].Id, name)));

        await Sender.Groups(joined).SendAsync(Method, "a");
        await Sender.Groups(others).SendAsync(Method, "b");

        Assert.Equal("|a a a a a a|", await ReceivedAsync());
    }

    [Fact]
    public async Task Changing_the_groups_of_an_unknown_connection_or_leaving_an_unknown_group_does_nothing()
    {
        await Groups.AddToGroupAsync("unknown", _group);
        await Groups.RemoveFromGroupAsync("unknown", _group);
        await Groups.RemoveFromGroupAsync(_clients[1].Id, _group);
        await Sender.Group(_group).SendAsync(Method, "a");

        Assert.Equal("||", await ReceivedAsync());
    }

    [Fact]
    public async Task A_group_is_sent_only_to_instances_with_a_member_until_the_last_one_disconnects()
    {
        var topic = new SignalR.Remote.HubTopics(null, typeof(RoomHub)).Of(SignalR.Remote.FrameKind.ToGroup, _group);
        bool Reaches(int node) => mesh.Get<MeshNode>(0).EmitsTo(mesh.Get<MeshNode>(node).Membership.Self.Id, topic);

        await Groups.AddToGroupAsync(_clients[1].Id, _group);

        Assert.True(Reaches(1));
        await Expect.Eventually(() => !Reaches(2), "the third instance is skipped");
        await _clients[1].DisposeAsync();
        await Expect.Eventually(() => !Reaches(1), "the group is withdrawn");
    }

    [Fact]
    public async Task Once_a_connection_is_found_its_messages_go_only_to_its_instance()
    {
        await Groups.AddToGroupAsync(_clients[1].Id, _group);
        await Groups.AddToGroupAsync(_clients[2].Id, _group);
        var before = mesh.HubSubscription(2).Received;

        await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => Sender.Client(_clients[1].Id).SendAsync(Method, "a")));
        await ReceivedAsync();

        Assert.InRange(mesh.HubSubscription(2).Received - before, 0, 99);
    }

    [Fact]
    public async Task Hubs_do_not_share_messages()
    {
        await using var other = await ConnectAsync(mesh, 1, "/other?user=ann");

        await Sender.All.SendAsync(Method, "a");
        await Sender.User("ann").SendAsync(Method, "b");

        Assert.Equal("a b|a|a b", await ReceivedAsync());
        Assert.Equal("", await other.ReceivedFromAsync(mesh.Get<IHubContext<OtherHub>>(0).Clients));
    }

    [Fact]
    public async Task A_send_that_is_too_large_or_canceled_throws_and_reaches_no_client()
    {
        await Assert.ThrowsAsync<MeshSendException>(() => Sender.All.SendAsync(Method, new string('x', 3 << 20)));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Sender.All.SendAsync(Method, "a", new CancellationToken(canceled: true)));

        Assert.Equal("||", await ReceivedAsync());
    }

    [Fact]
    [Expects(LogEvent.HubFrameUnreadable)]
    public async Task Bytes_that_are_not_a_frame_are_logged_once_and_disturb_no_client()
    {
        byte[][] invalid = [[], [200], [1, 0], [1, 255, 255, 255, 255], [1, .. new byte[12], 255, 255, 255, 127]];

        await Task.WhenAll(invalid.Select(bytes => mesh.Nodes[0].EmitAsync(bytes, MessageProfile.Control, mesh.HubSubscription(0).Topic).AsTask()));

        Assert.Equal("||", await ReceivedAsync());
        Assert.Equal(1, mesh.CountLogged(1, "cannot read"));
    }

    private async Task<string> ReceivedAsync() => string.Join('|', await Task.WhenAll(_clients.Select(client => client.ReceivedFromAsync(Sender))));
}
