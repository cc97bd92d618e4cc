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
}
