using System.Collections.Concurrent;
using Chirps.Engine.Membership;
using Chirps.Grains;
using Chirps.Node;
using Chirps.Tests.Node;
using Chirps.Tests.Operations;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Streams;

namespace Chirps.Tests.Cluster;

/// <summary>Messages with the Durable profile reach Orleans subscribers completely, including those sent before the subscription, or unfinished when the silo stopped.</summary>
public sealed class StoredStreamTests : IAsyncLifetime
{
    private readonly Silos _silos = new();
    private readonly ConcurrentQueue<string> _heard = new();

    public async Task InitializeAsync()
    {
        // By default, a message whose handler throws is given up after about a second, which may be before the silo stops.
        _silos.BeforeStart = static services => services.GetRequiredService<IOptions<ChirpsStreamOptions>>().Value.Retry = new RetryOptions { Duration = MeshFixture.WaitTimeout };
        await _silos.StartAsync("a");
        await _silos.StartAsync("b");
    }

    public Task DisposeAsync() => _silos.DisposeAsync().AsTask();

    [Fact]
    [Trait("Group", "waits")]
    public async Task Messages_stored_before_the_first_subscription_reach_it()
    {
        await SendAsync("one", "two");
        await MeshFixture.Eventually("b has seen them", () => Waiting() == 2);

        await SubscribeAsync(_ => Task.CompletedTask);

        await MeshFixture.Eventually("the subscriber has both", () => _heard.Count == 2);
        Assert.Equal(["one", "two"], _heard);
    }

    [Fact]
    [Expects(LogEvent.StreamMessageGivenUp, "Orleans.Streams")] // Orleans logs the exception of the handler, unless the silo stops first
    [Trait("Group", "waits")]
    public async Task Unfinished_messages_are_redelivered_after_a_restart()
    {
        await SubscribeAsync(static text => text == "two" ? throw new InvalidOperationException("Not now.") : Task.CompletedTask);
        await SendAsync("one");
        await MeshFixture.Eventually("the first is handled", () => _heard.Count == 1);
        await SendAsync("two", "three");
        await MeshFixture.Eventually("the second is begun", () => _heard.Contains("two"));

        await _silos.StopAsync(1);
        _heard.Clear();
        await _silos.StartAsync("b");
        await SubscribeAsync(_ => Task.CompletedTask);

        await MeshFixture.Eventually("the new subscriber has the last one", () => _heard.Contains("three"));
        Assert.Equal(["two", "three"], _heard.SkipWhile(static text => text == "one"));
    }

    private double Waiting()
        => _silos.Nodes[1].Metrics.ToPrometheusText()
            .Split('\n')
            .Where(static line => line.StartsWith("chirps_durable_unclaimed", StringComparison.Ordinal))
            .Sum(static line => double.Parse(line.Split(' ')[^1], System.Globalization.CultureInfo.InvariantCulture));

    private async Task SendAsync(params string[] texts)
    {
        foreach (var text in texts)
        {
            var result = await _silos.Nodes[0].SendAsync(MemberId.Parse("b"), System.Text.Encoding.UTF8.GetBytes(text), Profile.Durable, "orders");
            Assert.True(result.Outcome is Outcome.Persisted or Outcome.Queued, $"{result.Outcome} {result.Reason}");
        }
    }

    private async Task SubscribeAsync(Func<string, Task> handle)
        => await _silos.Services[1].GetRequiredService<IClusterClient>()
            .GetStreamProvider(ChirpsStreams.Provider)
            .GetStream<MeshMessage>(ChirpsStreams.Messages("orders")).SubscribeAsync((message, _) =>
        {
            var text = System.Text.Encoding.UTF8.GetString(message.Payload.Span);
            _heard.Enqueue(text);
            return handle(text);
        });
}
