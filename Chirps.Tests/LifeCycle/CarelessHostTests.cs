using Chirps.Hosting;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Tests.Hosting;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.LifeCycle;

/// <summary>Ordinary mistakes and settings of an application neither stall nor lose its work in silence.</summary>
public sealed class CarelessHostTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    [Trait("Group", "waits")]
    public async Task Handlers_can_await_the_end_of_their_own_subscription_and_the_pause_of_their_group()
    {
        var services = (await _hosts.StartHostAsync("a")).Services;
        var (mesh, channels) = (services.GetRequiredService<IMesh>(), services.GetRequiredService<IDurableChannels>());
        var (own, ended) = (new IMeshSubscription[3], 0);
        own[0] = mesh.Subscribe<int>("news", async (index, _, _) => await EndAsync(index));
        own[1] = mesh.Respond<int, int>("questions", (index, _, _) => EndAsync(index), new SubscribeOptions { Concurrency = 2 });
        own[2] = mesh.Consume<int>("jobs", "workers", async (index, _, stop) =>
        {
            Assert.False(await channels.PauseGroupAsync("jobs", "workers", stop));
            await EndAsync(index);
        });

        await mesh.SendToAsync(mesh.Self.Id, 0, MessageProfile.Control, "news");
        await mesh.PublishAsync("jobs", 2);
        await mesh.RequestAsync<int, int>(mesh.Self.Id, 1, "questions", MeshFixture.WaitTimeout);

        await MeshFixture.Eventually("all continue", () => ended == 3);

        async ValueTask<int> EndAsync(int index)
        {
            await own[index].DisposeAsync();
            return Interlocked.Increment(ref ended);
        }
    }

    [Fact]
    public async Task With_a_concurrent_stop_the_node_outlasts_all_services()
    {
        var host = await _hosts.StartHostAsync("a", static services => services.Configure<HostOptions>(static options => options.ServicesStopConcurrently = true));
        var mesh = host.Services.GetRequiredService<IMesh>();

        await Task.WhenAll(host.Services.GetServices<IHostedService>().Select(static service => service.StopAsync(CancellationToken.None)));
        var during = await mesh.PublishAsync("orders", 1);
        await host.StopAsync();

        Assert.Equal((true, SendFailure.Stopping), (during.IsAccepted, (await mesh.PublishAsync("orders", 2)).Reason));
    }

    [Fact]
    public async Task Options_that_do_not_apply_and_a_class_that_is_added_twice_cause_warnings()
    {
        using var log = new WarningLog();

        await _hosts.StartHostAsync("a", services => services.AddSingleton<ILoggerFactory>(log).AddSingleton(new Script("a"))
            .Configure<MeshOptions>(static options => options.Mesh.DataDirectory = "volume")
            .AddSubscriber<string, Script>("news").AddSubscriber<string, Script>("prices").AddSubscriber<string, Script>("news"));

        Assert.Single(log.Texts, static text => text.Contains("Configure<MeshOptions>", StringComparison.Ordinal));
        Assert.Single(log.Texts, static text => text.Contains("AddSubscriber was called again", StringComparison.Ordinal));
    }

    [Fact]
    [Expects(LogEvent.ClassLeftOut, "message_drops:no_subscriber")]
    public async Task A_class_whose_service_is_missing_leaves_its_work_to_other_nodes()
    {
        var script = new Script("b");
        var canary = (await _hosts.StartHostAsync("a", AddClasses)).Services.GetRequiredService<IMesh>();
        await _hosts.StartHostAsync("b", services => AddClasses(services.AddScoped(_ => script)));

        await Task.WhenAll(Enumerable.Range(0, 40).Select(_ => canary.PublishAsync("orders", "tea").AsTask()));

        Assert.Equal(SendFailure.NoSubscriber, (await canary.SendToAsync(canary.Self.Id, "tea", MessageProfile.Control, "news")).Reason);
        await MeshFixture.Eventually("b has handled all", () => script.Finished.Count == 40);

        static void AddClasses(IServiceCollection services) => services.AddConsumer<string, Script>("orders", "billing").AddSubscriber<string, Script>("news");
    }

    [Fact]
    [Expects("Microsoft.Extensions.Hosting.Internal.Host.11")]
    public async Task A_stop_during_the_start_lets_running_classes_finish_their_messages()
    {
        var (script, migration) = (new Script("a"), new Gate());
        var host = _hosts.Build("a", HostKind.Plain, services => services.AddSingleton(script).AddSubscriber<string, Script>("news")
            .AddSingleton<IHostedService>(new App.Service(start: migration.PassAsync)));
        var running = host.RunAsync();
        await migration.ReachedAsync();
        var (mesh, lifetime) = (host.Services.GetRequiredService<IMesh>(), host.Services.GetRequiredService<IHostApplicationLifetime>());
        script.AfterWait = () => mesh.PublishAsync("audit", "slow work").AsTask();
        await mesh.SendToAsync(mesh.Self.Id, "wait", MessageProfile.Control, "news");
        await mesh.SendToAsync(mesh.Self.Id, "queued", MessageProfile.Control, "news");
        lifetime.ApplicationStopping.Register(script.Gate.Open);

        await Task.Run(lifetime.StopApplication);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
        Assert.Equal(["wait", "queued"], script.Finished);
    }

    [Fact]
    [Expects(LogEvent.ClassLeftOut, "message_drops:no_subscriber")]
    public async Task A_class_whose_service_lacks_another_one_takes_no_work()
    {
        var host = await _hosts.StartHostAsync("a", static services => services.AddScoped<Script>().AddSubscriber<string, Forwarder>("news"));
        var mesh = host.Services.GetRequiredService<IMesh>();

        Assert.Equal(SendFailure.NoSubscriber, (await mesh.SendToAsync(mesh.Self.Id, "tea", MessageProfile.Control, "news")).Reason);
    }

    private sealed class Forwarder(Script script) : IMeshHandler<string>
    {
        public ValueTask HandleAsync(string value, MeshMessage<string> message, CancellationToken cancellationToken) => script.HandleAsync(value, message, cancellationToken);
    }
}
