using Chirps.Hosting;
using Chirps.Node;
using Chirps.Tests.Hosting;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.LifeCycle;

/// <summary>A service that was added before <c>AddChirps</c> stops after the node, and sends what it has buffered.</summary>
public sealed class LastMessageTests : IAsyncLifetime
{
    private const int Count = 100;

    private readonly MeshHosts _hosts = new();
    private readonly List<SendOutcome> _outcomes = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Theory]
    [InlineData(HostKind.Plain, false)]
    [InlineData(HostKind.Plain, true)]
    [InlineData(HostKind.Silo, true)]
    [Expects(LogEvent.OutboxLeftAtStop)]
    public async Task Its_messages_are_queued_and_arrive_in_order_after_the_next_start(HostKind kind, bool hasUsedStore)
    {
        var host = _hosts.Build("a", kind, services => AddFirst(services, PublishAllAsync));
        await host.StartAsync();
        if (hasUsedStore)
        {
            await host.Services.GetRequiredService<IMesh>().PublishAsync("others", 0);
        }

        await host.StopAsync();

        Assert.Equal(Enumerable.Repeat(SendOutcome.Queued, Count), _outcomes);
        var next = await RestartAsync();
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        var stored = next.ReplayAsync<int>("orders", new ReplayOptions { Follow = true }, timeout.Token).Take(Count);
        Assert.Equal(Enumerable.Range(0, Count), await stored.Select(static message => message.Value).ToListAsync());
    }

    [Fact]
    [Expects(LogEvent.OutboxLeftAtStop)]
    public async Task Its_durable_send_and_broadcast_arrive_after_the_next_start()
    {
        var host = await _hosts.StartHostAsync("a", services => AddFirst(services, async mesh =>
        {
            await mesh.SendToAsync(mesh.Self.Id, "to a", MessageProfile.Durable, "news");
            await mesh.BroadcastAsync("to all", MessageProfile.Durable, "news");
        }));

        await host.StopAsync();

        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        var received = (await RestartAsync()).SubscribeAsync<string>("news", timeout.Token).Take(2);
        Assert.Equal(["to a", "to all"], await received.Select(static message => message.Value).Order().ToListAsync());
    }

    [Fact]
    public async Task A_temporary_disk_is_reported_with_the_number_of_its_messages()
    {
        using var log = new WarningLog();
        var host = await _hosts.StartHostAsync(
            "a",
            services => AddFirst(services.AddSingleton<ILoggerFactory>(log), PublishAllAsync),
            static options => options.Mesh.Disk = DiskKind.Temporary);

        await host.StopAsync();

        Assert.Single(log.Texts, static text => text.EndsWith($"temporary disk: {Count}", StringComparison.Ordinal));
    }

    /// <summary>Adds a service as an application does before it calls <c>AddChirps</c>.</summary>
    private static void AddFirst(IServiceCollection services, Func<IMesh, Task> flush)
    {
        var afterLateStop = services.Index().Single(static one => !one.Item.IsKeyedService && one.Item.ImplementationType == typeof(LateNodeStop)).Index + 1;
        services.Insert(afterLateStop, ServiceDescriptor.Singleton<IHostedService>(provider => new Buffer(provider, flush)));
    }

    private async Task PublishAllAsync(IMesh mesh)
    {
        foreach (var number in Enumerable.Range(0, Count))
        {
            _outcomes.Add((await mesh.PublishAsync("orders", number, new SendOptions(OrderingKey: "ann"))).Outcome);
        }
    }

    private async Task<IMesh> RestartAsync()
    {
        var host = await _hosts.StartHostAsync("a", configure: static options => options.Mesh.Seeds.Nodes = []);
        return host.Services.GetRequiredService<IMesh>();
    }

    private sealed class Buffer(IServiceProvider services, Func<IMesh, Task> flush) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => flush(services.GetRequiredService<IMesh>());
    }
}
