using System.Collections.Concurrent;
using System.Diagnostics;
using Chirps.Node;
using Chirps.Tests.Node;

namespace Chirps.Tests.Hosting;

/// <summary>Activities of a handler belong to the trace of its message. The activity source is shared by the whole process, so each test filters by its own trace.</summary>
public sealed class HandlerTraceTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();
    private readonly ConcurrentQueue<Activity> _stopped = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_activity_of_a_handler_continues_the_trace_of_its_message(bool isListening)
    {
        var meshes = await _hosts.StartAsync("a", "b");
        using var listener = isListening ? Listen() : null;
        var seen = new ConcurrentDictionary<string, (ActivityTraceId Trace, string? Name)>();
        using var subscription = meshes[1].Subscribe<int>("t", (_, _, _) => Note("subscribe"));
        using var responder = meshes[1].Respond<int, int>("t", async (number, _, _) =>
        {
            await Note("respond");
            return number;
        });
        using var consumer = meshes[1].Consume<int>("c", "g", (_, _, _) => Note("consume"));

        using var caller = new Activity("caller").SetIdFormat(ActivityIdFormat.W3C).Start();
        await meshes[0].SendToAsync(meshes[1].Self.Id, 1, MessageProfile.Control, "t");
        await meshes[0].RequestAsync<int, int>(meshes[1].Self.Id, 1, "t");
        await meshes[0].PublishAsync("c", 1);

        await MeshFixture.Eventually("all three were called", () => seen.Count == 3);
        Assert.All(seen.Values, one => Assert.Equal((caller.TraceId, "chirps.receive"), one));
        Assert.Same(caller, Activity.Current);

        ValueTask Note(string handler)
        {
            seen[handler] = (Activity.Current?.TraceId ?? default, Activity.Current?.OperationName);
            return default;
        }
    }

    [Fact]
    public async Task Traces_name_the_topics_of_users_and_no_others()
    {
        var meshes = await _hosts.StartAsync("a", "b");
        using var responder = meshes[1].Respond<int, int>("stock", static (number, _, _) => ValueTask.FromResult(number));
        using var listener = Listen();

        using var caller = new Activity("caller").SetIdFormat(ActivityIdFormat.W3C).Start();
        await meshes[0].RequestAsync<int, int>(meshes[1].Self.Id, 1, "stock");
        await meshes[0].PublishAsync("orders", 1);

        await MeshFixture.Eventually("all have ended", () => Mine().Length >= 3);
        Assert.Equal(["chirps.receive stock", "chirps.send orders", "chirps.send stock"], Mine());
        Assert.DoesNotContain(_stopped, static one => one.GetTagItem("messaging.destination.name") is string topic && topic.StartsWith("chirps.", StringComparison.Ordinal));

        string[] Mine()
            => [.. _stopped.Where(one => one.TraceId == caller.TraceId).Select(static one => $"{one.OperationName} {one.GetTagItem("messaging.destination.name")}").Order(StringComparer.Ordinal)];
    }

    private ActivityListener Listen()
    {
        var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == ChirpsTelemetry.SourceName,
            Sample = static (ref _) => ActivitySamplingResult.AllData,
            ActivityStopped = _stopped.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        return listener;
    }
}
