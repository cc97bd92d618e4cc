using System.Collections.Concurrent;
using Chirps.Consensus;
using Chirps.DistributedLock;
using Chirps.Hosting;
using Chirps.Iggy.Backend;
using Chirps.Node;
using Chirps.Tests.Fakes;
using Chirps.Tests.Hosting;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Medallion.Threading;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.LifeCycle;

/// <summary>The stop has the same phases whatever the order of the services, and also while the web server waits for a response.</summary>
[Trait("Group", "waits")]
public sealed class StopOrderTests : IAsyncLifetime
{
    private const int Messages = 10;

    private static readonly string[] _orders = ["node locks class", "node class locks", "locks node class", "locks class node", "class node locks", "class locks node"];

    private readonly MeshHosts _hosts = new();
    private readonly WarningWatch _warnings = new();
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-stop-").FullName;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _hosts.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Expects(LogEvent.StopOverdue)]
    public Task In_every_order_accepted_messages_can_take_locks_and_the_node_leaves(bool hasOpenResponse)
        => Task.WhenAll(_orders.Select(order => Task.Run(() => StopsAsync(order, hasOpenResponse))));

    [Fact]
    [Expects(LogEvent.StoreOnTemporaryDisk, LogEvent.StoreLostAtStop)]
    public async Task A_temporary_store_moves_while_the_web_server_still_waits()
    {
        var server = new Gate();
        var first = await _hosts.StartHostAsync("a", services => services.AddSingleton<IHostedService>(new App.Service(stop: server.PassAsync)).Configure<HostOptions>(NoLimit), Temporary);
        Assert.Equal(SendOutcome.Persisted, (await first.Services.GetRequiredService<IMesh>().PublishAsync("orders", 7)).Outcome);
        var second = await _hosts.StartHostAsync("b", configure: Temporary);
        var link = second.Services.GetRequiredService<IggyBackendFactory>().Backend!.Link;
        await MeshFixture.Eventually("b uses the store of a", () => link.IsConnected);

        var stopping = first.StopAsync();
        await MeshFixture.Eventually("b has the store", () => link.IsConnected && link.Host.ToString() == "b");
        server.Open();
        await stopping;

        Assert.Equal(7, (await second.Services.GetRequiredService<IMesh>().ReplayAsync<int>("orders").SingleAsync()).Value);

        static void Temporary(MeshOptions options) => options.Mesh.Disk = DiskKind.Temporary;
        static void NoLimit(HostOptions options) => options.ShutdownTimeout = Timeout.InfiniteTimeSpan;
    }

    [Fact]
    [Expects(LogEvent.LeaseLeftToExpire)]
    public async Task A_lease_whose_work_outlasts_the_stop_is_canceled_and_not_released()
    {
        var voter = await _hosts.StartHostAsync("a", AddLeases);
        var app = new App(_hosts, "b", HostKind.Plain, AddLeases);
        await app.StartAsync();
        var lease = await app.Host.Services.GetRequiredService<ILeases>().WithLeaseTime(TimeSpan.FromMinutes(5)).AcquireAsync("work");

        await app.StopLateAsync();

        Assert.True(lease.Lost.IsCancellationRequested);
        Assert.Null(await voter.Services.GetRequiredService<ILeases>().TryAcquireAsync("work"));

        static void AddLeases(IServiceCollection services) => services.AddChirpsConsensus(static options => (options.Voters, options.LeaseTime) = (["a"], TimeSpan.FromSeconds(10)));
    }

    [Fact]
    public async Task A_stopping_node_waits_for_messages_that_their_senders_have_not_awaited()
    {
        var sender = await _hosts.StartHostAsync("a");
        var meshes = await _hosts.StartAsync("b");
        using var subscription = meshes[1].Subscribe<byte[]>("evictions", static (_, _, _) => default);
        await subscription.Announced;

        var receipts = Enumerable.Range(0, 20).Select(_ => meshes[0].EmitAsync(new byte[1 << 20], MessageProfile.Control, "evictions").AsTask()).ToArray();
        await sender.StopAsync();

        Assert.All(await Task.WhenAll(receipts), static receipt => Assert.Equal(1, receipt.Accepted));
    }

    [Fact]
    [Expects(LogEvent.StopOverdue)]
    public async Task A_silo_stops_while_the_web_server_still_waits()
    {
        var server = new Gate();
        var host = _hosts.Build("a", HostKind.Silo, services => services.AddSingleton<IHostedService>(new App.Service(stop: _ => server.PassAsync(CancellationToken.None)))
            .Configure<HostOptions>(static options => options.ShutdownTimeout = TimeSpan.FromSeconds(50)));
        await host.StartAsync();

        var stopping = host.StopAsync();
        await host.Services.GetRequiredService<Orleans.Runtime.Silo>().SiloTerminated.WaitAsync(MeshFixture.WaitTimeout);
        server.Open();
        await stopping;

        Assert.Equal(MemberState.Left, host.Services.GetRequiredService<IMesh>().Self.State);
    }

    [Fact]
    [Expects(LogEvent.StopOverdue, LogEvent.MessagesAbandoned)]
    public async Task A_delegate_gets_a_moment_when_the_web_server_has_used_up_the_time_for_work()
    {
        var (server, work, canceledAt) = (new Gate(), new Gate(), new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously));
        var host = await _hosts.StartHostAsync("a", services => services.AddSingleton<IHostedService>(new App.Service(stop: _ => server.PassAsync(CancellationToken.None)))
            .Configure<HostOptions>(static options => options.ShutdownTimeout = TimeSpan.FromSeconds(20)));
        var mesh = host.Services.GetRequiredService<IMesh>();
        using var subscription = mesh.Subscribe<int>("news", async (_, _, stop) =>
        {
            stop.Register(() => canceledAt.SetResult(Environment.TickCount64));
            await work.PassAsync(stop);
        });
        await mesh.SendToAsync(mesh.Self.Id, 1, MessageProfile.Control, "news");
        await work.ReachedAsync();

        var (began, stopping) = (Environment.TickCount64, host.StopAsync());
        var milliseconds = await canceledAt.Task.WaitAsync(MeshFixture.WaitTimeout) - began;
        server.Open();
        await stopping;

        Assert.InRange(milliseconds, 16_300, long.MaxValue);
    }

    private async Task StopsAsync(string order, bool hasOpenResponse)
    {
        var (work, server) = (new Work(), new Gate());
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        var options = new MeshOptions { Mesh = { NodeId = "a", ListenAddress = "127.0.0.1:0", DataDirectory = Path.Combine(_directory, order) } };
        options.Backends.Iggy.Host = false;
        foreach (var call in order.Split(' '))
        {
            // The work continues at the last moment: just before the first service stops that waits for it.
            _ = call switch
            {
                "locks" => builder.Services.AddChirpsDistributedLocks().AddChirpsConsensus(static options => options.LeaseTime = TimeSpan.FromSeconds(10)),
                "node" => builder.Services.AddChirps(options).AddSingleton<IHostedService>(new App.Service(stop: work.ContinueAsync)),
                _ => builder.Services.AddSubscriber<int, LockingHandler>("orders").AddSingleton<IHostedService>(new App.Service(stop: work.ContinueAsync)),
            };
        }

        builder.Services.AddSingleton(work).Configure<HostOptions>(static options => options.ShutdownTimeout = TimeSpan.FromSeconds(20));
        builder.Services.AddSingleton<IHostedService>(new App.Service(stop: hasOpenResponse ? WaitForResponseAsync : null));
        using var log = new WarningLog();
        _warnings.Watch(builder.Services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(log)));
        using var host = builder.Build();
        await host.StartAsync();
        var mesh = host.Services.GetRequiredService<IMesh>();
        await (await host.Services.GetRequiredService<IDistributedLockProvider>().AcquireLockAsync("founds the voters")).DisposeAsync();
        await Task.WhenAll(Enumerable.Range(0, Messages).Select(number => mesh.SendToAsync(mesh.Self.Id, number, MessageProfile.Control, "orders").AsTask()));

        var stopping = host.StopAsync();
        await MeshFixture.Eventually($"the node has left with the order {order}", () => mesh.Self.State == MemberState.Left);
        server.Open();
        await stopping;

        Assert.Equal((order, Messages), (order, work.Handled.Count));
        await MeshFixture.Eventually("only a late stop is logged", () => log.Count(LogEvent.StopOverdue) == (hasOpenResponse ? 1 : 0));

        async Task WaitForResponseAsync(CancellationToken cancellationToken)
        {
            await work.ContinueAsync(cancellationToken);
            await server.PassAsync(CancellationToken.None);
        }
    }

    private sealed class Work
    {
        public Gate Gate { get; } = new();

        public ConcurrentQueue<int> Handled { get; } = new();

        public Task ContinueAsync(CancellationToken cancellationToken)
        {
            Gate.Open();
            return Task.CompletedTask;
        }
    }

    private sealed class LockingHandler(Work work, IDistributedLockProvider locks) : IMeshHandler<int>
    {
        public async ValueTask HandleAsync(int value, MeshMessage<int> message, CancellationToken cancellationToken)
        {
            await work.Gate.PassAsync(cancellationToken);
            await using var held = await locks.AcquireLockAsync("orders", cancellationToken: cancellationToken);
            work.Handled.Enqueue(value);
        }
    }
}
