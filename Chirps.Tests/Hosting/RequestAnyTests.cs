using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Requests;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Hosting;

public sealed class RequestAnyTests : IAsyncLifetime
{
    private const string Topic = "who";

    private static readonly MeshRequestOptions _idempotent = new() { IsIdempotent = true, Deadline = MeshFixture.WaitTimeout };

    private readonly MeshHosts _hosts = new();
    private readonly TaskCompletionSource _release = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task A_caller_that_also_responds_shares_its_overload_evenly()
    {
        var (a, b) = (await StartAsync("a", detectsFailures: false), await StartAsync("b", detectsFailures: false));
        using var own = await RespondAsync(a, caller: a, _release.Task);
        using var other = await RespondAsync(b, caller: a, _release.Task);

        var requests = Enumerable.Range(0, 24).Select(_ => AskAsync(a)).ToArray();
        _release.SetResult();

        Assert.All((await Task.WhenAll(requests)).Chunk(2), static pair => Assert.Equal(["a", "b"], pair.Order()));
    }

    [Fact]
    public async Task A_responder_that_owes_an_answer_gets_no_request_while_another_is_idle()
    {
        var (a, b) = (await StartAsync("a", detectsFailures: false), await StartAsync("b", detectsFailures: false));
        using var busy = await RespondAsync(a, caller: a, _release.Task);
        using var idle = await RespondAsync(b, caller: a, Task.CompletedTask);
        var owed = a.RequestAsync<int, string>(a.Self.Id, 0, Topic, _idempotent);

        string[] answers = [await AskAsync(a), await AskAsync(a), await AskAsync(a), await AskAsync(a)];
        _release.SetResult();

        Assert.Equal(("bbbb", "a"), (string.Concat(answers), await owed));
    }

    [Fact]
    [Expects(LogEvent.HandlerFailed)]
    public async Task A_responder_that_keeps_throwing_is_not_taken_for_the_least_busy_one()
    {
        var (a, b) = (await StartAsync("a", detectsFailures: false), await StartAsync("b", detectsFailures: false));
        using var busy = await RespondAsync(a, caller: a, _release.Task);
        using var broken = await RespondAsync(b, caller: a, Task.FromException(new FormatException()));
        var owed = a.RequestAsync<int, string>(a.Self.Id, 0, Topic, _idempotent);
        for (var failures = 0; failures < 3; failures++)
        {
            await Assert.ThrowsAsync<MeshRequestException>(() => AskAsync(a));
        }

        var next = AskAsync(a);
        _release.SetResult();

        Assert.Equal(("a", "a"), (await owed, await next));
    }

    [Fact]
    public async Task Failover_finds_a_responder_that_started_after_the_request()
    {
        var (a, b) = (await StartAsync("a", detectsFailures: false), await StartAsync("b", detectsFailures: false));
        using var hanging = await RespondAsync(b, caller: a, _release.Task);
        var request = AskAsync(a);

        using var late = await RespondAsync(a, caller: a, Task.CompletedTask);
        await b.LeaveAsync();

        Assert.Equal("a", await request);
    }

    [Fact]
    public async Task A_suspected_responder_is_asked_after_the_others_have_failed()
    {
        var (a, b) = (await StartAsync("a", detectsFailures: true), await StartAsync("b", detectsFailures: true));
        using var hanging = await RespondAsync(a, caller: a, _release.Task);
        using var suspected = await RespondAsync(b, caller: a, Task.CompletedTask);
        using var pause = await MembershipPause.BeginAsync(NodeOf(b));
        await MeshFixture.Eventually("b is suspected", () => NodeOf(a).Membership.Members.Any(static member => member.Status == MemberStatus.Suspect));

        Task<string>[] requests = [AskAsync(a), AskAsync(a)];
        await a.RequestAsync<int, string>(b.Self.Id, 0, Topic, _idempotent); // follows any request that went to b
        Assert.DoesNotContain(requests, static request => request.IsCompleted);
        hanging.Dispose();

        Assert.Equal(["b", "b"], await Task.WhenAll(requests));
    }

    [Fact]
    public async Task A_stopped_caller_says_which_requests_may_have_been_handled()
    {
        var (a, b) = (await StartAsync("a", detectsFailures: false), await StartAsync("b", detectsFailures: false));
        using var hanging = await RespondAsync(b, caller: a, _release.Task);
        var sent = AskAsync(a);

        await ((INodeContext)NodeOf(a)).Requests.DisposeAsync();

        Assert.True(await Assert.ThrowsAsync<MeshRequestException>(() => sent) is { Failure: MeshRequestFailure.NotSent, MayHaveBeenHandled: true });
        Assert.True(await Assert.ThrowsAsync<MeshRequestException>(() => AskAsync(a)) is { Failure: MeshRequestFailure.NotSent, MayHaveBeenHandled: false });
    }

    private static MeshNode NodeOf(IMesh mesh) => ((Chirps.Hosting.Mesh)mesh).Node;

    private static Task<string> AskAsync(IMesh caller) => caller.RequestAnyAsync<int, string>(Topic, 0, _idempotent);

    /// <summary>Answers with the node's name once a task has completed. Returns when the caller knows the responder.</summary>
    private static async Task<IMeshSubscription> RespondAsync(IMesh mesh, IMesh caller, Task released)
    {
        var responder = mesh.Respond<int, string>(Topic, async (_, _, canceled) =>
        {
            await released.WaitAsync(canceled);
            return mesh.Self.Id.Value;
        });
        await MeshFixture.Eventually("the responder is known", () => caller.ReadyMembers().Count == 2 && caller.TryGetState<byte[]>(mesh.Self.Id, NodeRequests.KeyPrefix + Topic, out _));
        return responder;
    }

    /// <summary>Starts a node whose suspicions outlast the test. Without failure detection, a busy machine causes none.</summary>
    private async Task<IMesh> StartAsync(string name, bool detectsFailures)
    {
        var host = await _hosts.StartHostAsync(name, configure: options =>
        {
            options.Swim.SuspicionMin = TimeSpan.FromMinutes(5);
            if (!detectsFailures)
            {
                (options.Swim.Period, options.Swim.RttTimeout) = (TimeSpan.FromMinutes(1), TimeSpan.FromSeconds(30));
            }
        });
        return host.Services.GetRequiredService<IMesh>();
    }
}
