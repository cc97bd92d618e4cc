using Chirps.Iggy.Durable;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Chirps.Tests.Postgres;
using DemoTools;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Timed;

/// <summary>Delayed messages while their store stops or is away.</summary>
[Trait("Group", "waits")]
public sealed class DelayedStoreTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task A_message_survives_the_stop_of_all_nodes_although_no_program_delays_another_one()
    {
        var first = await _hosts.StartHostAsync("a");
        await first.Services.GetRequiredService<IMesh>().PublishAtAsync("reminders", 7, DateTimeOffset.UtcNow.AddMinutes(2));
        await first.StopAsync();
        await ((IAsyncDisposable)first).DisposeAsync();

        // A larger step would give the node a certificate that is not valid yet.
        var later = new ShiftedClock { Shift = TimeSpan.FromMinutes(3) };
        await using var others = new MeshHosts();

        var second = await others.StartHostAsync(
            "a", services => services.AddSingleton<TimeProvider>(later), options => options.Mesh.DataDirectory = _hosts.DataDirectory);

        var channels = second.Services.GetRequiredService<IDurableChannels>();
        await MeshFixture.Eventually("the store runs", () => channels.Status.IsConnected);
        await MeshFixture.Eventually("the channel exists", async () => await channels.FindAsync("reminders") is not null);
        Assert.Equal(7, Assert.Single(await second.Services.GetRequiredService<IMesh>().FirstStoredAsync<int>("reminders", 1)).Value);
    }

    [Fact]
    [Expects(LogEvent.ServerConnectFailed, LogEvent.NoDurableServer)]
    public async Task A_call_throws_and_queues_nothing_while_the_store_is_away()
    {
        var host = await _hosts.StartHostAsync("a", configure: static options => options.Backends.Iggy.Url = $"iggy://iggy:iggy@127.0.0.1:{FreePort.Take()}");
        var options = new SendOptions(Deadline: TimeSpan.FromMilliseconds(200));

        var failure = await Assert.ThrowsAsync<ChannelException>(
            () => host.Services.GetRequiredService<IMesh>().PublishAtAsync("reminders", 7, DateTimeOffset.UtcNow, options));

        Assert.StartsWith("it was not stored", failure.Message, StringComparison.Ordinal);
        Assert.Equal(0, host.Services.GetRequiredService<IDurableChannels>().Status.Outbox.Messages);
    }
}
