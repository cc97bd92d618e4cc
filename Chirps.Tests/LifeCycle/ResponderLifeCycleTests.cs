using Chirps.Hosting;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.LifeCycle;

public sealed class ResponderLifeCycleTests : LifeCycleSuite
{
    private static readonly MeshRequestOptions _idempotent = new() { IsIdempotent = true, Deadline = MeshFixture.WaitTimeout };

    [Theory]
    [MemberData(nameof(FormsAndHosts))]
    public async Task During_the_start_it_is_not_offered(Form form, HostKind kind)
    {
        var other = await StartAsync("a", Responder(form));
        var app = await BeginStartAsync("b", Responder(form), kind);
        await SyncAsync(app, other);

        Assert.Equal("a", await AskAnyAsync(app, "early"));
        Assert.Equal(["a"], await OfferedAsync(other, app));

        await app.StartAsync();
        Assert.Equal(["a", "b"], await OfferedAsync(other, app));
        await app.StopAsync();
    }

    [Fact]
    public async Task During_the_start_a_direct_request_waits()
    {
        var app = await BeginStartAsync("a", Responder(Form.Class, TimeSpan.FromMilliseconds(1)));

        var asking = AskAsync(app, app, "early");
        await SyncAsync(app, app);
        Assert.False(asking.IsCompleted);
        await app.StartAsync();

        Assert.Equal("a", await asking);
    }

    [Fact]
    [Expects("Microsoft.Extensions.Hosting.Internal.Host.11")] // the start is canceled
    public async Task A_class_that_has_not_started_at_the_stop_refuses_its_waiting_requests()
    {
        var app = await BeginStartAsync("a", Responder(Form.Class));
        var asking = AskAsync(app, app, "early");

        await app.BeginStopAsync();

        var failure = await Assert.ThrowsAsync<MeshRequestException>(() => asking);
        Assert.Equal((SendFailure.Stopping, false), (failure.Reason, failure.MayHaveBeenHandled));
        await app.StopAsync();
    }

    [Theory]
    [MemberData(nameof(Forms))]
    [Expects(LogEvent.HandlerFailed)]
    public async Task An_exception_reaches_the_caller(Form form)
    {
        var app = await StartAsync("a", Responder(form));

        var failure = await Assert.ThrowsAsync<MeshRequestException>(() => AskAsync(app, app, "throw"));

        Assert.Equal((MeshRequestFailure.HandlerFailed, "a bug"), (failure.Failure, failure.Message));
        Assert.Equal("a", await AskAsync(app, app, "next"));
    }

    [Theory]
    [MemberData(nameof(Forms))]
    [Expects(LogEvent.HandlerFailed)]
    public async Task A_timeout_counts_as_an_exception(Form form)
    {
        var app = await StartAsync("a", Responder(form, TimeSpan.FromMilliseconds(1)));

        var failure = await Assert.ThrowsAsync<MeshRequestException>(() => AskAsync(app, app, "wait"));

        Assert.Equal((MeshRequestFailure.HandlerFailed, typeof(TimeoutException).FullName), (failure.Failure, failure.HandlerError));
    }

    [Theory]
    [MemberData(nameof(Forms))]
    [Trait("Group", "waits")]
    public async Task After_a_crash_the_caller_learns_that_the_node_is_dead(Form form)
    {
        var (_, app, asking) = await StartRequestAsync(form);

        await Hosts.KillAsync(app.Mesh);

        var failure = await Assert.ThrowsAsync<MeshRequestException>(() => asking);
        Assert.Equal((MeshRequestFailure.NodeDead, true), (failure.Failure, failure.MayHaveBeenHandled));
    }

    [Theory]
    [MemberData(nameof(FormsAndHosts))]
    public async Task At_the_stop_it_is_not_offered_but_answers_direct_and_running_requests(Form form, HostKind kind)
    {
        var (caller, app, asking) = await StartRequestAsync(form, kind);

        await app.BeginStopAsync();
        Assert.Empty(await OfferedAsync(caller, app));
        var stopping = app.StopAsync();
        Assert.Equal("b", await AskAsync(caller, app, "direct"));
        app.Script.Gate.Open();

        Assert.Equal("b", await asking);
        await stopping;
    }

    [Theory]
    [MemberData(nameof(Forms))]
    public async Task A_request_that_outlasts_the_shutdown_time_is_reported_as_a_stop(Form form)
    {
        var app = await StartAsync("a", Responder(form));
        var caller = await StartAsync("b");
        await SyncAsync(caller, app);
        var asking = AskAsync(caller, app, "wait");
        await app.Script.Gate.ReachedAsync();

        await app.StopLateAsync();

        Assert.Equal(MeshRequestFailure.NodeDead, (await Assert.ThrowsAsync<MeshRequestException>(() => asking)).Failure);
    }

    [Fact]
    public async Task A_large_answer_arrives_before_its_node_leaves()
    {
        var caller = await StartAsync("a");
        var app = await StartAsync("b", WithDelegate(static (mesh, script) => mesh.Respond<string, string>("stock", async (_, _, canceled) =>
        {
            await script.Gate.PassAsync(canceled);
            return new string('x', 1_000_000);
        })));
        await SyncAsync(caller, app);
        var asking = AskAsync(caller, app, "all");
        await app.Script.Gate.ReachedAsync();

        var stopping = app.StopAsync();
        app.Script.Gate.Open();

        Assert.Equal(1_000_000, (await asking).Length);
        await stopping;
    }

    [Fact]
    public async Task Direct_requests_that_keep_coming_do_not_hold_up_the_stop()
    {
        var (caller, app, asking) = await StartRequestAsync(Form.Class);
        var callers = Task.WhenAll(Enumerable.Range(0, 8).Select(_ => Assert.ThrowsAsync<MeshRequestException>(async () =>
        {
            while (true)
            {
                await AskAsync(caller, app, "more");
            }
        })));
        app.Script.Gate.Open();

        await app.StopAsync().WaitAsync(MeshFixture.WaitTimeout);

        Assert.Equal("b", await asking);
        Assert.DoesNotContain(await callers, static failure => failure.Failure == MeshRequestFailure.HandlerFailed);
    }

    [Fact]
    public async Task An_idempotent_request_goes_to_another_member_when_its_responder_is_disposed_of()
    {
        var (caller, other) = (await StartAsync("a"), await StartAsync("b"));
        var asked = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        var responders = new[] { caller, other }.Select((app, index) => app.Mesh.Respond<string, string>("stock", async (_, _, canceled) =>
        {
            await Task.Delay(asked.TrySetResult(index) ? Timeout.Infinite : 0, canceled);
            return "second";
        })).ToArray();
        await SyncAsync(caller, other);
        var asking = AskAnyAsync(caller, "tea");

        responders[await asked.Task.WaitAsync(MeshFixture.WaitTimeout)].Dispose();

        Assert.Equal("second", await asking);
    }

    [Fact]
    public async Task A_responder_that_is_being_drained_can_still_be_canceled()
    {
        var app = await StartAsync("a");
        var responder = app.Mesh.Respond<string, string>("stock", app.Script.RespondAsync);
        var asking = AskAsync(app, app, "wait");
        await app.Script.Gate.ReachedAsync();

        var draining = responder.DisposeAsync();
        responder.Dispose();
        await draining;

        var failure = await Assert.ThrowsAsync<MeshRequestException>(() => asking);
        Assert.Equal((MeshRequestFailure.NodeDead, SendFailure.Stopping, true), (failure.Failure, failure.Reason, failure.MayHaveBeenHandled));
    }

    [Fact]
    public async Task A_lazy_query_is_read_before_its_scope_ends()
    {
        var app = await StartAsync("a", static services => services.AddResponder<int, IEnumerable<int>, Database>("rows"));

        var rows = await app.Mesh.RequestAsync<int, int[]>(app.Id, 3, "rows", MeshFixture.WaitTimeout);

        Assert.Equal([0, 1, 2], rows);
    }

    [Theory]
    [InlineData("class")]
    [InlineData("delegate")]
    public async Task A_null_string_arrives_as_null_and_an_empty_one_as_empty(string topic)
    {
        var app = await StartAsync("a", static services => services.AddResponder<bool, string?, Lookup>("class"));
        using var responder = app.Mesh.Respond<bool, string?>("delegate", new Lookup().RespondAsync);

        Assert.Null(await app.Mesh.RequestAnyAsync<bool, string?>(topic, false, _idempotent));
        Assert.Equal("", await app.Mesh.RequestAnyAsync<bool, string?>(topic, true, _idempotent));
    }

    private static Task<string> AskAsync(App from, App to, string request) => from.Mesh.RequestAsync<string, string>(to.Id, request, "stock", MeshFixture.WaitTimeout);

    private static Task<string> AskAnyAsync(App from, string request) => from.Mesh.RequestAnyAsync<string, string>("stock", request, _idempotent);

    private static async Task<string[]> OfferedAsync(App observer, App app)
    {
        await SyncAsync(observer, app);
        var node = observer.Host.Services.GetRequiredService<Chirps.Node.IMeshNode>();
        return [.. node.ClusterState.Where(static state => state.Find("chirps.answers/stock") is not null).Select(static state => state.Owner.ToString()).Order()];
    }

    private static Action<IServiceCollection> Responder(Form form, TimeSpan? timeout = null)
    {
        var options = new SubscribeOptions { Timeout = timeout, Concurrency = 2 };
        return form == Form.Class
            ? services => services.AddResponder<string, string, Script>("stock", options)
            : WithDelegate((mesh, script) => mesh.Respond<string, string>("stock", script.RespondAsync, options));
    }

    private async Task<(App Caller, App App, Task<string> Asking)> StartRequestAsync(Form form, HostKind kind = HostKind.Plain)
    {
        var caller = await StartAsync("a");
        var app = await StartAsync("b", Responder(form), kind);
        await SyncAsync(caller, app);
        var asking = AskAsync(caller, app, "wait");
        await app.Script.Gate.ReachedAsync();
        return (caller, app, asking);
    }

    private sealed class Database : IMeshResponder<int, IEnumerable<int>>, IDisposable
    {
        private bool _isDisposed;

        public ValueTask<IEnumerable<int>> RespondAsync(int request, MeshMessage<int> message, CancellationToken cancellationToken)
            => new(Enumerable.Range(0, request).Select(row => _isDisposed ? throw new ObjectDisposedException(nameof(Database)) : row));

        public void Dispose() => _isDisposed = true;
    }

    private sealed class Lookup : IMeshResponder<bool, string?>
    {
        public ValueTask<string?> RespondAsync(bool request, MeshMessage<bool> message, CancellationToken cancellationToken) => new(request ? "" : null);
    }
}
