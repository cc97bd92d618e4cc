using Chirps.Iggy.Durable;
using Chirps.Tests.Fakes;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Hosting;

/// <summary>The server of durable messages and its files are only created when a program uses durable messages.</summary>
public sealed class FirstDurableMessageTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();
    private readonly WarningLog _warnings = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [Expects("message_drops:no_subscriber")]
    public async Task The_first_durable_message_of_any_node_starts_the_server_and_reaches_subscribers_from_before(int sender)
    {
        var nodes = new[] { await StartAsync("a"), await StartAsync("b") };
        var meshes = nodes.Select(static node => node.GetRequiredService<IMesh>()).ToArray();
        await MeshFixture.Eventually("they know each other", () => meshes.All(static mesh => mesh.Members.Count == 2));
        var received = new TaskCompletionSource<string>();
        using var subscription = meshes[1 - sender].Subscribe<string>("news", (text, _, _) =>
        {
            received.TrySetResult(text);
            return default;
        });
        await meshes[0].BroadcastAsync("hello", MessageProfile.Control, "others");
        Assert.Empty(await nodes[0].GetRequiredService<IDurableChannels>().ListAsync());
        Assert.True(nodes[0].GetRequiredService<IDurableChannels>().Status.IsReady);
        Assert.Empty(Stored());

        var receipt = await meshes[sender].SendToAsync(meshes[1 - sender].Self.Id, "first", MessageProfile.Durable, "news");

        Assert.Equal(SendOutcome.Persisted, receipt.Outcome);
        Assert.Equal("first", await received.Task.WaitAsync(MeshFixture.WaitTimeout));
        Assert.Equal(["iggy", "outbox"], Stored());
        Assert.Equal((0, 0, 0), (_warnings.Count(LogEvent.ServerConnectionLost), _warnings.Count(LogEvent.ServerConnectFailed), _warnings.Count(LogEvent.NoDurableServer)));
    }

    [Fact]
    public async Task A_node_with_stored_messages_hosts_them_after_a_restart_and_the_others_find_them()
    {
        var first = await _hosts.StartHostAsync("a");
        await using (var stored = first.Services.GetRequiredService<IMesh>().Consume<int>("jobs", "workers", static (_, _, _) => default))
        {
            Assert.Equal(SendOutcome.Persisted, (await first.Services.GetRequiredService<IMesh>().PublishAsync("jobs", 1)).Outcome);
        }

        await first.StopAsync();
        var again = (await _hosts.StartHostAsync("a", configure: static options => options.Mesh.Seeds.Nodes = [])).Services;
        await MeshFixture.Eventually("its server is there", () => again.GetRequiredService<IDurableChannels>().Status.IsConnected);

        Assert.Equal(1ul, (await again.GetRequiredService<IDurableChannels>().FindAsync("jobs"))!.Messages);
    }

    private async Task<IServiceProvider> StartAsync(string name)
        => (await _hosts.StartHostAsync(name, services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(_warnings)))).Services;

    private IEnumerable<string> Stored() => Directory.GetDirectories(_hosts.DataDirectory).Select(static path => Path.GetFileName(path)!).Where(static name => name is "iggy" or "outbox").Order();
}
