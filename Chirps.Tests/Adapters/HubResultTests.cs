using Chirps.Tests.Quic;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace Chirps.Tests.Adapters;

/// <summary>The first instance asks a client for a result.</summary>
public sealed class HubResultTests(WebMesh mesh) : IClassFixture<WebMesh>
{
    public static TheoryData<int, bool> Clients => new() { { 0, false }, { 1, false }, { 1, true } };

    private IHubClients Caller => mesh.Hub(0).Clients;

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task Concurrent_callers_on_all_instances_each_get_their_result(int node, bool usesMessagePack)
    {
        await using var client = await HubClient.ConnectAsync(mesh, node, usesMessagePack: usesMessagePack);
        client.Connection.On("spell", static (int number) => number == 0 ? null : $"{number}");

        var results = await Task.WhenAll(Enumerable.Range(0, 6).Select(number => mesh.Hub(number % 3).Clients.Client(client.Id).InvokeAsync<string?>("spell", number, default)));

        Assert.Equal<string?>([null, "1", "2", "3", "4", "5"], results.AsEnumerable());
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task An_exception_of_the_client_or_a_result_of_the_wrong_type_reaches_the_caller(int node, bool usesMessagePack)
    {
        await using var client = await HubClient.ConnectAsync(mesh, node, usesMessagePack: usesMessagePack);
        client.Connection.On("ask", static (bool fails) => fails ? throw new InvalidOperationException("no tea") : "text");

        var thrown = await Assert.ThrowsAsync<HubException>(() => Caller.Client(client.Id).InvokeAsync<int>("ask", true, default));
        var wrong = await Assert.ThrowsAsync<HubException>(() => Caller.Client(client.Id).InvokeAsync<int>("ask", false, default));

        Assert.Equal("no tea", thrown.Message);
        Assert.Contains("Int32", wrong.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_call_fails_when_its_client_disconnects(int node)
    {
        await using var client = await HubClient.ConnectAsync(mesh, node);
        var call = await client.AskInVainAsync(Caller);

        await client.Connection.StopAsync();

        Assert.Equal($"Connection '{client.Id}' disconnected.", (await Assert.ThrowsAsync<IOException>(() => call)).Message);
    }

    [Fact]
    public async Task A_call_to_an_unknown_connection_fails()
        => Assert.Equal("Connection 'x' does not exist.", (await Assert.ThrowsAsync<IOException>(() => Caller.Client("x").InvokeAsync<int>("ask", default))).Message);

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Another_connection_cannot_answer_a_call_and_a_canceled_call_is_forgotten(int node)
    {
        var manager = mesh.Get<HubLifetimeManager<RoomHub>>(node);
        await using var client = await PipeClient.ConnectAsync(manager);
        using var cancel = new CancellationTokenSource();
        var call = Caller.Client(client.Id).InvokeAsync<int>("ask", cancel.Token);
        var id = (await client.NextAsync()).GetProperty("invocationId").GetString()!;

        await Assert.ThrowsAsync<InvalidOperationException>(() => manager.SetConnectionResultAsync("other", CompletionMessage.WithResult(id, 1)));
        await cancel.CancelAsync();

        await Assert.ThrowsAsync<HubException>(() => call);
        await Expect.Eventually(() => !manager.TryGetReturnType(id, out _), "the client's instance forgets the call");
        await manager.SetConnectionResultAsync(client.Id, CompletionMessage.WithResult(id, 1));
    }
}
