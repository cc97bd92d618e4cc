using System.Text;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Cluster;

/// <summary>A handler that throws only affects the message for which it throws.</summary>
[Trait("Group", "waits")]
public sealed class FailingHandlerTests
{
    private const int Messages = 300;

    private readonly string _topic = $"t-{Guid.NewGuid()}";

    [Fact]
    [Expects(LogEvent.StreamMessageGivenUp, "Orleans.Streams")]
    public async Task Each_subscription_misses_only_the_message_that_it_rejects()
    {
        var log = new RecordingLogger();
        await using var cluster = await SiloCluster.StartAsync(after: silo => silo.Services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(log)));
        var refused = Enumerable.Range(0, 6).ToDictionary(number => $"{_topic}-{number}", static number => 75 + (number * 40));
        foreach (var (grain, message) in refused)
        {
            await cluster.Client.GetGrain<IRefusingListener>(grain).Listen(_topic, message);
        }

        var receipts = await SendAsync(cluster);

        Assert.All(receipts, static receipt => Assert.Equal(Outcome.Delivered, receipt.Outcome));
        foreach (var (grain, message) in refused)
        {
            var listener = RefusingListener.Find(grain);
            await MeshFixture.Eventually("the last message is handled", () => listener.Handled.Contains(Messages - 1));
            Assert.Equal(Enumerable.Range(0, Messages).Where(number => number != message), listener.Handled);
            Assert.InRange(listener.Refusals, 2, 50);
            Assert.Single(listener.Errors);
            Assert.Single(log.At(LogLevel.Error), one => one.Contains(grain, StringComparison.Ordinal) && one.Contains($"{receipts[message].MessageId}", StringComparison.Ordinal));
        }
    }

    private async Task<SendResult[]> SendAsync(SiloCluster cluster)
    {
        var target = MemberId.Parse(SiloCluster.View(cluster.Silos[0]).Self.Node.Value);
        return await Task.WhenAll(Enumerable.Range(0, Messages).Select(number => cluster.Outside.SendAsync(target, Encoding.UTF8.GetBytes($"{number}"), Profile.Control, _topic).AsTask()));
    }
}
