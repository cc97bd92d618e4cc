using Chirps.Hosting;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.LifeCycle;

public sealed class ConsumerLifeCycleTests : LifeCycleSuite
{
    private readonly TaskCompletionSource<Exception> _error = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _attemptsMax = 2;

    [Theory]
    [InlineData(Form.Class, HostKind.Plain, false)]
    [InlineData(Form.Class, HostKind.Plain, true)]
    [InlineData(Form.Class, HostKind.Web, false)]
    [InlineData(Form.Class, HostKind.Silo, false)]
    [InlineData(Form.Delegate, HostKind.Plain, false)]
    public async Task During_the_start_it_claims_nothing_even_if_an_earlier_class_runs(Form form, HostKind kind, bool startsConcurrently)
    {
        var migration = new Gate();
        var app = new App(Hosts, "a", kind, services =>
        {
            services.Configure<HostOptions>(options => options.ServicesStartConcurrently = startsConcurrently);
            services.AddResponder<string, string, Script>("stock").AddSingleton<IHostedService>(new App.Service(start: migration.PassAsync));
            Consumer(form)(services);
        });
        var starting = app.StartAsync();
        await migration.ReachedAsync();

        await PublishAsync(app, "early");
        var other = await StartAsync("b", Consumer(form));
        await other.Script.FinishedAsync("early");
        await other.StopAsync();
        migration.Open();
        await starting;
        await PublishAsync(app, "late");

        await app.Script.FinishedAsync("late");
        Assert.Equal(["late"], app.Script.Finished);
        await app.StopAsync();
    }

    [Theory]
    [MemberData(nameof(Forms))]
    [Expects(LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp)]
    public async Task After_an_exception_and_its_retries_the_next_message_follows(Form form)
    {
        var app = await StartAsync("a", Consumer(form));

        await PublishAsync(app, "throw");
        await PublishAsync(app, "next");

        await app.Script.FinishedAsync("next");
        Assert.IsType<InvalidOperationException>(await _error.Task);
    }

    [Theory]
    [MemberData(nameof(Forms))]
    [Expects(LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp)]
    public async Task A_timeout_counts_as_an_exception(Form form)
    {
        var app = await StartAsync("a", Consumer(form, TimeSpan.FromMilliseconds(1)));

        await PublishAsync(app, "wait");

        Assert.IsType<TimeoutException>(await _error.Task.WaitAsync(MeshFixture.WaitTimeout));
    }

    [Theory]
    [MemberData(nameof(Forms))]
    [Trait("Group", "waits")]
    public async Task After_a_crash_another_member_handles_the_message_again(Form form)
    {
        var (other, app) = await StartMessageAsync(form);
        other.Script.Gate.Open();

        await Hosts.KillAsync(app.Mesh);
        await other.StartAsync();

        await other.Script.FinishedAsync("wait");
    }

    [Theory]
    [MemberData(nameof(FormsAndHosts))]
    public async Task At_the_stop_it_finishes_the_running_message_and_hands_over_the_next(Form form, HostKind kind)
    {
        var (other, app) = await StartMessageAsync(form, kind);
        await PublishAsync(other, "next");

        await app.BeginStopAsync();
        app.Script.Gate.Open();
        await other.StartAsync();
        await other.Script.FinishedAsync("next");
        await app.StopAsync();

        Assert.Equal(["wait"], app.Script.Finished);
        Assert.Equal(["next"], other.Script.Finished);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed)]
    public async Task A_last_attempt_that_fails_during_the_stop_is_left_to_the_next_member()
    {
        _attemptsMax = 1;
        var (other, app) = await StartMessageAsync(Form.Class);
        app.Script.AfterWait = static () => throw new InvalidOperationException("a client has stopped");
        other.Script.Gate.Open();

        await app.BeginStopAsync();
        app.Script.Gate.Open();
        await app.StopAsync();
        await other.StartAsync();

        await other.Script.FinishedAsync("wait");
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task The_host_of_the_store_waits_for_a_member_that_stops_with_it()
    {
        var host = await StartAsync("a");
        await PublishAsync(host, "wait");
        var app = await StartAsync("b", Consumer(Form.Class));
        await app.Script.Gate.ReachedAsync();
        await app.BeginStopAsync();
        await SyncAsync(host, app);

        var stopping = host.StopAsync();
        await Assert.ThrowsAsync<TimeoutException>(() => stopping.WaitAsync(TimeSpan.FromSeconds(4))); // a claim lasts for 3 s without the store
        app.Script.Gate.Open();
        await Task.WhenAll(stopping, app.StopAsync()).WaitAsync(MeshFixture.WaitTimeout);

        Assert.Equal(["wait"], app.Script.Finished);
    }

    private static async Task PublishAsync(App app, string value) => (await app.Mesh.PublishAsync("orders", value, new SendOptions { OrderingKey = "one" })).EnsureAccepted();

    /// <summary>Returns the host of the store, which is still in its migration, and an application whose handler runs.</summary>
    private async Task<(App Other, App App)> StartMessageAsync(Form form, HostKind kind = HostKind.Plain)
    {
        var other = await BeginStartAsync("a", Consumer(form));
        await PublishAsync(other, "wait");
        var app = await StartAsync("b", Consumer(form), kind);
        await app.Script.Gate.ReachedAsync();
        return (other, app);
    }

    private Action<IServiceCollection> Consumer(Form form, TimeSpan? timeout = null)
    {
        var options = new ConsumeOptions { Timeout = timeout, Retry = new RetryOptions { AttemptsMax = _attemptsMax }, OnError = (_, exception) => _error.TrySetResult(exception) };
        return form == Form.Class
            ? services => services.AddConsumer<string, Script>("orders", "billing", options)
            : WithDelegate((mesh, script) => mesh.Consume<string>("orders", "billing", script.HandleAsync, options));
    }
}
