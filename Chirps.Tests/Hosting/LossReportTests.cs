using System.Diagnostics.Metrics;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Hosting;

/// <summary>What a node discards is counted, and named in a warning with its number.</summary>
public sealed class LossReportTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();
    private readonly RecordingLogger _log = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.SubscriptionDropped, "message_drops:subscriber_full")]
    public async Task A_full_subscription_is_told_of_emitted_messages_that_another_one_has_accepted()
    {
        var host = await StartAsync();
        var mesh = host.Services.GetRequiredService<IMesh>();
        var (isHandling, missedFrom, othersTold) = (new TaskCompletionSource(), new TaskCompletionSource<NodeId>(), false);
        using var quick = mesh.Subscribe<int>("prices", static (_, _, _) => default, new() { OnMissed = _ => othersTold = true });
        using var slow = mesh.Subscribe<int>("prices", (_, _, stop) => Hang(isHandling, stop), new() { Capacity = 1, OnMissed = sender => missedFrom.TrySetResult(sender) });
        (await mesh.EmitAsync(0, MessageProfile.Control, "prices")).EnsureAccepted();
        await isHandling.Task.WaitAsync(MeshFixture.WaitTimeout);

        for (var number = 1; number <= 10; number++)
        {
            (await mesh.EmitAsync(number, MessageProfile.Control, "prices")).EnsureAccepted();
        }

        Assert.Equal(mesh.Self.Id, await missedFrom.Task.WaitAsync(MeshFixture.WaitTimeout));
        Assert.Equal((false, 9), (othersTold, CountOf(host, "subscriber_full")));
        await MeshFixture.Eventually("it is logged", () => Warnings("A subscription to prices dropped").Any());
    }

    [Fact]
    [Expects(LogEvent.WatcherMissed)]
    public async Task A_watcher_that_does_not_read_is_reported_when_the_node_stops_at_the_latest()
    {
        var host = await StartAsync(static options => options.State.Feed = 16);
        var node = host.Services.GetRequiredService<MeshNode>();
        using var feed = node.WatchState("k");

        for (var number = 0; number < 20; number++)
        {
            await node.SetStateAsync($"k{number}", "v"u8.ToArray());
        }

        Assert.InRange(CountOf(host, "watcher_full"), 4, long.MaxValue);
        await host.StopAsync();
        Assert.NotEmpty(Warnings("A watcher of key-values missed"));
    }

    [Fact]
    [Expects(LogEvent.MessagesAbandoned)]
    public async Task A_delegate_that_the_stop_cancels_reports_its_waiting_messages()
    {
        var host = await StartAsync();
        var (mesh, isHandling) = (host.Services.GetRequiredService<IMesh>(), new TaskCompletionSource());
        _ = mesh.Subscribe<int>("orders", (_, _, stop) => Hang(isHandling, stop));
        await SendThreeAsync(mesh);
        await isHandling.Task.WaitAsync(MeshFixture.WaitTimeout);

        await host.StopAsync(new CancellationToken(canceled: true));

        Assert.Single(Warnings("The host stops before its subscriber has handled 3 messages of topic orders"));
        Assert.Equal((3, 0), (CountOf(host, "stopped"), CountOf(host, "unsubscribed")));
    }

    [Fact]
    [Expects(LogEvent.MessagesAbandoned, "Microsoft.Extensions.Hosting")]
    public async Task A_start_that_fails_reports_the_messages_that_waited_for_a_class()
    {
        var migration = new LifeCycle.App.Service(start: static _ => throw new InvalidOperationException("the migration has failed"));
        var host = _hosts.Build(
            "a",
            HostKind.Plain,
            services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(_log)).AddSingleton<IHostedService>(migration).AddSubscriber<int, Unreached>("orders"));
        await SendThreeAsync(host.Services.GetRequiredService<IMesh>());

        await Assert.ThrowsAsync<InvalidOperationException>(() => host.RunAsync());

        Assert.Single(Warnings("The host stops before its subscriber has handled 3 messages of topic orders"));
    }

    [Fact]
    public async Task A_subscription_that_is_disposed_reports_its_unhandled_Control_messages()
    {
        var host = await StartAsync();
        var (mesh, isHandling) = (host.Services.GetRequiredService<IMesh>(), new TaskCompletionSource());
        var subscription = mesh.Subscribe<int>("orders", (_, _, stop) => Hang(isHandling, stop));
        await SendThreeAsync(mesh);
        await mesh.SendToAsync(mesh.Self.Id, 3, MessageProfile.Ephemeral, "orders");
        await isHandling.Task.WaitAsync(MeshFixture.WaitTimeout);

        subscription.Dispose();
        await subscription.DisposeAsync();

        Assert.Equal(3, CountOf(host, "unsubscribed"));
        await MeshFixture.Eventually("it is logged", () => Warnings("A subscription to orders was ended").Any());
    }

    [Fact]
    public async Task A_loop_that_is_left_reports_its_waiting_messages()
    {
        var host = await StartAsync();
        var mesh = host.Services.GetRequiredService<IMesh>();
        var loop = mesh.SubscribeAsync<int>("orders").GetAsyncEnumerator();
        var first = loop.MoveNextAsync();
        await SendThreeAsync(mesh);
        Assert.True(await first);

        await loop.DisposeAsync();

        Assert.Equal(2, CountOf(host, "unsubscribed"));
    }

    [Fact]
    public void Each_subject_is_logged_once_a_minute_with_all_its_losses()
    {
        using var services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        using var metrics = new MeshMetrics(services.GetRequiredService<IMeterFactory>());
        var second = TimeSpan.FromSeconds(1);

        foreach (var now in (TimeSpan[])[TimeSpan.Zero, second, Losses.Pause - second, Losses.Pause])
        {
            metrics.Losses.Report(LossCause.Foreign, "inbox", 2);
            metrics.Losses.Log(_log, now);
        }

        metrics.Losses.Log(_log, 2 * Losses.Pause);
        metrics.Losses.Report(LossCause.Foreign, "inbox");
        metrics.Losses.Log(_log, (2 * Losses.Pause) + second);

        Assert.Equal(["2", "6", "1"], Warnings("Skipped").Select(static text => text.Split(' ')[1]));
    }

    [Fact]
    public void Subjects_beyond_the_limit_share_a_warning()
    {
        using var services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        using var metrics = new MeshMetrics(services.GetRequiredService<IMeterFactory>());

        Array.ForEach([.. Enumerable.Range(0, Losses.SubjectsMax + 5)], number => metrics.Losses.Report(LossCause.Foreign, $"channel-{number}"));
        metrics.Losses.Log(_log, TimeSpan.Zero);

        Assert.Equal(Losses.SubjectsMax + 1, Warnings("Skipped").Count());
        Assert.Single(Warnings("Skipped 5 messages in (others)"));
    }

    private static Task<SendReceipt[]> SendThreeAsync(IMesh mesh)
        => Task.WhenAll(Enumerable.Range(0, 3).Select(async number => (await mesh.SendToAsync(mesh.Self.Id, number, MessageProfile.Control, "orders")).EnsureAccepted()));

    private static async ValueTask Hang(TaskCompletionSource isHandling, CancellationToken stop)
    {
        isHandling.TrySetResult();
        await new TaskCompletionSource().Task.WaitAsync(stop);
    }

    private static long CountOf(IHost host, string cause)
    {
        var lines = host.Services.GetRequiredService<MeshNode>().Metrics.ToPrometheusText().Split('\n');
        var line = lines.Single(one => one.StartsWith($"chirps_losses_total{{cause=\"{cause}\"}}", StringComparison.Ordinal));
        return long.Parse(line.Split(' ')[1], null);
    }

    private IEnumerable<string> Warnings(string start) => _log.At(LogLevel.Warning).Where(text => text.StartsWith(start, StringComparison.Ordinal));

    private Task<IHost> StartAsync(Action<MeshOptions>? configure = null)
        => _hosts.StartHostAsync("a", services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(_log)), configure);

    private sealed class Unreached : IMeshHandler<int>
    {
        public ValueTask HandleAsync(int value, MeshMessage<int> message, CancellationToken cancellationToken) => default;
    }
}
