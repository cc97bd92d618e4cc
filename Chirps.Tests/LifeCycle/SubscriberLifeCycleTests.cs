using Chirps.Hosting;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.LifeCycle;

public sealed class SubscriberLifeCycleTests : LifeCycleSuite
{
    private static readonly TimeSpan _short = TimeSpan.FromMilliseconds(1);

    private readonly TaskCompletionSource<Exception> _error = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Theory]
    [InlineData(HostKind.Plain)]
    [InlineData(HostKind.Web)]
    [InlineData(HostKind.Silo)]
    public async Task During_the_start_a_message_waits_without_counting_toward_the_timeout(HostKind kind)
    {
        var sender = await StartAsync("a");
        var app = await BeginStartAsync("b", Subscriber(Form.Class, _short), kind);
        await SyncAsync(sender, app);

        (await SendAsync(sender, app, "early")).EnsureAccepted();
        await SyncAsync(sender, app); // takes longer than the timeout
        Assert.Empty(app.Script.Finished);
        await app.StartAsync();

        await app.Script.FinishedAsync("early");
        await app.StopAsync();
    }

    [Theory]
    [MemberData(nameof(Forms))]
    [Expects(LogEvent.HandlerFailed)]
    public async Task After_an_exception_the_next_message_follows(Form form)
    {
        var app = await StartAsync("a", Subscriber(form));

        await SendAsync(app, app, "throw");
        await SendAsync(app, app, "next");

        await app.Script.FinishedAsync("next");
        Assert.IsType<InvalidOperationException>(await _error.Task);
    }

    [Theory]
    [MemberData(nameof(Forms))]
    [Expects(LogEvent.HandlerFailed)]
    public async Task A_timeout_counts_as_an_exception(Form form)
    {
        var app = await StartAsync("a", Subscriber(form, _short));

        await SendAsync(app, app, "wait");

        Assert.IsType<TimeoutException>(await _error.Task.WaitAsync(MeshFixture.WaitTimeout));
    }

    [Theory]
    [MemberData(nameof(Forms))]
    public async Task After_a_crash_only_a_Durable_message_comes_again(Form form)
    {
        await StartAsync("a");
        var app = await StartAsync("b", Subscriber(form));
        (await SendAsync(app, app, "wait", MessageProfile.Durable)).EnsureAccepted();
        await app.Script.Gate.ReachedAsync();
        (await SendAsync(app, app, "lost")).EnsureAccepted();

        await Hosts.KillAsync(app.Mesh);
        var restarted = await StartAsync("b", Subscriber(form));
        restarted.Script.Gate.Open();

        await restarted.Script.FinishedAsync("wait");
        Assert.Equal(["wait"], restarted.Script.Finished);
    }

    [Theory]
    [MemberData(nameof(FormsAndHosts))]
    [Expects("message_drops:no_subscriber")]
    public async Task At_the_stop_only_a_class_refuses_other_nodes_and_every_accepted_message_is_finished(Form form, HostKind kind)
    {
        var sender = await StartAsync("a");
        var app = await StartAsync("b", Subscriber(form), kind);
        await SyncAsync(sender, app);
        (await SendAsync(sender, app, "wait")).EnsureAccepted();
        (await SendAsync(sender, app, "queued")).EnsureAccepted();

        await app.BeginStopAsync();
        var late = await SendAsync(sender, app, "late");
        var stopping = app.StopAsync();
        await SyncAsync(sender, app);
        app.Script.Gate.Open();
        await stopping;

        Assert.Equal(form == Form.Delegate, late.IsAccepted);
        Assert.Equal(late.IsAccepted ? "wait queued late" : "wait queued", string.Join(' ', app.Script.Finished));
    }

    [Theory]
    [MemberData(nameof(FormsAndHosts))]
    public async Task At_the_stop_running_work_can_ask_and_emit_to_its_own_node(Form form, HostKind kind)
    {
        var others = static (IServiceCollection services) => { services.AddResponder<string, string, Script>("stock").AddSubscriber<string, Script>("audit"); };
        var app = await StartAsync("a", Subscriber(form) + others, kind);
        app.Script.AfterWait = async () =>
        {
            await app.Mesh.RequestAsync<string, string>(app.Id, "direct", "stock", MeshFixture.WaitTimeout);
            await app.Mesh.RequestAnyAsync<string, string>("stock", "any", MeshFixture.WaitTimeout);
            await app.Mesh.EmitAsync("emitted", MessageProfile.Control, "audit");
        };
        await SendAsync(app, app, "wait");

        var stopping = app.StopAsync();
        await MeshFixture.Eventually("the stop has begun", () => app.Mesh.Status.Subscriptions.All(static one => one.Topic != "audit"));
        app.Script.Gate.Open();
        await stopping;

        Assert.Equal(["any", "direct", "emitted", "wait"], app.Script.Finished.Order());
    }

    [Fact]
    public async Task A_Durable_message_that_is_finished_during_the_stop_does_not_come_again()
    {
        await StartAsync("a");
        var app = await StartAsync("b", Subscriber(Form.Class));
        (await SendAsync(app, app, "wait", MessageProfile.Durable)).EnsureAccepted();
        await app.Script.Gate.ReachedAsync();

        await app.BeginStopAsync();
        app.Script.Gate.Open();
        await app.StopAsync();
        var restarted = await StartAsync("b", Subscriber(Form.Class));
        restarted.Script.Gate.Open();
        (await SendAsync(restarted, restarted, "next", MessageProfile.Durable)).EnsureAccepted();

        await restarted.Script.FinishedAsync("next");
        Assert.Equal(["next"], restarted.Script.Finished);
    }

    [Fact]
    public async Task A_class_that_keeps_emitting_to_itself_does_not_hold_up_the_stop()
    {
        var app = await StartAsync("a", Subscriber(Form.Class));
        app.Script.AfterWait = () => app.Mesh.EmitAsync("wait", MessageProfile.Control, "prices").AsTask();
        await SendAsync(app, app, "wait");
        app.Script.Gate.Open();

        await app.StopAsync().WaitAsync(MeshFixture.WaitTimeout);
    }

    private static ValueTask<SendReceipt> SendAsync(App from, App to, string value, MessageProfile profile = MessageProfile.Control) => from.Mesh.SendToAsync(to.Id, value, profile, "prices");

    private Action<IServiceCollection> Subscriber(Form form, TimeSpan? timeout = null)
    {
        var options = new SubscribeOptions { Timeout = timeout, OnError = (_, exception) => _error.TrySetResult(exception) };
        return form == Form.Class
            ? services => services.AddSubscriber<string, Script>("prices", options)
            : WithDelegate((mesh, script) => mesh.Subscribe<string>("prices", script.HandleAsync, options));
    }
}
