using Chirps.Node.Requests;
using Chirps.Tests.Node;

namespace Chirps.Tests.Hosting;

/// <summary>Responders that send requests themselves.</summary>
public sealed class RequestCycleTests
{
    [Theory]
    [InlineData("a", "'pass' on a")]
    [InlineData("bca", "'pass' on a, 'pass' on b, 'pass' on c")]
    [Expects(LogEvent.RequestCycle, LogEvent.RequestQueued)]
    [Trait("Group", "waits")]
    public async Task A_request_that_returns_to_a_busy_responder_fails_with_the_cycle(string path, string cycle)
    {
        await using var hosts = new MeshHosts();
        var meshes = await hosts.StartAsync("a", "b", "c");
        Array.ForEach(meshes, static mesh => mesh.Respond<string, string>("pass", async (rest, _, _) => await PassAsync(mesh, rest)));

        Assert.Contains($"wait for each other: {cycle}.", await PassAsync(meshes[1], $"a{path}"), StringComparison.Ordinal);
        Assert.Equal("done", await PassAsync(meshes[1], "abc"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(8)]
    [Expects(LogEvent.RequestCycle, LogEvent.RequestQueued)]
    [Trait("Group", "waits")]
    public async Task Of_two_full_responders_that_ask_each_other_one_gets_its_answers(int concurrency)
    {
        await using var hosts = new MeshHosts();
        var meshes = await hosts.StartAsync("a", "b");
        var (running, allRun) = (0, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        Array.ForEach(meshes, mesh => mesh.Respond<string, string>("pass", (rest, _, _) => HandleAsync(mesh, rest), new SubscribeOptions { Concurrency = concurrency }));
        var fromA = Task.WhenAll(Enumerable.Range(0, concurrency).Select(_ => PassAsync(meshes[0], "ab")));
        var fromB = Task.WhenAll(Enumerable.Range(0, concurrency).Select(_ => PassAsync(meshes[1], "ba")));

        await MeshFixture.Eventually("both are full", () => Volatile.Read(ref running) == 2 * concurrency);
        allRun.SetResult();

        Assert.All(await fromA, static answer => Assert.Equal("done", answer));
        Assert.Contains(await fromB, static answer => answer.Contains("wait for each other", StringComparison.Ordinal));

        async ValueTask<string> HandleAsync(IMesh mesh, string rest)
        {
            Interlocked.Increment(ref running);
            await allRun.Task;
            return await PassAsync(mesh, rest);
        }
    }

    /// <param name="waits">Each has the waiting node, its concurrency and the node that it has asked.</param>
    /// <param name="failed">The nodes whose requests fail.</param>
    [Theory]
    [InlineData("a1b b1c", "")] // c is only slow
    [InlineData("a1b b2a", "")] // b has a handler that waits for no request
    [InlineData("a1b b2a b2c", "")] // or one that waits for a slow node
    [InlineData("a1b b2a b2c c1a", "bc")]
    [InlineData("a1b b1c c1b", "c")] // a only waits behind the cycle
    [InlineData("a1b b1a b1c", "b")]
    public void Only_requests_that_close_a_cycle_fail(string waits, string failed)
    {
        var graph = new WaitGraph(waits.Split(' ').Select(static (wait, number)
            => new HandlerWait(new(wait[..1], "t"), wait[1] - '0', new("caller", (ulong)number), new(wait[2..], "t"), new(wait[..1], (ulong)number))));

        Assert.Equal(failed, string.Concat("abc".SelectMany(node => graph.VictimsAt(new($"{node}", "t"))).Select(static victim => victim.Node)));
    }

    /// <summary>Asks the first node of a path to ask the next one.</summary>
    private static async Task<string> PassAsync(IMesh mesh, string path)
    {
        try
        {
            return path.Length == 0 ? "done" : await mesh.RequestAsync<string, string>(new NodeId(path[..1]), path[1..], "pass", MeshFixture.WaitTimeout);
        }
        catch (MeshRequestException exception) when (exception.Failure == MeshRequestFailure.DeadlinePassed)
        {
            return exception.Message;
        }
    }
}
