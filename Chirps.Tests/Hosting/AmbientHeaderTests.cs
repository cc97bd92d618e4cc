using System.Threading.Channels;
using Chirps.FusionCache;
using Chirps.Hosting;
using Chirps.SignalR;
using Chirps.Tests.Node;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using ZiggyCreatures.Caching.Fusion;

namespace Chirps.Tests.Hosting;

public sealed class AmbientHeaderTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();
    private readonly AsyncLocal<string?> _tenant = new();
    private readonly Channel<MessageHeaders> _received = Channel.CreateUnbounded<MessageHeaders>();
    private int _calls;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Theory]
    [InlineData("send")]
    [InlineData("broadcast")]
    [InlineData("durable broadcast")]
    [InlineData("emit")]
    [InlineData("publish")]
    [InlineData("request")]
    [InlineData("any")]
    [InlineData("all")]
    public async Task A_send_gets_the_headers_of_its_call_and_its_own_headers_win(string kind)
    {
        var services = await StartAsync("a");
        var (sender, receiver) = (services.GetRequiredService<IMesh>(), (await StartAsync("b")).GetRequiredService<IMesh>());
        await MeshFixture.Eventually("a knows b", () => sender.Members.Count(static member => member.State == MemberState.Alive) == 2);
        await using var consumer = kind == "publish" ? receiver.Consume<string>("orders", "billing", RecordAsync) : null;
        await using var subscriber = receiver.Subscribe<string>("prices", RecordAsync);
        await using var responder = receiver.Respond<string, string>("quotes", async (text, message, stop) =>
        {
            await RecordAsync(text, message, stop);
            return text;
        });
        await Task.WhenAll(subscriber.Announced, responder.Announced);
        var options = new SendOptions { Headers = new() { ["user"] = "given" } };
        var asking = new MeshRequestOptions { Headers = options.Headers, Deadline = MeshFixture.WaitTimeout };

        _tenant.Value = "ada";
        var answers = kind == "all" ? sender.RequestAllAsync<string, string>("quotes", "tea", asking) : null;
        var sending = kind switch
        {
            "send" => sender.SendToAsync(receiver.Self.Id, "tea", MessageProfile.Control, "prices", options).AsTask(),
            "broadcast" => sender.BroadcastAsync("tea", MessageProfile.Control, "prices", options).AsTask(),
            "durable broadcast" => sender.BroadcastAsync("tea", MessageProfile.Durable, "prices", options).AsTask(),
            "emit" => sender.EmitAsync("tea", MessageProfile.Control, "prices", options).AsTask(),
            "publish" => sender.PublishAsync("orders", "tea", options).AsTask(),
            "request" => sender.RequestAsync<string, string>(receiver.Self.Id, "tea", "quotes", asking),
            "any" => sender.RequestAnyAsync<string, string>("quotes", "tea", asking),
            _ => Task.CompletedTask,
        };
        _tenant.Value = "bob";
        await (answers?.ToListAsync().AsTask() ?? sending);

        Assert.Equal(new MessageHeaders { ["tenant"] = "ada", ["user"] = "given" }, await NextAsync());
        Assert.Equal(1, _calls);
    }

    [Fact]
    public async Task A_send_without_options_gets_the_headers_only_while_the_callback_returns_some()
    {
        var mesh = (await StartAsync("a")).GetRequiredService<IMesh>();
        await using var subscriber = mesh.Subscribe<string>("prices", RecordAsync);

        await mesh.SendToAsync(mesh.Self.Id, "tea", MessageProfile.Control, "prices");
        _tenant.Value = "ada";
        await mesh.SendToAsync(mesh.Self.Id, "tea", MessageProfile.Control, "prices");

        Assert.Empty(await NextAsync());
        Assert.Equal(new MessageHeaders { ["tenant"] = "ada", ["user"] = "ambient" }, await NextAsync());
    }

    [Fact]
    public async Task The_adapters_do_not_call_the_callback()
    {
        var services = await StartAsync("a", static services =>
        {
            services.AddFusionCache().WithChirpsBackplane();
            services.AddSignalR().AddChirps();
        });

        await services.GetRequiredService<IFusionCache>().RemoveAsync("tea", static options => options.AllowBackgroundBackplaneOperations = false);
        await services.GetRequiredService<IHubContext<Prices>>().Clients.Group("tea").SendAsync("changed");

        Assert.Equal(0, _calls);
    }

    [Fact]
    public void A_second_callback_is_refused()
    {
        var services = new ServiceCollection().AddMeshHeaders(CurrentHeaders);

        Assert.Throws<InvalidOperationException>(() => services.AddMeshHeaders(CurrentHeaders));
    }

    private async Task<IServiceProvider> StartAsync(string name, Action<IServiceCollection>? add = null)
    {
        var host = await _hosts.StartHostAsync(name, services =>
        {
            services.AddMeshHeaders(CurrentHeaders);
            add?.Invoke(services);
        });
        return host.Services;
    }

    private MessageHeaders? CurrentHeaders()
    {
        Interlocked.Increment(ref _calls);
        return _tenant.Value is { } tenant ? new() { ["tenant"] = tenant, ["user"] = "ambient" } : null;
    }

    private ValueTask RecordAsync(string text, MeshMessage<string> message, CancellationToken cancellationToken) => _received.Writer.WriteAsync(message.Headers, cancellationToken);

    private Task<MessageHeaders> NextAsync() => _received.Reader.ReadAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);

    private sealed class Prices : Hub;
}
